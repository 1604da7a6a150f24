//! Explains a line that names no command, or has invalid arguments. A session and the syntax check both show this
//! explanation, so a line gets the same help whether or not it runs.

use super::advice::missing_type;
use super::{COMMANDS, Command, Outcome, Session};
use crate::tools::Tool;
use crate::tools::advice::misplaced::{self, Prompt};
use crate::tools::grammar::{LookupError, UsageError};
use crate::tools::outcome::ErrorKind;
use crate::tools::sdk3::secret_word;
use crate::ui::{Console, redact_complete_line, redact_every_word};

/// What is wrong with a line.
pub(super) struct Explanation {
    kind: ErrorKind,
    /// The error in one line, which standard error shows with the line's place.
    pub(super) summary: String,
    /// The first line of a session's output, if the details do not begin with the error. The check shows the summary
    /// instead.
    headline: String,
    /// The further lines of a session's output, each with its line ending.
    pub(super) details: String,
    pub(super) hints: Vec<String>,
    /// The tool to which the hints send the user, if any.
    pub(super) tool: Option<Tool>,
}

impl Explanation {
    /// Explains a line whose first word names no command. The hint says if the line belongs to another tool. `is_dev`
    /// says whether the cluster is a development cluster.
    pub(super) fn of_unknown_command(
        console: &dyn Console,
        unknown: &LookupError,
        line: &str,
        is_dev: bool,
    ) -> Self {
        let mut masked = unknown.clone();
        let (LookupError::Ambiguous { word: shown, .. } | LookupError::Nothing { word: shown, .. }) =
            &mut masked;
        let word = &shown.clone();
        *shown = redact_passwords(&mask_stray_password(console, word));

        let secret_word = secret_word(console);
        let hint = misplaced::for_unknown(line, Prompt::Console, secret_word);
        let tool = hint.as_ref().and_then(|hint| hint.tool);
        let mut advice = hint.map(|hint| hint.text);
        // On a development cluster, whose HSMs run inside a program, a command of `key_mgmt_util` that generates a key
        // can also run here, after `#! setup`.
        if is_dev
            && let Some((advice, setup)) = advice.as_mut().zip(misplaced::key_by_setup(word, secret_word))
        {
            *advice = format!("{advice}\n{setup}");
        }
        Self {
            kind: ErrorKind::UnknownCommand,
            summary: unknown.without_word(),
            headline: String::new(),
            details: format!("{masked}\n"),
            hints: Vec::from_iter(advice),
            tool,
        }
    }

    /// Explains why a command does not accept these arguments.
    pub(super) fn of_usage(
        console: &dyn Console,
        command: &Command,
        arguments: &str,
        usage: &UsageError,
    ) -> Self {
        // If the user type is left out, as in `loginHSM alice secret`, the parser takes `alice` for the type, and says
        // that the last argument is missing. So if the first word is not a user type, that replaces the parser's error.
        let (cause, hint) = match missing_type(command, arguments) {
            Some(hint) => (&UsageError::Wrong("the first argument is not a user type"), Some(hint)),
            None => (usage, command.usage_hint(arguments, usage, secret_word(console))),
        };
        Self {
            kind: ErrorKind::Usage,
            summary: format!("{} failed: {cause}", command.name),
            headline: format!("{} failed: {cause}\n", command.name),
            details: format!("Syntax: {}\n", command.syntax()),
            hints: Vec::from_iter(hint),
            tool: None,
        }
    }
}

impl Session<'_> {
    /// Shows an explanation, and records the line's failure.
    pub(super) fn reject(&mut self, explanation: Explanation) -> Outcome {
        let Explanation { kind, summary, headline, details, hints, .. } = explanation;
        self.console.print(&(headline + &details));
        self.fail(kind, &summary);
        hints.iter().for_each(|hint| self.console.hint(hint));
        Outcome::Failed
    }
}

/// Returns `text`, which is all or part of the line that was just read. A script may have a password on a line where
/// a command is expected. If the console suspects that of this line, this function returns stars instead.
pub(super) fn mask_stray_password(console: &dyn Console, text: &str) -> String {
    if console.status().is_masked { redact_every_word(text) } else { text.to_owned() }
}

pub(super) fn redact_passwords(line: &str) -> String {
    redact_complete_line(|line| COMMANDS.redact(line), line)
}
