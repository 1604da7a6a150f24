//! Recognizes the *banner*, which a tool prints above its first prompt, and the line with which the console ends a
//! session. The console is `cloudhsm_mgmt_util`.
//!
//! A saved session may have only a part of the banner. The *head* of a session is the lines that the file has above the
//! session's first prompt.

use std::collections::HashMap;

use super::compare::part::words;
use super::line::LineKind;
use crate::tools::Tool;

/// The last line of a session of the console.
const GOODBYE: &str = "disconnecting from servers, please wait...";

/// The console's first line, if its configuration has an obsolete flag.
pub(super) const OBSOLETE_FLAG: &str = "Ignoring E2E enable flag";

/// The title of the list with which `key_mgmt_util` starts at a terminal.
pub(super) const COMMAND_LIST: &str = "Help Commands Available";

/// The end of the last line of a tool that fails at startup.
const FAILED_START: &str = ", exiting...";

/// Phrases that occur in the first line of a complete banner.
const OPENINGS: [&str; 3] = [OBSOLETE_FLAG, "Connecting to the server(s)", "Cfm3Initialize() returned"];

/// Phrases that identify a line of a banner, each with the tool that prints it. A saved banner may lack its beginning,
/// and so can begin with any of these lines.
const PHRASES: [(&str, Tool); 15] = [
    (OBSOLETE_FLAG, Tool::Cmu),
    ("Connecting to the server(s)", Tool::Cmu),
    ("depending on the server(s) load", Tool::Cmu),
    ("Connecting to server '", Tool::Cmu),
    ("Connected to server '", Tool::Cmu),
    ("Connection to server ", Tool::Cmu),
    ("E2E enabled on server", Tool::Cmu),
    ("is in unencrypted mode now", Tool::Cmu),
    ("Connection to every server failed", Tool::Kmu),
    (FAILED_START, Tool::Cmu),
    (") is unavailable: ", Tool::Kmu),
    ("Cfm3Initialize() returned", Tool::Kmu),
    ("session_handle ", Tool::Kmu),
    ("Current FIPS mode is", Tool::Kmu),
    (COMMAND_LIST, Tool::Kmu),
];

/// Returns the tool whose banner has this line, or `None` for other text.
pub(super) fn tool(line: &str) -> Option<Tool> {
    PHRASES.iter().find(|(phrase, _)| line.contains(phrase)).map(|(_, tool)| *tool)
}

pub(super) fn is_opening(line: &str) -> bool {
    OPENINGS.iter().any(|phrase| line.contains(phrase))
}

pub(super) fn is_failed_start(line: &str) -> bool {
    line.trim_end().ends_with(FAILED_START)
}

pub(super) fn is_goodbye(line: &str) -> bool {
    line.trim() == GOODBYE
}

/// Trims the printed banner, which is `text` from byte `start` on, to the part that a transcript with this head
/// expects. Returns whether any of the banner is expected.
///
/// If the tool has failed at startup and nothing is expected, the whole banner stays, because it has the reason for the
/// failure.
pub(super) fn trim(text: &mut String, start: usize, head: &[String], has_started: bool) -> bool {
    let printed = text.split_off(start);
    let expected = expected(head, &printed);
    text.push_str(if expected.is_empty() && !has_started { &printed } else { &expected });
    printed.lines().rfind(|line| !line.trim().is_empty()).is_some_and(|last| expected.contains(last))
}

/// Returns the text that a transcript with this head should have above its first prompt.
///
/// A saved session has all, some or none of the banner, perhaps below other lines such as the shell's prompt and
/// messages on standard error. The first line of the head that the tool has also printed marks the beginning of the
/// saved banner. The result is the head above that line, followed by the printed banner from that line on. If there is
/// no such line, the result is only the shell commands with which the head begins.
///
/// For example, the head has the lines `$ console` and `Connected`, and the tool has printed `Connecting`, `Connected`
/// and `E2E enabled`. The result is `$ console`, `Connected` and `E2E enabled`.
fn expected(head: &[impl AsRef<str>], printed: &str) -> String {
    let lines: Vec<&str> = printed.split_inclusive('\n').collect();
    // Iterate in reverse, so that the first of several equal lines wins.
    let places: HashMap<String, usize> =
        lines.iter().enumerate().rev().map(|(place, line)| (words(line), place)).collect();
    let found = head.iter().enumerate().find_map(|(at, line)| {
        let words = words(line.as_ref());
        let place = if words.is_empty() { None } else { places.get(&words) }?;
        Some((head.get(..at)?, lines.get(*place..)?))
    });
    let shell_commands =
        head.iter().take_while(|line| LineKind::of(line.as_ref()) == LineKind::Shell).count();
    let (above_banner, banner) = found.unwrap_or((head.get(..shell_commands).unwrap_or_default(), &[]));
    above_banner.iter().map(|line| format!("{}\n", line.as_ref())).chain([banner.concat()]).collect()
}

#[cfg(test)]
mod tests {
    use super::expected;

    #[test]
    fn the_banner_may_be_saved_whole_in_part_or_not_at_all() {
        let shown = "Connecting\n\nConnected\nE2E enabled\n";
        assert_eq!(expected(&[""; 0], shown), "");
        assert_eq!(expected(&["", "else"], shown), "");
        assert_eq!(
            expected(&["$ console", "", "Connecting", "wrong"], shown),
            format!("$ console\n\n{shown}")
        );
        assert_eq!(expected(&["E2E  enabled "], shown), "E2E enabled\n");
    }
}
