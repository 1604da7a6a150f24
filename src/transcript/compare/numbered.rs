//! The names that `record` writes, such as `kcv-1`. Each matches only text of its kind's form, and two names of one kind
//! have different values.

use std::collections::{HashMap, HashSet};

use crate::testbed::is_encoded;

/// What the values of a kind look like.
#[derive(Clone, Copy)]
enum Alphabet {
    Hexadecimal,
    /// Pairs of hexadecimal digits, with spaces between them.
    Bytes,
    /// At least this many hexadecimal or Base64 digits, which tells them from a word.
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

/// A check value has only 24 bits. Among more than this many, two are equal by chance in one run of 3,000.
const MAX_DISTINCT_CHECK_VALUES: usize = 100;

/// The values of the numbered names, by kind.
#[derive(Default)]
pub(crate) struct Numbered(HashMap<&'static str, HashSet<String>>);

impl Numbered {
    /// Gives a value to a name. Returns `false` if another name of its kind has that value.
    pub(crate) fn insert(&mut self, name: &str, value: &str) -> bool {
        let Some((kind, _)) = kind(name) else { return true };
        let values = self.0.entry(kind).or_default();
        values.insert(value.to_owned()) || (kind == "kcv" && values.len() > MAX_DISTINCT_CHECK_VALUES)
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

/// Returns whether a name may have this value. One that is not numbered may have any.
pub(super) fn has_form(name: &str, value: &str) -> bool {
    kind(name).is_none_or(|(kind, _)| has_form_of(kind, value))
}

/// Returns whether a text looks like a value of this kind.
pub(super) fn has_form_of(kind: &str, value: &str) -> bool {
    let Some((_, form)) = KINDS.into_iter().find(|(known, _)| *known == kind) else { return false };
    let is_hexadecimal = |text: &str| !text.is_empty() && text.bytes().all(|digit| digit.is_ascii_hexdigit());
    // An author may have put the prefix inside the wildcard.
    match form {
        Alphabet::Hexadecimal => is_hexadecimal(value.strip_prefix("0x").unwrap_or(value)),
        Alphabet::Bytes => value.split(' ').all(is_hexadecimal),
        Alphabet::Encoded(shortest) => {
            value.len() >= shortest && value.strip_prefix("sha256:").unwrap_or(value).chars().all(is_encoded)
        }
    }
}

fn kind(name: &str) -> Option<(&'static str, Alphabet)> {
    let (kind, number) = name.split_once('-')?;
    let is_number = !number.is_empty() && number.bytes().all(|digit| digit.is_ascii_digit());
    KINDS.into_iter().find(|(known, _)| is_number && *known == kind)
}
