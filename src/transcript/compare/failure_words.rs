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

/// Returns whether a text says that its command has failed, or that servers differ.
pub(super) fn shows_failure(text: &str) -> bool {
    count(text, &FAILURE) + count(text, &[" differ", "may have been done", "Invalid "]) > 0
}

/// Counts the lines with one of these markers. The caution banner contains `failed`, and is skipped.
fn count(text: &str, markers: &[&str]) -> usize {
    let parts = expected_parts(text, Strictness::AsSaved);
    parts
        .iter()
        .filter(|part| !part.is_notice() && markers.iter().any(|sign| part.key.contains(sign)))
        .count()
}
