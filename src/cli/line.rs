//! The lines of a session: the same commands as on the program's command line, and `quit`.

use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{Parser, Subcommand};

use super::Command;
use crate::successor::{Successor, successor};

/// The commands of a session: the same as on the command line, and quit
#[derive(Parser)]
#[command(name = "cloudhsm-cli", no_binary_name = true, disable_version_flag = true)]
pub struct Line {
    /// Cluster to use, if several are configured
    #[arg(long, global = true)]
    pub cluster_id: Option<String>,
    /// Change users, quorum values and mTLS settings even if an HSM is unreachable
    #[arg(long, global = true)]
    pub allow_unreachable: bool,
    /// The command.
    #[command(subcommand)]
    pub command: LineCommand,
}

/// A command of a line.
#[derive(Subcommand)]
pub enum LineCommand {
    /// One that the command line has, too.
    #[command(flatten)]
    Command(Box<Command>),
    /// End the session
    #[command(visible_alias = "exit")]
    Quit,
}

/// Reads a line. Help that was asked for is an error of another kind: `true`, and the text.
///
/// # Errors
///
/// If it is no command.
pub fn read(line: &str) -> Result<Line, (bool, String)> {
    let words =
        shlex::split(line).ok_or_else(|| (false, "error: a quotation mark is missing\n".to_owned()))?;
    Line::try_parse_from(words)
        .map_err(with_successor)
        .map_err(|error| (error.kind() == ErrorKind::DisplayHelp, error.to_string()))
}

/// Adds a tip to the error for an unknown command, if that is a command of the old tools.
#[must_use]
pub fn with_successor(mut error: clap::Error) -> clap::Error {
    let Some(old) = error.get(ContextKind::InvalidSubcommand).map(ToString::to_string) else { return error };
    let tip = match successor(&old) {
        Some(Successor::Is(new)) => format!("{old} is a command of the Client SDK 3 tools; here, use: {new}"),
        Some(Successor::Gone(instead)) => format!("{old} is a command of the Client SDK 3 tools; {instead}"),
        None => return error,
    };
    error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![tip.into()]));
    error
}
