//! The lines of a session: the same commands as on the program's command line, and `quit`.

use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{Parser, Subcommand};

use super::redact::without_quoted_secrets;
use super::{Command, grammar};
use crate::tools::Intent;
use crate::tools::Successor;
use crate::tools::advice::successor::successor;
use crate::tools::outcome::{self, CommandError};

/// The commands of a session: the same as on the command line, and quit
#[derive(Parser)]
#[command(name = "cloudhsm-cli", no_binary_name = true, disable_version_flag = true)]
pub struct Line {
    /// Cluster to use, if several are configured
    #[arg(long, global = true)]
    pub cluster_id: Option<String>,
    /// Change users, quorum values and mTLS settings even if an HSM is unreachable
    // An ordinary flag has a default value, which clap copies to every subcommand. That would double the time to parse.
    #[arg(long, global = true, num_args = 0, default_missing_value = "true")]
    pub allow_unreachable: Option<bool>,
    /// The command.
    #[command(subcommand)]
    pub command: LineCommand,
}

/// A command of a line.
#[derive(Subcommand)]
pub enum LineCommand {
    /// A command that the command line also has.
    #[command(flatten)]
    Command(Box<Command>),
    /// End the session
    #[command(visible_alias = "exit")]
    Quit,
}

/// The reason why a line is not a command to run: the line is invalid, or asks for help.
pub(crate) struct LineError {
    /// Whether the line asked for help. If so, `text` is the help, and otherwise an error message.
    pub(crate) is_help: bool,
    pub(crate) text: String,
    /// If the line has a command of the Client SDK 3 tools, the tip that says what to use in its place.
    pub(crate) successor: Option<String>,
    pub(super) kind: outcome::ErrorKind,
}

impl LineError {
    /// Returns the reason in one line, without clap's usage and tips, and without the password of `line`.
    pub(crate) fn summary(&self, line: &str) -> CommandError {
        let reason: Vec<&str> =
            self.text.lines().map(str::trim).take_while(|line| !line.is_empty()).collect();
        CommandError { kind: self.kind, message: without_quoted_secrets(&reason.join(" "), line) }
    }
}

/// Parses one line of the interactive mode.
pub(crate) fn parse(line: &str) -> Result<Line, LineError> {
    let usage =
        |text: String| LineError { is_help: false, text, successor: None, kind: outcome::ErrorKind::Usage };
    let words = shlex::split(line).ok_or_else(|| usage("error: a quotation mark is missing\n".to_owned()))?;
    if let Some(parsed) = grammar::parse(&words) {
        return Ok(parsed);
    }
    // The line is invalid, or asks for help. Parse it again with a newly built grammar to get the text, because the
    // usage text of the shared grammar depends on which lines it has parsed before.
    Line::try_parse_from(words).map_err(|error| {
        let is_unknown = error.kind() == ErrorKind::InvalidSubcommand;
        LineError {
            is_help: error.kind() == ErrorKind::DisplayHelp,
            successor: successor_tip(&error),
            kind: if is_unknown { outcome::ErrorKind::UnknownCommand } else { outcome::ErrorKind::Usage },
            text: with_successor(error).to_string(),
        }
    })
}

/// Returns the intent of a valid line.
pub(crate) fn intent(line: &str) -> Option<Intent> {
    Some(match grammar::parse(&shlex::split(line)?)?.command {
        LineCommand::Command(command) => command.intent(),
        LineCommand::Quit => Intent::Quit,
    })
}

/// Returns whether a line is a valid command that generates token keys.
pub(crate) fn makes_token_keys(line: &str) -> bool {
    let Ok(Line { command: LineCommand::Command(command), .. }) = parse(line) else { return false };
    matches!(&*command, Command::Key(command) if command.makes_token_keys())
}

/// Returns whether the line is a `login` without a password, for the user whom `CLOUDHSM_PIN` names.
pub(crate) fn is_login_by_pin(line: &str) -> bool {
    let Ok(Line { command: LineCommand::Command(command), .. }) = parse(line) else { return false };
    matches!(&*command, Command::Login(login) if login.pin().is_some())
}

/// The options whose value is a password.
pub(crate) const PASSWORD_OPTIONS: [&str; 2] = ["--password", "--change-password"];

/// Returns a tip for an invalid command with these words, if the parser has taken its password for an option, as in
/// `--password -Xyz12345`. The tip avoids the word `password`, which an expect script would take for a prompt.
pub(crate) fn leading_dash_tip(words: &[String]) -> Option<&'static str> {
    // If a real option follows, as in `--password --role admin`, the password is missing instead.
    let is_option = |word: &str| word.trim_start_matches('-').split('=').next().is_some_and(grammar::knows);
    let password = words.iter().skip_while(|word| !PASSWORD_OPTIONS.contains(&word.as_str())).nth(1)?;
    (password.starts_with('-') && !is_option(password))
        .then_some("If the secret begins with a dash, join it to its option with =, as in --OPTION=-VALUE")
}

/// Adds a tip to the error for an unknown command, if that is a command of the Client SDK 3 tools.
#[must_use]
pub(crate) fn with_successor(mut error: clap::Error) -> clap::Error {
    if let Some(tip) = successor_tip(&error) {
        error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![tip.into()]));
    }
    error
}

fn successor_tip(error: &clap::Error) -> Option<String> {
    let old = error.get(ContextKind::InvalidSubcommand)?.to_string();
    // clap's error names the enclosing command only in its usage line: `Usage: cluster [OPTIONS] <COMMAND>`.
    let usage = error.get(ContextKind::Usage).map(ToString::to_string).unwrap_or_default();
    if old == "info" && usage.split_whitespace().any(|word| word == "cluster") {
        return Some("to describe the HSMs, use: cluster hsm-info".to_owned());
    }

    Some(match successor(&old)? {
        Successor::Is(new) => format!("{old} is a command of the Client SDK 3 tools; here, use: {new}"),
        Successor::Gone(instead) => format!("{old} is a command of the Client SDK 3 tools; {instead}"),
    })
}
