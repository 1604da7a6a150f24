//! Tells commands from passwords, for scripts, pastes and the program's arguments.
//!
//! This file has the rules that hold for all tools. `tools::lines` implements [`LineRules`] for each of them.

use super::redaction::DASHES;
use super::{PROMPTED, Redact};

/// The largest edit distance at which a word still counts as [`PROMPTED`].
const MAX_TYPOS: usize = 2;

/// What a tool's grammar says about a line.
pub(crate) trait LineRules {
    /// Returns whether the tool passes over the line as empty. The tools differ on characters such as a no-break space.
    fn is_blank(&self, line: &str) -> bool;

    /// Returns whether the line is a valid command with its full name. No other line is certain not to be a password.
    fn is_whole_command(&self, line: &str) -> bool;

    /// Returns whether the line begins with a command's name, perhaps abbreviated, whatever follows it.
    fn names_command(&self, line: &str) -> bool;

    /// Returns whether the line is meant as a command that takes a password, and does not have one itself.
    fn lacks_password(&self, line: &str) -> bool;

    /// Returns whether a line that names no command is more likely a password than a typo, wherever it stands.
    fn resembles_password(&self, line: &str) -> bool;

    /// Returns the line without its final backslash, if that backslash continues the command in the next line.
    fn continued<'l>(&self, line: &'l str) -> Option<&'l str>;

    /// Returns whether the line ends the session, in any mode.
    fn is_quit(&self, line: &str) -> bool;
}

/// Returns whether a line is a comment with a space after its `#`. A password may begin with `#` too, so only this form
/// counts as a comment where a password is due: `# note` does, and `#note` does not.
pub(crate) fn is_spaced_comment(line: &str) -> bool {
    line.trim_start().starts_with("# ")
}

/// Returns whether a password prompt passes over the line, because it is a comment or a directive. The `#` or `#!` must
/// be followed by a space.
pub(crate) fn is_remark(line: &str) -> bool {
    is_spaced_comment(line) || line.trim_start().starts_with("#! ")
}

/// Returns whether the script's author has put a password on the next line.
///
/// That is so if the line contains [`PROMPTED`], possibly misspelled, and its command takes a password. A command takes
/// a password if `redact` hides a word that is appended to the line.
///
/// The caller may drop the next line because of this test. So the test accepts fewer spellings of the option than
/// [`is_like_prompted`] does.
pub(crate) fn expects_password_line(line: &str, redact: Redact) -> bool {
    line.split_ascii_whitespace().any(is_near_prompted) && redact(&format!("{line} x")).ends_with('*')
}

/// Returns whether a word is meant as [`PROMPTED`], whatever its dashes and its letter case.
pub(crate) fn is_like_prompted(word: &str) -> bool {
    let word = word.to_lowercase().replace(DASHES, "-");
    PROMPTED.strip_prefix('-') == Some(&word) || is_near_prompted(&word)
}

fn is_near_prompted(word: &str) -> bool {
    word.starts_with('-') && strsim::damerau_levenshtein(word, PROMPTED) <= MAX_TYPOS
}
