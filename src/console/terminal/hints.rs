//! Formats advice for an unknown reader: a person who pastes from a guide, or an expect script that must not react to
//! it.

use std::env;

use super::Audience;
use crate::sanitize::{PASSWORD_PROMPT, disarmed};

/// Words that expect scripts commonly wait for. A hint can contain them only through a name, a label or a path.
const TRIGGER_WORDS: [&str; 6] = ["success", "failed", "error", "y/n", PASSWORD_PROMPT, "command:"];

/// Returns whether hints are enabled: for a person or a capable terminal, unless `CLOUDHSM_HINTS` is `off`.
pub(super) fn are_enabled(reader: Audience) -> bool {
    let has_terminal =
        env::var("TERM").is_ok_and(|term| !term.is_empty() && !term.eq_ignore_ascii_case("dumb"));
    (has_terminal || reader == Audience::Person)
        && !env::var("CLOUDHSM_HINTS").is_ok_and(|hints| hints.eq_ignore_ascii_case("off"))
}

/// Returns the advice as `hint:` lines.
pub(super) fn lines(advice: &str) -> impl Iterator<Item = String> {
    advice.lines().map(|line| format!("hint: {}", plain(line)))
}

/// Rewrites `<user-name>` as `USER-NAME`, because many scripts take any `>` for the prompt, and splits the words that
/// they wait for.
pub(super) fn plain(line: &str) -> String {
    let mut is_placeholder = false;
    let convert = |character: char| {
        is_placeholder = character == '<' || (is_placeholder && character != '>');
        let is_kept = !(character.is_control() || matches!(character, '<' | '>'));
        is_kept.then(|| if is_placeholder { character.to_ascii_uppercase() } else { character })
    };
    disarmed(&line.chars().filter_map(convert).collect::<String>(), &TRIGGER_WORDS)
}
