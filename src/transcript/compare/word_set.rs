//! A Bloom filter of a line's words. To compare a Markdown page, each of its lines of output may be tried against each
//! printed line. The filter rules out most of those pairs without a look at their text.

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};

/// One bit for each word. Several words may share a bit.
#[derive(Clone, Copy)]
pub(super) struct WordSet(u128);

impl WordSet {
    /// The set that contains every word.
    pub(super) const ALL: Self = Self(u128::MAX);

    pub(super) fn of<'w>(words: impl Iterator<Item = &'w str>) -> Self {
        let hasher = BuildHasherDefault::<DefaultHasher>::new();
        Self(words.fold(0, |bits, word| bits | 1 << (hasher.hash_one(word) % u64::from(u128::BITS))))
    }

    /// Returns a lower bound for the number of words that are in this set, but not in `other`.
    pub(super) fn count_missing_in(self, other: Self) -> u32 {
        (self.0 & !other.0).count_ones()
    }
}
