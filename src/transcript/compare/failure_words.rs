//! Infers from a command's output whether the command has failed. A transcript has only the text that was printed when
//! it was saved, and no exit code.

use super::part::{Strictness, expected_parts};

const FAILURE_MARKERS: [&str; 9] = [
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

/// The words by which a command reports that servers differ, which is a failure without any of [`FAILURE_MARKERS`].
const DIFFERENCE_MARKER: &str = " differ";

const SUCCESS_MARKERS: [&str; 3] = [" success", "SUCCESS", "\"error_code\": 0"];

/// Takes the output of a command that has failed now, and returns whether the command did better when the file was
/// saved. That is so if the `expected` text shows neither a failure nor a difference, or shows fewer failures, or more
/// successes than the `printed` text.
pub(super) fn is_worse(expected: &str, printed: &str) -> bool {
    let failures = count(expected, &FAILURE_MARKERS);
    (failures == 0 && count(expected, &[DIFFERENCE_MARKER]) == 0)
        || count(printed, &FAILURE_MARKERS) > failures
        || count(printed, &SUCCESS_MARKERS) < count(expected, &SUCCESS_MARKERS)
}

/// Returns whether a text says that its command has failed, or that servers differ. Output may repeat words of the
/// command line `typed`, such as the user name `ERROR_bot`. Those words do not count.
pub(crate) fn shows_failure(text: &str, typed: &str) -> bool {
    let has_marker = |text: &str| {
        count(text, &FAILURE_MARKERS) + count(text, &[DIFFERENCE_MARKER, "may have been done", "Invalid "])
            > 0
    };
    let is_separator = |it: char| it.is_whitespace() || "\"'(),=".contains(it);
    // Some markers begin or end with a blank, so each word is tested between two other words.
    let names: Vec<&str> =
        typed.split(is_separator).filter(|word| has_marker(&format!("a {word} b"))).collect();
    let without_name = |piece: &str| match piece.trim_end_matches(is_separator) {
        word if names.contains(&word) => piece.replacen(word, "_", 1),
        _ => piece.to_owned(),
    };
    has_marker(&text.split_inclusive(is_separator).map(without_name).collect::<String>())
}

/// Counts the lines with one of these markers. Notices such as hints do not count. Nor does the caution banner, which
/// contains `failed`, because its `key` has none of its text.
fn count(text: &str, markers: &[&str]) -> usize {
    let parts = expected_parts(text, Strictness::AsSaved);
    parts
        .iter()
        .filter(|part| !part.is_notice() && markers.iter().any(|sign| part.key.contains(sign)))
        .count()
}
