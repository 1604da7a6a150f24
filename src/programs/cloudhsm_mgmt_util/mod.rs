//! The management console.

mod arguments;
mod check;
mod commands;
mod config;
mod dev;
mod hsms;
mod junit;
mod record;
mod script;
mod sign;
mod startup_failure;
mod stray;
mod text_file;
mod translate;

use std::fmt::Display;
use std::io::{Write, stdout};
use std::mem;
use std::process::ExitCode;
use std::rc::Rc;
use std::time::Duration;

use arguments::{Arguments, Subcommands};
use clap::CommandFactory;
use client::cluster::{Cluster, Dial, authenticated_users};
use client::interrupt::Interrupt;
use files::config::Config;
use tokio::runtime::{Builder, Runtime};

use crate::cmu::{COMMANDS, Session, is_answer};
use crate::command::CompletionData;
use crate::command_log::CommandLog;
use crate::console::{self, Language, Output};
use crate::generate::{Artifact, ManualSection, generate};
use crate::shell::{self, Tool, code};
use crate::testbed::{Piped, Testbed};

/// The name in error messages.
const PROGRAM: &str = "cloudhsm_mgmt_util";

/// Runs the program.
pub fn main() -> ExitCode {
    let mut arguments = stray::parse();
    console::start_log();
    let ran = match (arguments.subcommand.take(), arguments.generate) {
        (Some(Subcommands::Sign(sign)), _) => sign.run().map(|()| 0).map_err(|error| (code::FAILED, error)),
        (Some(Subcommands::Check(check)), _) => check.run().map_err(|error| (code::WRONG, error)),
        (Some(Subcommands::Record(record)), _) => record.run().map_err(|error| (code::WRONG, error)),
        (Some(Subcommands::Commands(commands)), _) => {
            commands.run().map(|()| 0).map_err(|error| (code::WRONG, error))
        }
        (Some(Subcommands::Translate(translate)), _) => translate.run().map_err(|error| (code::WRONG, error)),
        (None, Some(artifact)) => print_artifact(artifact).map(|()| 0).map_err(|error| (code::FAILED, error)),
        (None, None) => run(&arguments).map_err(|error| (code::WRONG, error)),
    };
    console::exit(PROGRAM, ran)
}

fn run(arguments: &Arguments) -> Result<u8, String> {
    let interrupt = Interrupt::default();
    let lines = arguments.lines()?;
    let known = CompletionData::default();
    let language = language(&known);
    let history = arguments.history();
    // Open the console before connecting, which takes time: input typed before this point is echoed twice.
    let console = console::open_for(lines, arguments.output, language, &interrupt, history.as_deref());
    let mut console = console.map_err(text)?;
    if let Some(mode) = arguments.terminal {
        console.set_mode(mode);
    }
    let runtime = Rc::new(Builder::new_current_thread().enable_all().build().map_err(text)?);
    let mut log = CommandLog::open(PROGRAM, arguments.config.as_deref()).map_err(text)?;
    let (config, testbed) = match &arguments.config {
        Some(path) => {
            let config = config::load(path, arguments, &runtime)?;
            let dials = config.servers().map(Dial::new).collect::<Result<_, _>>().map_err(text)?;
            (config, Testbed::configured(path, dials))
        }
        None => dev::start(arguments)?,
    };
    let piped = Piped::attach(console.as_mut(), Tool::Console, testbed, arguments.driver());
    let code = piped.run(console.as_mut(), arguments.options(), |console, testbed, site| {
        let dials = testbed.dials(Tool::Console, site).map_err(text)?;
        ask_for_users(&known, dials.clone(), Rc::clone(&runtime));
        let cluster = Cluster::new(dials, arguments.limits(), interrupt.clone());
        let mut session = Session::new(console, cluster, interrupt.clone(), Rc::clone(&runtime));
        prepare(&mut session, arguments);
        session.complete_for(known.clone());
        session.log = mem::take(&mut log);
        let code = run_session(&mut session, arguments, &config);
        log = mem::take(&mut session.log);
        Ok(code)
    });
    piped.stop(|| interrupt.is_raised());
    if let Some(signal) = console.ended_by() {
        console::exit_by_signal(signal);
    }
    code
}

/// Connects, runs the commands, and returns the exit code.
fn run_session(session: &mut Session<'_>, arguments: &Arguments, config: &Config) -> u8 {
    let options = arguments.options();
    if !shell::start_up(session, config.sets_e2e(), options.unreachable) {
        for line in startup_failure::explain(&session.cluster, arguments.config.as_deref()) {
            console::report(&format!("{PROGRAM}: {line}"));
        }
        return code::UNREACHED;
    }
    if let Some(path) = &arguments.config {
        config::warn(session, config, path);
        session.hint_at_limited_mode();
    }
    shell::run(session, options.on_error).report(PROGRAM, arguments.operator())
}

/// Returns this tool's redaction, completion and hints for the console.
fn language(known: &CompletionData) -> Language {
    let known = known.clone();
    Language {
        redact: |line| COMMANDS.redact(line),
        is_answer,
        recall: |line| COMMANDS.recall(line),
        is_kept: |line| COMMANDS.is_public(line),
        complete: Rc::new(move |line| COMMANDS.complete(line, &known)),
        hint: |line| COMMANDS.hint(line),
    }
}

/// How long Tab completion waits for the servers.
const COMPLETION_TIMEOUT: Duration = Duration::from_secs(1);

fn ask_for_users(known: &CompletionData, dials: Vec<Dial>, runtime: Rc<Runtime>) {
    known.fetch_users_with(move || runtime.block_on(authenticated_users(&dials, COMPLETION_TIMEOUT)));
}

fn prepare(session: &mut Session<'_>, arguments: &Arguments) {
    let options = arguments.options();
    session.caution = options.caution;
    session.on_refusal = options.on_refusal;
    match arguments.output {
        Output::Text => {}
        Output::Json => session.tally.keep_replies(),
    }
}

/// Returns the definition of the command line, from which its documentation is generated.
#[must_use]
pub fn command() -> clap::Command {
    Arguments::command()
}

fn print_artifact(artifact: Artifact) -> Result<(), String> {
    let content =
        generate(command(), artifact, ManualSection::Commands, &COMMANDS.at_prompt()).map_err(text)?;
    console::write_stdout(&content).map_err(text)
}

/// Prints a subcommand's output.
fn print(text: &str) {
    // The work is done, so a closed pipe is not an error.
    let _ = write!(stdout(), "{text}");
}

fn text(error: impl Display) -> String {
    error.to_string()
}
