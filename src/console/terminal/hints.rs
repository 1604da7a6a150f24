//! Formats advice for an unknown reader: a person who pastes from a guide, or an expect script that must not react to
//! it.

use std::env;

use super::Audience;

/// Words that expect scripts commonly wait for. A hint can contain them only through a user name or a path.
const TRIGGER_WORDS: [&str; 6] = ["success", "failed", "error", "y/n", "password:", "command:"];

/// Returns whether hints are enabled: for a person or a capable terminal, unless `CLOUDHSM_HINTS` is `off`.
pub(super) fn are_enabled(reader: Audience) -> bool {
    let has_terminal =
        env::var("TERM").is_ok_and(|term| !term.is_empty() && !term.eq_ignore_ascii_case("dumb"));
    (has_terminal || reader == Audience::Person)
        && !env::var("CLOUDHSM_HINTS").is_ok_and(|hints| hints.eq_ignore_ascii_case("off"))
}

/// Returns the advice as `hint:` lines, without those that could trigger an expect script.
pub(super) fn lines(advice: &str) -> impl Iterator<Item = String> {
    let is_harmless = |line: &String| !TRIGGER_WORDS.iter().any(|word| line.to_lowercase().contains(word));
    advice.lines().map(|line| format!("hint: {}", plain(line))).filter(is_harmless)
}

/// Rewrites `<user-name>` as `USER-NAME`, because many scripts take any `>` for the prompt.
pub(super) fn plain(line: &str) -> String {
    let mut is_placeholder = false;
    let convert = |character: char| {
        is_placeholder = character == '<' || (is_placeholder && character != '>');
        let is_kept = !(character.is_control() || matches!(character, '<' | '>'));
        is_kept.then(|| if is_placeholder { character.to_ascii_uppercase() } else { character })
    };
    line.chars().filter_map(convert).collect()
}
