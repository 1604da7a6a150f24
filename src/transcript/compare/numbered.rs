//! The *numbered* names of wildcards, which `record` writes for random values. Such a name has a kind and a number:
//! `[=kcv-1]` is the first key check value.
//!
//! A numbered name matches only text that has the form of its kind, such as hexadecimal digits. And two names of one
//! kind, such as `kcv-1` and `kcv-2`, must have different values.

use std::collections::{HashMap, HashSet};

use crate::runner::is_encoded;

/// What the values of a kind look like.
#[derive(Clone, Copy)]
enum Alphabet {
    Hexadecimal,
    /// Pairs of hexadecimal digits, with spaces between them.
    Bytes,
    /// Hexadecimal or Base64 digits. There must be at least this many, so that an ordinary word does not match.
    Encoded(usize),
}

const KINDS: [(&str, Alphabet); 10] = [
    ("content", Alphabet::Encoded(22)),
    ("data", Alphabet::Bytes),
    ("hash", Alphabet::Hexadecimal),
    ("iv", Alphabet::Hexadecimal),
    ("kcv", Alphabet::Hexadecimal),
    ("modulus", Alphabet::Hexadecimal),
    ("point", Alphabet::Hexadecimal),
    ("reference", Alphabet::Hexadecimal),
    ("signature", Alphabet::Encoded(20)),
    ("wrapped", Alphabet::Encoded(10)),
];

/// A key check value has only 24 bits. Among this many, two are equal by chance in about one run of 3,000. So beyond
/// this number, two names may have the same check value.
const MAX_DISTINCT_CHECK_VALUES: usize = 100;

/// The values of the numbered names, by kind.
#[derive(Default)]
pub(crate) struct Numbered(HashMap<&'static str, HashSet<String>>);

impl Numbered {
    /// Gives a value to a name. Returns `false` if another name of its kind has that value.
    pub(crate) fn insert(&mut self, name: &str, value: &str) -> bool {
        let Some((kind, _)) = kind(name) else { return true };
        let values = self.0.entry(kind).or_default();
        let is_new = values.insert(value.to_owned());
        is_new || (kind == "kcv" && values.len() > MAX_DISTINCT_CHECK_VALUES)
    }

    pub(crate) fn remove(&mut self, name: &str, value: &str) {
        if let Some(values) = kind(name).and_then(|(kind, _)| self.0.get_mut(kind)) {
            values.remove(value);
        }
    }
}

pub(crate) fn is_numbered(name: &str) -> bool {
    kind(name).is_some()
}

/// Returns whether a name may have this value. A name that is not numbered may have any value.
pub(super) fn has_form(name: &str, value: &str) -> bool {
    kind(name).is_none_or(|(kind, _)| has_form_of(kind, value))
}

/// Returns whether a text looks like a value of this kind.
pub(super) fn has_form_of(kind: &str, value: &str) -> bool {
    let Some((_, form)) = KINDS.into_iter().find(|(known, _)| *known == kind) else { return false };
    let is_hexadecimal = |text: &str| !text.is_empty() && text.bytes().all(|digit| digit.is_ascii_hexdigit());
    // A value may begin with `0x` or `sha256:`, because an author may write `[=kcv-1]` in place of `0x[=kcv-1]`.
    match form {
        Alphabet::Hexadecimal => is_hexadecimal(value.trim_prefix("0x")),
        Alphabet::Bytes => value.split(' ').all(is_hexadecimal),
        Alphabet::Encoded(shortest) => {
            value.len() >= shortest && value.trim_prefix("sha256:").chars().all(is_encoded)
        }
    }
}

/// Returns the kind of a numbered name, such as `kcv` for `kcv-1`, or `None` for any other name.
fn kind(name: &str) -> Option<(&'static str, Alphabet)> {
    let (kind, number) = name.split_once('-')?;
    let is_number = !number.is_empty() && number.bytes().all(|digit| digit.is_ascii_digit());
    KINDS.into_iter().find(|(known, _)| is_number && *known == kind)
}
