//! Strings that are validated against the patterns and lengths in AWS's description of the API, the *service model*.

use std::collections::BTreeMap;
use std::fmt;
use std::marker::PhantomData;
use std::ops::RangeInclusive;
use std::sync::{LazyLock, Mutex, PoisonError};

use regex_lite::Regex;
use serde::de::Error;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use unicode_properties::{GeneralCategoryGroup, UnicodeGeneralCategory};

/// The pattern of a type that accepts any string. This pattern is never compiled.
pub(super) const ANY: &str = "";

/// The constraints of one string type.
pub trait Kind {
    /// The regular expression that the whole string must match, as the model writes it.
    const PATTERN: &'static str;
    /// The permitted lengths, in characters.
    const LENGTHS: RangeInclusive<usize> = 0..=usize::MAX;
}

/// A string that satisfies the constraints `K`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Text<K> {
    text: String,
    kind: PhantomData<K>,
}

impl<K: Kind> Text<K> {
    /// Validates a string.
    ///
    /// # Errors
    ///
    /// Returns the violated constraint, in AWS's wording.
    pub fn parse(text: &str) -> Result<Self, String> {
        check_length(text.chars().count(), &K::LENGTHS)?;
        if K::PATTERN != ANY && !matches(K::PATTERN, text) {
            return Err(format!("Member must satisfy regular expression pattern: {}", K::PATTERN));
        }
        Ok(Self { text: text.to_owned(), kind: PhantomData })
    }
}

impl<K> Text<K> {
    /// Returns the string.
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.text
    }
}

impl<K> fmt::Display for Text<K> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&self.text)
    }
}

impl<K> Serialize for Text<K> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&self.text)
    }
}

impl<'de, K: Kind> Deserialize<'de> for Text<K> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Self::parse(&String::deserialize(deserializer)?).map_err(D::Error::custom)
    }
}

/// Checks the length of a string, a list or a map. The error is the violated constraint, in AWS's wording.
pub(super) fn check_length(length: usize, limits: &RangeInclusive<usize>) -> Result<(), String> {
    if length < *limits.start() {
        return Err(format!("Member must have length greater than or equal to {}", limits.start()));
    }
    if length > *limits.end() {
        return Err(format!("Member must have length less than or equal to {}", limits.end()));
    }
    Ok(())
}

/// The cache of compiled patterns. `None` stands for a pattern that does not compile, and matches nothing.
static COMPILED: LazyLock<Mutex<BTreeMap<&'static str, Option<Regex>>>> = LazyLock::new(Mutex::default);

/// The Unicode classes in the model's patterns: letters, separators and numbers.
///
/// regex-lite has no Unicode classes. So these classes are replaced with `a` in the pattern, and each character that
/// belongs to them is replaced with `a` in the string. For example, `é 1-` is matched as `aaa-`.
const UNICODE_CLASSES: &str = r"\p{L}\p{Z}\p{N}";

fn matches(pattern: &'static str, text: &str) -> bool {
    let mut compiled = COMPILED.lock().unwrap_or_else(PoisonError::into_inner);
    let regex = compiled.entry(pattern).or_insert_with(|| compile(pattern)).as_ref();
    if !pattern.contains(UNICODE_CLASSES) {
        return regex.is_some_and(|regex| regex.is_match(text));
    }
    let text: String =
        text.chars().map(|char| if is_in_unicode_classes(char) { 'a' } else { char }).collect();
    regex.is_some_and(|regex| regex.is_match(&text))
}

/// Compiles a pattern so that it must match a whole string. `\d` and `\s` match only ASCII, as at AWS.
fn compile(pattern: &str) -> Option<Regex> {
    Regex::new(&format!(r"\A(?:{})\z", pattern.replace(UNICODE_CLASSES, "a"))).ok()
}

fn is_in_unicode_classes(char: char) -> bool {
    use GeneralCategoryGroup::{Letter, Number, Separator};
    matches!(char.general_category_group(), Letter | Number | Separator)
}
