//! The text that a tool prints above its first prompt, and below its last.

use std::collections::HashMap;

use super::compare::part::words;
use super::line::LineKind;
use crate::shell::Tool;

/// The last line of a session of the console.
const GOODBYE: &str = "disconnecting from servers, please wait...";

/// The console's first line, if its configuration has an obsolete flag.
pub(super) const OBSOLETE_FLAG: &str = "Ignoring E2E enable flag";

/// The title of the list with which `key_mgmt_util` starts at a terminal.
pub(super) const COMMAND_LIST: &str = "Help Commands Available";

/// The end of the last line of a tool that fails at startup.
const FAILED_START: &str = ", exiting...";

/// Phrases of the first line of a banner.
const OPENINGS: [&str; 3] = [OBSOLETE_FLAG, "Connecting to the server(s)", "Cfm3Initialize() returned"];

/// Phrases of the lines with which a saved banner can begin.
const PHRASES: [(&str, Tool); 15] = [
    (OBSOLETE_FLAG, Tool::Console),
    ("Connecting to the server(s)", Tool::Console),
    ("depending on the server(s) load", Tool::Console),
    ("Connecting to server '", Tool::Console),
    ("Connected to server '", Tool::Console),
    ("Connection to server ", Tool::Console),
    ("E2E enabled on server", Tool::Console),
    ("is in unencrypted mode now", Tool::Console),
    ("Connection to every server failed", Tool::Keys),
    (FAILED_START, Tool::Console),
    (") is unavailable: ", Tool::Keys),
    ("Cfm3Initialize() returned", Tool::Keys),
    ("session_handle ", Tool::Keys),
    ("Current FIPS mode is", Tool::Keys),
    (COMMAND_LIST, Tool::Keys),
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

/// Trims a tool's banner, which begins at `start`, to the part that a transcript with this head expects. If the tool
/// failed at startup, the reason is kept. Returns whether any of the banner is expected.
pub(super) fn trim(text: &mut String, start: usize, head: &[String], has_started: bool) -> bool {
    let shown = text.split_off(start);
    let expected = expected(head, &shown);
    text.push_str(if expected.is_empty() && !has_started { &shown } else { &expected });
    shown.lines().rfind(|line| !line.trim().is_empty()).is_some_and(|last| expected.contains(last))
}

/// Returns the text that a transcript with this head should have above its first prompt.
///
/// A saved session has all, some or none of the banner, perhaps below other lines such as the shell's prompt and
/// messages on standard error. Those lines are kept. From the first line that the console also prints, the banner is
/// expected.
fn expected(head: &[impl AsRef<str>], shown: &str) -> String {
    let lines: Vec<&str> = shown.split_inclusive('\n').collect();
    // Iterate in reverse, so that the first of several equal lines wins.
    let places: HashMap<String, usize> =
        lines.iter().enumerate().rev().map(|(place, line)| (words(line), place)).collect();
    let found = head.iter().enumerate().find_map(|(at, line)| {
        let words = words(line.as_ref());
        let place = if words.is_empty() { None } else { places.get(&words) }?;
        Some((head.get(..at)?, lines.get(*place..)?))
    });
    let commands = head.iter().take_while(|line| LineKind::of(line.as_ref()) == LineKind::Shell).count();
    let (own, consoles) = found.unwrap_or((head.get(..commands).unwrap_or_default(), &[]));
    own.iter().map(|line| format!("{}\n", line.as_ref())).chain([consoles.concat()]).collect()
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
