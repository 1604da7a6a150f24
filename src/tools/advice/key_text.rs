//! The length limit on the labels and IDs of keys.

use protocol::key::MAX_TEXT;

/// Returns an explanation if this label or ID is too long. The HSMs report only that the input is invalid.
pub(crate) fn length_advice(text: &str) -> Option<String> {
    let length = text.len();
    let is_too_long = length > MAX_TEXT;
    is_too_long.then(|| format!("The label or ID of a key has at most {MAX_TEXT} bytes, not {length}."))
}
