//! Formats counts with regular English plurals.

/// Formats a count and its noun, as in `1 key` or `2 keys`.
#[must_use]
pub(crate) fn counted(number: usize, word: &str) -> String {
    format!("{number} {word}{}", if number == 1 { "" } else { "s" })
}
