//! Formats advice, such as the hint after a failure, for whoever reads the terminal.
//!
//! Until a person has been detected, the reader may be a person who pastes from a guide, or an expect script. The
//! advice is still shown, but in a form to which such a script does not react.

use std::env;

use super::Terminal;
use super::layout::lay_out;
use crate::ui::diagnostics::split_triggers_for_stderr;
use crate::ui::sanitize::{PASSWORD_PROMPT, printed};

/// Words that expect scripts commonly wait for. Advice is worded without them, but a name, a label or a path
/// in the advice may contain one.
const TRIGGER_WORDS: [&str; 6] = ["success", "failed", "error", "y/n", PASSWORD_PROMPT, "command:"];

impl Terminal {
    /// Returns the advice as a person sees it. With line editing, it is wrapped, and each command gets its own line.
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

/// Returns whether hints are enabled. They are for a person, and for any reader if `TERM` is neither empty nor `dumb`.
/// `CLOUDHSM_HINTS=off` disables them in both cases.
pub(super) fn are_enabled(has_person: bool) -> bool {
    let has_terminal =
        env::var("TERM").is_ok_and(|term| !term.is_empty() && !term.eq_ignore_ascii_case("dumb"));
    (has_terminal || has_person) && !are_hints_off()
}

/// Returns whether the user has set `CLOUDHSM_HINTS=off`.
pub(crate) fn are_hints_off() -> bool {
    env::var("CLOUDHSM_HINTS").is_ok_and(|hints| hints.eq_ignore_ascii_case("off"))
}

/// Returns the advice as `hint:` lines.
pub(super) fn lines(advice: &str) -> impl Iterator<Item = String> {
    advice.lines().map(|line| format!("hint: {}", make_safe_for_expect(line)))
}

/// Rewrites a line so that an expect script does not react to it.
///
/// Many scripts take any `>` for the prompt, so `<user-name>` becomes `USER-NAME`. Each of the [`TRIGGER_WORDS`] is
/// split by a backslash, so `error` becomes `er\ror`. Control characters are dropped.
pub(crate) fn make_safe_for_expect(line: &str) -> String {
    let mut is_in_placeholder = false;
    let mut converted = String::new();
    for character in line.chars() {
        match character {
            '<' => is_in_placeholder = true,
            '>' => is_in_placeholder = false,
            _ if character.is_control() => {}
            _ if is_in_placeholder => converted.push(character.to_ascii_uppercase()),
            _ => converted.push(character),
        }
    }
    split_triggers_for_stderr(&converted, &TRIGGER_WORDS)
}
