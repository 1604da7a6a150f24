//! The `commands` subcommand, which prints the console's `help` without a session.

use clap::Args;
use cloudhsm::cmu::help;
use cloudhsm::console;

use crate::text;

/// List the console's commands, or describe one, without a connection
#[derive(Args)]
pub(crate) struct CommandsArguments {
    /// The command's name, or a unique prefix of it
    #[arg(value_name = "COMMAND")]
    command: Option<String>,
}

impl CommandsArguments {
    /// Prints the help.
    pub(crate) fn run(&self) -> Result<(), String> {
        let help = help(self.command.as_deref()).map_err(text)?;
        console::write_stdout(help.as_bytes()).map_err(text)
    }
}
