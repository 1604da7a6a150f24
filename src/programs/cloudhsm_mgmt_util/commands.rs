//! The `commands` subcommand, which prints the console's `help` without a session.

use clap::Args;

use crate::programs::error::ProgramError;
use crate::tools::cmu::help;
use crate::ui;

/// List the console's commands, or describe one, without a connection
#[derive(Args)]
pub(super) struct CommandsArguments {
    /// The command's name, or a unique prefix of it
    #[arg(value_name = "COMMAND")]
    command: Option<String>,
}

impl CommandsArguments {
    /// Prints the help.
    pub(super) fn run(&self) -> Result<(), ProgramError> {
        let help = help(self.command.as_deref())?;
        Ok(ui::write_stdout(help.as_bytes())?)
    }
}
