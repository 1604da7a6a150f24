//! Advice for a reader who may be a person pasting from a guide, or an expect script that must not react to it.

use std::env;

use super::Reader;

/// Words that expect scripts wait for. They can reach a hint only in a user's name or a path.
const AWAITED: [&str; 6] = ["success", "failed", "error", "y/n", "password:", "command:"];

pub(super) fn are_wanted(reader: Reader) -> bool {
    let has_terminal =
        env::var("TERM").is_ok_and(|term| !term.is_empty() && !term.eq_ignore_ascii_case("dumb"));
    (has_terminal || reader == Reader::Person)
        && !env::var("CLOUDHSM_HINTS").is_ok_and(|hints| hints.eq_ignore_ascii_case("off"))
}

pub(super) fn lines(advice: &str) -> impl Iterator<Item = String> {
    let is_harmless = |line: &String| !AWAITED.iter().any(|word| line.to_lowercase().contains(word));
    advice.lines().map(|line| format!("hint: {}", plain(line))).filter(is_harmless)
}

/// Writes `<user-name>` as `USER-NAME`: many scripts take any `>` for the prompt.
pub(super) fn plain(line: &str) -> String {
    let mut is_placeholder = false;
    let convert = |character: char| {
        is_placeholder = character == '<' || (is_placeholder && character != '>');
        let is_kept = !(character.is_control() || matches!(character, '<' | '>'));
        is_kept.then(|| if is_placeholder { character.to_ascii_uppercase() } else { character })
    };
    line.chars().filter_map(convert).collect()
}
