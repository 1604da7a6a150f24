//! The rules for a word that stands for a key: whether the word is a label, and which key of a pair a label means.
//!
//! The two old tools and the translation of their scripts all use these rules, so that a line means one key everywhere.

use std::ops::RangeInclusive;

use super::{Argument, attribute_number};
use protocol::attribute::Attribute;
use protocol::key::{KeyClass, KeyHandle};

/// The attributes that only mean something for the public key of a pair.
const OF_PUBLIC_KEY: [Attribute; 4] =
    [Attribute::Trusted, Attribute::Encrypt, Attribute::Wrap, Attribute::Verify];

/// The key that the label of a pair stands for.
#[derive(Clone, Copy, Debug)]
pub(crate) enum KeyOfPair {
    Private,
    Public,
    /// The key for which the attribute in this other argument of the command means something.
    OfAttribute(&'static Argument),
    /// The key must not be guessed, so the label is refused.
    Neither,
    /// The argument is a list, in which a label stands for all of its keys.
    Both,
}

impl KeyOfPair {
    /// Returns the class of the key, or `None` if the rule selects no single key. `values` has all arguments of the
    /// command.
    pub(crate) fn class<'a>(
        self,
        mut values: impl Iterator<Item = (&'static Argument, &'a str)>,
    ) -> Option<KeyClass> {
        match self {
            Self::Private => Some(KeyClass::Private),
            Self::Public => Some(KeyClass::Public),
            Self::OfAttribute(declared) => {
                let (_, word) = values.find(|(argument, _)| argument.is(declared))?;
                let attribute =
                    word.parse().ok().or_else(|| attribute_number(word)).and_then(Attribute::numbered);
                let is_of_public_key = attribute.is_some_and(|attribute| OF_PUBLIC_KEY.contains(&attribute));
                Some(if is_of_public_key { KeyClass::Public } else { KeyClass::Private })
            }
            Self::Neither | Self::Both => None,
        }
    }
}

impl Argument {
    /// Returns whether the value of this argument, which takes a key or a list of keys, is or includes a label.
    pub(crate) fn has_label(&self, word: &str) -> bool {
        if matches!(self.of_pair, KeyOfPair::Both) {
            word.split(',').any(is_label_in_list)
        } else {
            is_label(word)
        }
    }
}

/// Returns whether a word is a label or a name, as `payments` and `2027-01-05` are. It is none if it is a number, or if
/// it looks like an option or a placeholder, as `-w`, `<key>` and `$KEY` do.
pub(crate) fn is_label(word: &str) -> bool {
    !word.starts_with(['-', '<', '$']) && word.contains(|symbol: char| !symbol.is_ascii_digit())
}

/// Like [`is_label`], for an item of a list of keys. There, `6-9` is a range of handles.
pub(crate) fn is_label_in_list(item: &str) -> bool {
    is_label(item) && handle_range(item).is_none()
}

/// Parses a handle such as `6`, or a range such as `6-9`.
pub(crate) fn handle_range(item: &str) -> Option<RangeInclusive<KeyHandle>> {
    let (first, last) = item.split_once('-').unwrap_or((item, item));
    Some(KeyHandle(first.parse().ok()?)..=KeyHandle(last.parse().ok()?))
}
