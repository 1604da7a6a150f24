//! The `key-length-bytes` of private RSA keys. At AWS, that is the length of the key's encoding, which is random.

use std::collections::HashSet;

use super::random::without_numbers;
use crate::transcript::compare::part::words;

const LABEL: &str = "\"key-length-bytes";

/// Returns the printed text with the page's length for each private RSA key, in the order of both.
pub(crate) fn as_shown(expected: &str, printed: &str) -> String {
    let own: HashSet<&str> = printed.lines().map(str::trim).collect();
    let mut shown = marked(expected).filter(|(line, is_encoded)| *is_encoded && !own.contains(line.trim()));
    let mut last = None;
    let form = |line: &str| words(&without_numbers(line, LABEL));
    let mut text = String::with_capacity(printed.len());
    for (line, is_encoded) in marked(printed) {
        if is_encoded {
            // The page may omit some keys.
            last = shown.next().map(|(line, _)| line).or(last);
        }
        text.push_str(last.filter(|last| is_encoded && form(last) == form(line)).unwrap_or(line));
    }
    text
}

/// Returns each line, and whether it is the length of a key that is not shown to be of another class or type.
fn marked(text: &str) -> impl Iterator<Item = (&str, bool)> {
    let mut is_other = false;
    text.split_inclusive('\n').map(move |line| {
        let differs = |name: &str, value: &str| line.trim_start().starts_with(name) && !line.contains(value);
        if differs("\"class\"", "private-key") || differs("\"key-type\"", "rsa") {
            is_other = true;
        }
        (line, line.trim_start().starts_with(LABEL) && !std::mem::take(&mut is_other))
    })
}
