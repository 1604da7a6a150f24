//! Recognizes the commands that the console's repair advice lists, which are output although they look like input.
//!
//! If a server has missed a change, the console prints `To repair server 1, enter these lines, one at a time:`,
//! followed by commands.

use crate::tools::{Intent, Tool};
use crate::transcript::line::LineKind;

/// Returns whether `line` is one of the commands that a piece of advice in `text` lists.
pub(super) fn lists(text: &str, line: &str) -> bool {
    let is_output = |kind: LineKind| !kind.is_typed() && !kind.is_comment_or_directive();
    // The advice lists one repair command, between commands that change the mode or log in. `None` outside the advice.
    let mut has_repair_command = None;
    for next in text.lines() {
        let is_repair_command = || {
            !matches!(Tool::Cmu.intent(next), Some(Intent::SelectServer | Intent::SelectAll | Intent::LogIn))
        };
        has_repair_command = match has_repair_command {
            _ if introduces_commands(next) => Some(false),
            Some(false) if is_output(LineKind::of(next)) => Some(is_repair_command()),
            Some(true) if !is_repair_command() => Some(true),
            Some(_) | None => None,
        };
        if has_repair_command.is_some() && next == line.trim_end() {
            return true;
        }
    }
    false
}

/// A saved file has only the text of the advice, so this function has to search its wording.
fn introduces_commands(line: &str) -> bool {
    ["To repair server ", "If approvals are needed,"].iter().any(|it| line.starts_with(it))
        && line.trim_end().ends_with(':')
}
