//! Reads a transcript or a script with any line endings, so that an updated text can be written with the same endings.

use crate::tools::Tool;
use crate::tools::grammar::split;
use crate::transcript::finding::{Finding, FindingKind};
use crate::transcript::line::{LineKind, command};

/// A file's text with normalized line endings, and the information to restore them.
pub struct SavedText {
    /// The text. Every line ends in `\n`, and trailing blank lines are removed.
    pub text: String,
    line_end: &'static str,
    /// The whitespace after the last line, including its line ending.
    trailing_whitespace: String,
}

/// Whether a text is a transcript, a script, or neither.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// A session with prompts, or one that failed at startup.
    Transcript,
    /// Commands, one per line.
    Script,
    /// Something else.
    Other,
}

impl SavedText {
    /// Reads the decoded content of a file. Only the file's own kind of line ending counts, so that an update does not
    /// split a line at a stray CR.
    #[must_use]
    pub fn read(content: &str) -> Self {
        let line_end = ["\r\n", "\n", "\r"].into_iter().find(|end| content.contains(end)).unwrap_or("\n");
        let text = content.replace(line_end, "\n");
        let (lines, end) = text.split_at(text.trim_end().len());
        // Trailing spaces of the last line are kept with its ending, and are not compared.
        let trailing_whitespace = end.to_owned();
        let text = if lines.is_empty() { String::new() } else { format!("{lines}\n") };
        Self { text, line_end, trailing_whitespace }
    }

    /// Returns the file content for a new text, with the original's line endings.
    #[must_use]
    pub fn with(&self, text: &str) -> String {
        let end = if self.trailing_whitespace.is_empty() { "\n" } else { &self.trailing_whitespace };
        format!("{}{end}", text.trim_end()).replace('\n', self.line_end)
    }

    /// Returns the lines that are not expected output, with their numbers.
    pub fn input_lines(&self) -> impl Iterator<Item = (usize, &str)> {
        let has_output = self.kind() == Kind::Transcript;
        let is_input = |kind: LineKind| kind.is_typed() || kind.is_comment_or_directive();
        (1..).zip(self.text.lines()).filter(move |(_, line)| !has_output || is_input(LineKind::of(line)))
    }

    /// Returns the kind of the text.
    #[must_use]
    pub fn kind(&self) -> Kind {
        let mut lines = self.text.lines().filter(|line| has_content(line));
        let (_, first) = self.first_input().unwrap_or_default();
        let begins_with_command = Tool::of(&first).command(&first).is_some() || Tool::Cli.accepts(&first);
        if lines.any(|line| command(line.trim_start()).is_some() || line.trim_start().starts_with(CONNECTING))
        {
            Kind::Transcript
        } else if begins_with_command {
            Kind::Script
        } else {
            Kind::Other
        }
    }

    /// Returns the finding for a text of [`Kind::Other`], at the line that is no command. It quotes nothing of the
    /// line, because any of the words may be a password.
    pub(crate) fn why_no_script(&self) -> Finding {
        let Some((index, line)) = self.first_input() else {
            return FindingKind::NoScript("it has no command".to_owned()).into();
        };
        let (word, _) = split(&line).unwrap_or_default();
        let reason = match Tool::intended(&line) {
            Some(tool) => format!("not a valid command of {}", tool.name()),
            None => Tool::explain_unknown(word),
        };
        FindingKind::NoScript(reason).at(index.saturating_add(1))
    }

    /// Returns the first line that a script would run, and its index.
    fn first_input(&self) -> Option<(usize, String)> {
        Tool::Cli.whole_lines(&self.text).find(|(_, line)| has_content(line))
    }
}

fn has_content(line: &str) -> bool {
    !LineKind::of(line).is_blank_comment_or_directive()
}

/// The first line of the banner of `cloudhsm_mgmt_util`. It identifies a session that fails at startup, and so has no
/// prompt.
const CONNECTING: &str = "Connecting to the server(s)";

#[cfg(test)]
mod tests {
    use super::{Kind, SavedText};

    #[test]
    fn a_text_is_written_as_it_was_saved() {
        for (content, text) in [
            ("a\nb\n", "a\nb\n"),
            ("a\r\nb\r\n", "a\nb\n"),
            ("a\rb\r", "a\nb\n"),
            ("a\nb\n\n \n", "a\nb\n"),
            ("a\r\nb\r\n\r\n", "a\nb\n"),
        ] {
            let saved = SavedText::read(content);
            assert_eq!((saved.text.as_str(), saved.with(text)), (text, content.to_owned()));
        }
        let saved = SavedText::read("a");
        assert_eq!((saved.text.as_str(), saved.with("a\nb\n").as_str()), ("a\n", "a\nb\n"));
        assert_eq!(SavedText::read("").text, "");
    }

    #[test]
    fn sessions_and_scripts_are_told_apart() {
        for (text, kind) in [
            ("# A story.\naws-cloudhsm>quit\n", Kind::Transcript),
            ("listUsers\nserver0>quit\n", Kind::Transcript),
            ("Connecting to the server(s), it may take time\nfailed\n", Kind::Transcript),
            ("# A script.\n\n  listUsers\nquit\n", Kind::Script),
            ("# My notes\nSome text.\n", Kind::Other),
            ("\nCommand:  listUsers\n", Kind::Transcript),
            ("# Nothing.\n", Kind::Other),
            ("", Kind::Other),
        ] {
            assert_eq!(SavedText::read(text).kind(), kind, "{text}");
        }
    }
}
