//! The command-line arguments of `cloudhsm_mgmt_util`.

use std::io::{self, Cursor, IsTerminal};
use std::path::PathBuf;
use std::time::Duration;

use clap::{ArgGroup, Parser, Subcommand, value_parser};
use wire::Limits;

use super::check::CheckArguments;
use super::commands::CommandsArguments;
use super::record::RecordArguments;
use super::script::ScriptArguments;
use super::sign::SignArguments;
use super::translate::TranslateArguments;
use crate::console::{self, Lines, Output, TerminalMode};
use crate::generate::Artifact;
use crate::shell::{self, OnError, Unreachable};
use crate::testbed::{Driver, Preparation, SessionOptions};

/// The CloudHSM management console
///
/// Reads commands from the terminal or, one per line, from standard input, and sends each to every HSM of the
/// configuration. Diagnostics go to standard error; RUST_LOG=debug shows more.
#[derive(Parser)]
#[command(name = "cloudhsm_mgmt_util", version, after_help = crate::programs::with_manual(EXIT_CODES, "commands.md"))]
#[command(group = ArgGroup::new("cluster").required(true).multiple(true))]
#[command(args_conflicts_with_subcommands = true, subcommand_negates_reqs = true)]
pub(super) struct Arguments {
    #[command(subcommand)]
    pub(super) subcommand: Option<Subcommands>,

    /// The configuration file, such as /opt/cloudhsm/etc/cloudhsm_mgmt_util.cfg
    #[arg(group = "cluster", value_name = "CONFIG", conflicts_with_all = ["dev", "dev_dir", "hsm_type", "cluster_mode", "setup", "clone", "faults"])]
    pub(super) config: Option<PathBuf>,

    /// Run a development cluster of N HSMs (3 by default) inside this program, instead of a configuration
    #[arg(long, group = "cluster", value_name = "N", num_args = 0..=1)]
    pub(super) dev: Option<Option<u32>>,

    /// Keep the development cluster in this directory across runs; several programs can use it at once
    #[arg(long, value_name = "DIR", group = "cluster")]
    pub(super) dev_dir: Option<PathBuf>,

    #[command(flatten)]
    pub(super) kind: crate::dev::TypeArguments,

    #[command(flatten)]
    pub(super) preparation: Preparation,

    /// Also connect to members of the configured clusters that CONFIG does not list
    #[arg(long, requires = "config")]
    pub(super) all_members: bool,

    /// Continue without unreachable servers, unless all are; each command names them
    #[arg(long)]
    pub(super) allow_unreachable: bool,

    /// The time that a server has to connect, and then to respond [default: 5 to connect, 30 to respond]
    #[arg(long, value_name = "SECONDS", value_parser = value_parser!(u32).range(1..))]
    pub(super) timeout: Option<u32>,

    /// Run this command; can be repeated. The next -c answers a command's prompt
    #[arg(short = 'c', long = "command", value_name = "COMMAND", conflicts_with = "file")]
    pub(super) commands: Vec<String>,

    /// Run the commands of this file, one per line
    #[arg(short = 'f', long, value_name = "FILE")]
    pub(super) file: Option<PathBuf>,

    #[command(flatten)]
    pub(super) script: ScriptArguments,

    /// The format of standard output: the session, or one line of JSON per command
    #[arg(long, value_name = "FORMAT", default_value = "text")]
    pub(super) output: Output,

    /// When a terminal has line editing, completion and paging [default: auto]
    #[arg(long, value_name = "MODE")]
    pub(super) terminal: Option<TerminalMode>,

    /// Do not save the command history
    #[arg(long)]
    pub(super) no_history: bool,

    /// Print a completion script or the manual page, and exit
    #[arg(long, value_name = "KIND", group = "cluster", exclusive = true)]
    pub(super) generate: Option<Artifact>,
}

/// The subcommands, which run instead of a session.
#[derive(Subcommand)]
pub(super) enum Subcommands {
    Sign(SignArguments),
    Check(CheckArguments),
    Record(RecordArguments),
    Commands(CommandsArguments),
    Translate(TranslateArguments),
}

const EXIT_CODES: &str = "\
Environment:
  CLOUDHSM_TERMINAL     the default of --terminal
  CLOUDHSM_HINTS        off: print no hints after a failure on a terminal
  CLOUDHSM_COMMAND_LOG  append the commands, without passwords, to this file for `translate`

Exit codes, with commands from standard input, -c or -f:
    0  every command succeeded on every server
    1  a command failed: rejected by every server, or invalid
    2  usage or configuration error
    3  a server was unreachable at startup, or a command reached no server
    4  a command succeeded on only some servers, or servers differ
  130  interrupted";

impl Arguments {
    /// Returns the source of the commands.
    ///
    /// # Errors
    ///
    /// If the file cannot be read.
    pub(super) fn lines(&self) -> Result<Lines, String> {
        let is_typed = self.commands.is_empty() && self.file.is_none() && io::stdin().is_terminal();
        if is_typed && self.output == Output::Json {
            return Err("--output json reads commands from -c, -f or a pipe, not from a terminal".to_owned());
        }
        if !self.commands.is_empty() {
            let lines = Box::new(Cursor::new(self.commands.join("\n")));
            return Ok(Lines::Named { name: "-c".to_owned(), lines });
        }
        let Some(path) = &self.file else { return Ok(Lines::Stdin) };
        Lines::of_file(path).map_err(|error| format!("{}: {error}", path.display()))
    }

    /// Returns the path of the history file, unless history is turned off.
    pub(super) fn history(&self) -> Option<PathBuf> {
        if self.no_history { None } else { console::history_file("cloudhsm_mgmt_util") }
    }

    pub(super) fn options(&self) -> SessionOptions {
        let has_script = !self.commands.is_empty() || self.file.is_some();
        let script = self.script.options(if has_script { OnError::Stop } else { OnError::Continue });
        let unreachable = if self.allow_unreachable { Unreachable::GoOn } else { Unreachable::GiveUp };
        SessionOptions { unreachable, limits: self.limits(), ..script }
    }

    pub(super) fn driver(&self) -> Driver {
        match self.output {
            Output::Text => self.operator().into(),
            Output::Json => Driver::JsonScript,
        }
    }

    /// Returns the timeout for each phase of a connection.
    pub(super) fn limits(&self) -> Limits {
        let Some(seconds) = self.timeout else { return Limits::default() };
        let timeout = Duration::from_secs(seconds.into());
        Limits { connect: timeout, handshake: timeout, hello: timeout, call: timeout }
    }

    /// Returns who runs the session. A person has seen any failures, whereas a script needs them in the exit code.
    pub(super) fn operator(&self) -> shell::Operator {
        let is_person = self.commands.is_empty() && self.file.is_none() && console::is_at_terminal();
        match (is_person, self.output) {
            (true, Output::Text) => shell::Operator::Person,
            (false, Output::Text) | (_, Output::Json) => shell::Operator::Script,
        }
    }
}
