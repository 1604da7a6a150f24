//! Sanitizes untrusted text, such as a key's label, which could otherwise control the terminal or forge output lines.
//!
//! Two kinds of character are invisible but affect others: control characters, which move the cursor and end lines, and
//! Unicode format characters, which can reverse the direction of the text that follows (U+202E).

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::fmt::Write;
use std::path::Path;

use unicode_properties::{GeneralCategory, UnicodeGeneralCategory};

pub(crate) use files::shell_argument;

/// Returns whether a character must not reach a terminal.
#[must_use]
pub(crate) fn is_unsafe(character: char) -> bool {
    if character.is_ascii() {
        return character.is_ascii_control();
    }
    matches!(
        character.general_category(),
        GeneralCategory::Control
            | GeneralCategory::Format
            | GeneralCategory::LineSeparator
            | GeneralCategory::ParagraphSeparator
    )
}

/// Sanitizes a single-line value by replacing each unsafe character with `?`.
#[must_use]
pub(crate) fn shown(value: &str) -> Cow<'_, str> {
    if value.contains(is_unsafe) { value.replace(is_unsafe, "?").into() } else { value.into() }
}

/// Sanitizes a path for a message, as [`shown`] does.
pub(crate) fn shown_path(path: &Path) -> String {
    shown(&path.to_string_lossy()).into_owned()
}

/// Sanitizes command output. Unlike [`shown`], this keeps line breaks and tabs.
#[must_use]
pub(crate) fn printed(text: &str) -> Cow<'_, str> {
    // Most text is plain ASCII. A fold has no early exit, so the compiler can vectorize it.
    let is_plain = |byte| matches!(byte, b' '..=b'~' | b'\n' | b'\r' | b'\t');
    if text.bytes().fold(true, |are_plain, byte| are_plain & is_plain(byte)) {
        return text.into();
    }
    let is_unsafe = |character| !matches!(character, '\n' | '\r' | '\t') && is_unsafe(character);
    if text.contains(is_unsafe) { text.replace(is_unsafe, "?").into() } else { text.into() }
}

/// Sanitizes JSON without changing its values. Unsafe characters can occur only inside strings, where a `\u` escape is
/// equivalent.
#[must_use]
pub(crate) fn escaped(json: &str) -> Cow<'_, str> {
    let is_unsafe = |character: char| !character.is_ascii() && is_unsafe(character);
    if json.is_ascii() || !json.contains(is_unsafe) {
        return json.into();
    }
    let mut escaped = String::with_capacity(json.len());
    for character in json.chars() {
        if is_unsafe(character) {
            for unit in character.encode_utf16(&mut [0; 2]) {
                // Writing to a string cannot fail.
                let _ = write!(escaped, "\\u{unit:04x}");
            }
        } else {
            escaped.push(character);
        }
    }
    escaped.into()
}

/// The word that an expect script commonly takes for a password prompt, and answers by sending its password.
pub(crate) const PASSWORD_PROMPT: &str = "password";

/// Puts a backslash in the middle of each of `words` in the text, so that `Password` becomes `Pass\word`. The `words`
/// are in lowercase, and match any letter case.
///
/// An expect script may be waiting for such a *trigger word*, and must not react to it in a message. The tools' own
/// advice is worded without these words, but a name, label or path in it may contain one.
pub(crate) fn split_trigger_words(text: &str, words: &[&str]) -> String {
    let lowercase = text.to_ascii_lowercase();
    let middles = words
        .iter()
        .flat_map(|word| lowercase.match_indices(word))
        .map(|(at, word)| at.saturating_add(word.len() / 2));
    // Insert from the end, so that the remaining offsets stay valid.
    let mut text = text.to_owned();
    for middle in middles.collect::<BTreeSet<_>>().into_iter().rev() {
        text.insert(middle, '\\');
    }
    text
}

#[cfg(test)]
mod tests {
    use super::{escaped, is_unsafe, printed, shown};

    /// Control characters, line and paragraph separators, bidirectional controls, and other invisible characters.
    const UNSAFE: &str = "\u{1b}\u{7f}\u{85}\u{9b}\u{2028}\u{2029}\u{61c}\u{200b}\u{200e}\u{202a}\u{202e}\u{2066}\u{2069}\u{feff}\u{e0041}";

    #[test]
    fn what_changes_other_text_is_not_shown() {
        assert!(UNSAFE.chars().all(is_unsafe));
        assert!(
            "a label, \u{fc}ber \u{5d0}\u{5d1} \u{4e2d}\u{6587} \u{1f511}"
                .chars()
                .all(|letter| !is_unsafe(letter))
        );
        assert_eq!(shown("a\nb\u{202e}c"), "a?b?c");
        assert_eq!(printed("a\n\tb\u{202e}\u{1b}c"), "a\n\tb??c");
        assert_eq!(shown(UNSAFE), "?".repeat(UNSAFE.chars().count()));
    }

    #[test]
    fn json_has_the_same_values_in_visible_characters() {
        let value = format!("a\"{UNSAFE}\u{5d0}");
        let json = serde_json::to_string(&value).unwrap();
        let line = escaped(&json);
        assert!(!line.contains(|character| is_unsafe(character) && character != '\u{7f}'), "{line}");
        assert_eq!(serde_json::from_str::<String>(&line).unwrap(), value);
    }
}
