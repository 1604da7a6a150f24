//! Infers a saved command's outcome from its text, which is all that a transcript has.

use super::part::{Strictness, expected_parts};

const FAILURE: [&str; 9] = [
    " failed",
    "Failed ",
    "Error:",
    "ERROR",
    "error: ",
    "\"error_code\": 1",
    "Not confirmed",
    "No password",
    "Unknown command",
];

const SUCCESS: [&str; 3] = [" success", "SUCCESS", "\"error_code\": 0"];

/// Returns whether a command that has failed now did better when the transcript was saved. In doubt it did.
pub(super) fn is_worse(expected: &str, printed: &str) -> bool {
    let failures = count(expected, &FAILURE);
    failures == 0
        || count(printed, &FAILURE) > failures
        || count(printed, &SUCCESS) < count(expected, &SUCCESS)
}

/// Returns whether a text says that its command has failed, or that servers differ. A word that the command has `typed`,
/// such as the name `ERROR_bot`, says nothing.
pub(crate) fn shows_failure(text: &str, typed: &str) -> bool {
    let has_marker =
        |text: &str| count(text, &FAILURE) + count(text, &[" differ", "may have been done", "Invalid "]) > 0;
    let is_separator = |it: char| it.is_whitespace() || "\"'(),=".contains(it);
    let names: Vec<&str> =
        typed.split(is_separator).filter(|word| has_marker(&format!("a {word} b"))).collect();
    let without_name = |piece: &str| match piece.trim_end_matches(is_separator) {
        word if names.contains(&word) => piece.replacen(word, "_", 1),
        _ => piece.to_owned(),
    };
    has_marker(&text.split_inclusive(is_separator).map(without_name).collect::<String>())
}

/// Counts the lines with one of these markers. The caution banner contains `failed`, and is skipped.
fn count(text: &str, markers: &[&str]) -> usize {
    let parts = expected_parts(text, Strictness::AsSaved);
    parts
        .iter()
        .filter(|part| !part.is_notice() && markers.iter().any(|sign| part.key.contains(sign)))
        .count()
}
