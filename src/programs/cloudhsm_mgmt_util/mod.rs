//! The program `cloudhsm_mgmt_util`, which is also called the management console.
//!
//! The program runs a session of the commands in `crate::tools::cmu`. Its subcommands, such as `check` and `sign`, run
//! instead of a session. In this file, a plain "console" is the session's input and output.

mod arguments;
mod batch;
mod check;
mod commands;
mod config;
mod dev;
mod hsms;
mod record;
mod script_options;
mod secrets;
mod sign;
mod syntax_check;
mod translate;

use std::process::ExitCode;

use arguments::{Arguments, Subcommands};
use clap::CommandFactory;
use client::interrupt::Interrupt;
use config::ConfigFiles;

use super::config_argument;
use super::error::{ProgramError, exit};
use super::generate::{ManualSection, print_artifact};
use super::options::end_rehearsal;
use crate::runner::handover::Handover;
use crate::runner::sessions::{Program, skip_unused_passwords};
use crate::runner::{ToolSession, code};
use crate::tools::Tool;
use crate::tools::cmu::COMMANDS;
use crate::tools::grammar::CompletionData;
use crate::ui::{self, Output, Verbosity};

/// The name in error messages.
const PROGRAM: &str = "cloudhsm_mgmt_util";

/// Runs the program.
pub fn main() -> ExitCode {
    files::accept_only_inherited_descriptors();
    let mut arguments = arguments::parse();
    ui::start_log();

    // `result` is either the exit code or an error. After an error, the program exits with `error_code`.
    let (result, error_code) = match (arguments.subcommand.take(), arguments.generate) {
        (Some(Subcommands::Sign(sign)), _) => (sign.run().map(|()| 0), code::FAILED),
        (Some(Subcommands::Check(check)), _) => (check.run(), code::WRONG),
        (Some(Subcommands::Record(record)), _) => (record.run(), code::WRONG),
        (Some(Subcommands::Commands(commands)), _) => (commands.run().map(|()| 0), code::WRONG),
        (Some(Subcommands::Translate(translate)), _) => (translate.run(), code::WRONG),
        (None, Some(artifact)) => {
            let printed = print_artifact(command(), artifact, ManualSection::Commands, &COMMANDS.at_prompt());
            (printed.map(|()| 0).map_err(ProgramError::System), code::FAILED)
        }
        (None, None) if arguments.syntax_check => (Ok(syntax_check::run(&arguments)), code::WRONG),
        (None, None) => (run(&arguments).inspect_err(|_| skip_passwords(&arguments)), code::WRONG),
    };
    exit(PROGRAM, result, error_code)
}

/// Runs a session on the configured HSMs or on a test cluster, and returns the exit code.
fn run(arguments: &Arguments) -> Result<u8, ProgramError> {
    let interrupt = Interrupt::default();
    let completion = CompletionData::default();
    let language = Tool::Cmu.language(&completion);
    let handover = arguments.prompt.then(|| Handover::new(arguments.terminal)).transpose()?;
    let script = arguments.script(&language)?;
    let script_directory = script.directory();
    let carry_over = script.carry_over();
    let history = arguments.terminal.history(PROGRAM);
    let verbosity = arguments.verbosity();

    // Input that is typed before the console is open gets echoed twice: first by the terminal, and then by the console.
    // So open the console before connecting, which takes time.
    let console = match (arguments.output, verbosity) {
        // Standard input may be a terminal, which needs another console than a script does.
        (Output::Text, Verbosity::Normal) if !arguments.has_script() => {
            ui::open(language, &interrupt, history.as_deref(), arguments.terminal.terminal)
        }
        (output, verbosity) => ui::open_script(script, output, verbosity, &interrupt),
    }?;

    // With `--all-members`, loading also asks the servers for the HSMs that the files do not list.
    let discovery_limits = arguments.all_members.then(|| arguments.session.limits());
    let mut configs = arguments.config.clone();
    let mut rehearsal = arguments.rehearsal.start(&mut configs, config_argument::for_console)?;
    arguments.dev.check_preparation()?;
    let files = ConfigFiles::load_for_session(&configs, discovery_limits)?;
    let runner = match &files {
        Some(files) => files.runner(),
        // Without a configuration file, `--dev` or `--dev-dir` has asked for a test cluster.
        None => dev::start(arguments)?,
    };
    if let Some(rehearsal) = &mut rehearsal {
        rehearsal.begin_with(&runner.clusters.dials, arguments.dev.faults())?;
    }

    let session_arguments = arguments.session_arguments();
    let program = Program {
        tool: Tool::Cmu,
        console,
        interrupt,
        driver: arguments.driver(),
        verbosity,
        arguments: session_arguments,
        config: files.as_ref().and_then(ConfigFiles::only_path),
        script_directory,
        carry_over,
        completion,
        handover,
        refusal: syntax_check::before_run::refusal(&arguments.script, session_arguments, &runner),
    };

    let code = program.run(runner, |session| {
        if let (ToolSession::Cmu(session), Some(files)) = (session, &files) {
            files.warn(session);
            session.hint_at_limited_mode();
        }
        // There is no exit code yet: the session goes on to read its commands.
        None
    });
    end_rehearsal(rehearsal.as_ref(), arguments.output, code);
    Ok(code)
}

/// Consumes the passwords of a script that could not start.
fn skip_passwords(arguments: &Arguments) {
    let language = Tool::Cmu.language(&CompletionData::default());
    skip_unused_passwords(&mut ui::script_of(arguments.script.open_leniently(), &language));
}

/// Returns the definition of the command line, from which its documentation is generated.
#[must_use]
pub fn command() -> clap::Command {
    Arguments::command()
}

/// Prints a subcommand's output.
fn print(text: &str) {
    // If the write fails, `ui::exit` reports that when the program ends.
    let _ = ui::write_stdout(text.as_bytes());
}
