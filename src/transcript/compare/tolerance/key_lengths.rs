//! Tolerates any `key-length-bytes` of a private RSA key in the output of `cloudhsm-cli`. At AWS, that number is the
//! length of the key's encoding, which varies from key to key, so a Markdown page may show any number.

use std::collections::HashSet;

use super::random::without_numbers;
use crate::transcript::compare::part::words;

const LABEL: &str = "\"key-length-bytes";

/// Returns the printed text, with the page's length in place of the length of each private RSA key. The first printed
/// key gets the page's first length, and so on. A line of the page that was also printed needs no tolerance, and is
/// passed over.
pub(crate) fn as_shown(expected: &str, printed: &str) -> String {
    let printed_lines: HashSet<&str> = printed.lines().map(str::trim).collect();
    let mut shown = with_rsa_length_flags(expected)
        .filter(|(line, is_rsa_length)| *is_rsa_length && !printed_lines.contains(line.trim()));
    let mut last_shown = None;
    let without_length = |line: &str| words(&without_numbers(line, LABEL));
    let mut text = String::with_capacity(printed.len());
    for (line, is_rsa_length) in with_rsa_length_flags(printed) {
        if is_rsa_length {
            // The page may omit some keys. If its lengths have run out, reuse the last length.
            last_shown = shown.next().map(|(line, _)| line).or(last_shown);
        }
        text.push_str(
            last_shown
                .filter(|last_shown| is_rsa_length && without_length(last_shown) == without_length(line))
                .unwrap_or(line),
        );
    }
    text
}

/// Returns each line, and whether the line may be the length of a private RSA key. Every `key-length-bytes` line may
/// be, unless a `class` or `key-type` line since the previous length has shown another kind of key.
fn with_rsa_length_flags(text: &str) -> impl Iterator<Item = (&str, bool)> {
    let mut is_other_key = false;
    text.split_inclusive('\n').map(move |line| {
        let differs = |name: &str, value: &str| line.trim_start().starts_with(name) && !line.contains(value);
        if differs("\"class\"", "private-key") || differs("\"key-type\"", "rsa") {
            is_other_key = true;
        }
        // At a length, `take` also resets the flag for the next key.
        (line, line.trim_start().starts_with(LABEL) && !std::mem::take(&mut is_other_key))
    })
}
