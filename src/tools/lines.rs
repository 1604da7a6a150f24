//! Classifies lines by each tool's grammar. The console knows no commands itself, so it uses these rules to tell
//! whether a line of a script or of a paste is a command, or may be a password.

use super::advice::misplaced::{self, Prompt};
use super::grammar::{LookupError, split};
use super::{Intent, Tool, cli, cmu, kmu};
use crate::ui::{LineRules, PROMPTED, expects_password_line};
use protocol::user::PASSWORD_LENGTHS;

impl Tool {
    /// Returns the function that tells whether a pasted line is a command. A person may abbreviate the command's name,
    /// and may leave out the password, because the tool then prompts for it.
    pub(super) fn is_pasted_command(self) -> fn(&str) -> bool {
        fn is_command(tool: Tool, line: &str) -> bool {
            tool.is_whole_command(line) || tool.accepts(line) || tool.accepts(&format!("{line} {PROMPTED}"))
        }
        match self {
            Self::Cmu => |line| is_command(Self::Cmu, line),
            Self::Kmu => |line| is_command(Self::Kmu, line),
            Self::Cli => |line| is_command(Self::Cli, line),
        }
    }

    /// Returns whether the line after this one may be a password, whichever tool this line is meant for.
    pub(crate) fn may_precede_password(line: &str) -> bool {
        [Self::Cmu, Self::Kmu].into_iter().any(|tool| expects_password_line(line, tool.redact()))
            || Self::intended(line).is_some_and(|tool| tool.lacks_password(line))
    }

    /// Returns whether the tool can say what a word was meant to be, such as a misspelt command or a command of another
    /// tool.
    fn has_suggestion(self, word: &str) -> bool {
        let (unknown, prompt) = match self {
            Self::Cmu => (cmu::COMMANDS.find(word).err(), Prompt::Console),
            Self::Kmu => (kmu::COMMANDS.find(word).err(), Prompt::Keys),
            Self::Cli => return cli::parse(word).is_err_and(|error| error.successor.is_some()),
        };
        let resembles_no_command = matches!(unknown, Some(LookupError::Nothing { nearest: None, .. }));
        !resembles_no_command || misplaced::advice(word, prompt).is_some()
    }
}

impl LineRules for Tool {
    fn is_blank(&self, line: &str) -> bool {
        if *self == Self::Cli { line.trim().is_empty() } else { split(line).is_none() }
    }

    fn is_whole_command(&self, line: &str) -> bool {
        let first_word = |line| split(line).map_or("", |(word, _)| word);
        match (self, self.continued(line)) {
            (Self::Cmu, _) => cmu::COMMANDS.is_whole(line),
            (Self::Kmu, _) => kmu::COMMANDS.is_whole(line),
            // The command continues on a line that has not been read yet, so only its first word can be checked.
            (Self::Cli, Some(beginning)) => cli::is_command(first_word(beginning)),
            (Self::Cli, None) => {
                let begins_with_command = first_word(line) == "help" || cli::is_command(first_word(line));
                cli::accepts(line)
                    || (begins_with_command && cli::parse(line).is_err_and(|error| error.is_help))
            }
        }
    }

    fn names_command(&self, line: &str) -> bool {
        match self {
            Self::Cmu | Self::Kmu => self.command(line).is_some(),
            Self::Cli => cli::names_command(self.continued(line).unwrap_or(line)),
        }
    }

    fn lacks_password(&self, line: &str) -> bool {
        match self {
            Self::Cmu => cmu::COMMANDS.lacks_password(line),
            Self::Kmu => kmu::COMMANDS.lacks_password(line),
            Self::Cli => cli::lacks_password(line),
        }
    }

    /// Most passwords contain a digit, and hardly any command's name does. So a line resembles a password if it is a
    /// single word with a digit, is long enough, and does not look like a mistaken command.
    fn resembles_password(&self, line: &str) -> bool {
        let Some((word, "")) = split(line) else { return false };
        word.contains(|it: char| it.is_ascii_digit())
            && word.chars().count() >= *PASSWORD_LENGTHS.start()
            && !self.has_suggestion(word)
    }

    fn continued<'l>(&self, line: &'l str) -> Option<&'l str> {
        if *self == Self::Cli { line.strip_suffix('\\') } else { None }
    }

    fn is_quit(&self, line: &str) -> bool {
        match self {
            Self::Cmu | Self::Kmu => self.intent(line) == Some(Intent::Quit) && self.accepts(line),
            // This is asked of every line, and parsing each a second time would slow a script down.
            Self::Cli => matches!(line.trim(), "quit" | "exit"),
        }
    }
}
