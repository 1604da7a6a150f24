//! Formats advice for its reader. An unknown one may be a person who pastes from a guide, or an expect script that must
//! not react to it.

use std::env;

use super::layout::lay_out;
use super::{Audience, Terminal};
use crate::console::diagnostics::split_triggers_for_stderr;
use crate::sanitize::{PASSWORD_PROMPT, printed};

/// Words that expect scripts commonly wait for. A hint can contain them only through a name, a label or a path.
const TRIGGER_WORDS: [&str; 6] = ["success", "failed", "error", "y/n", PASSWORD_PROMPT, "command:"];

impl Terminal {
    /// Returns the lines of advice for a person, which with line editing are laid out for the screen.
    pub(super) fn for_person(&self, advice: &str) -> String {
        let advice = printed(advice);
        match &self.editor {
            Some(editor) if self.has_screen() => {
                lay_out(&advice, editor.language(), self.tty.screen().columns)
            }
            Some(_) | None => format!("{advice}\n"),
        }
    }
}

/// Returns whether hints are enabled: for a person or a capable terminal, unless `CLOUDHSM_HINTS` is `off`.
pub(super) fn are_enabled(reader: Audience) -> bool {
    let has_terminal =
        env::var("TERM").is_ok_and(|term| !term.is_empty() && !term.eq_ignore_ascii_case("dumb"));
    (has_terminal || reader == Audience::Person)
        && !env::var("CLOUDHSM_HINTS").is_ok_and(|hints| hints.eq_ignore_ascii_case("off"))
}

/// Returns the advice as `hint:` lines.
pub(super) fn lines(advice: &str) -> impl Iterator<Item = String> {
    advice.lines().map(|line| format!("hint: {}", make_safe_for_expect(line)))
}

/// Rewrites `<user-name>` as `USER-NAME`, because many scripts take any `>` for the prompt, and splits the words that
/// they wait for.
pub(super) fn make_safe_for_expect(line: &str) -> String {
    let mut is_placeholder = false;
    let convert = |character: char| {
        is_placeholder = character == '<' || (is_placeholder && character != '>');
        let is_kept = !(character.is_control() || matches!(character, '<' | '>'));
        is_kept.then(|| if is_placeholder { character.to_ascii_uppercase() } else { character })
    };
    split_triggers_for_stderr(&line.chars().filter_map(convert).collect::<String>(), &TRIGGER_WORDS)
}
