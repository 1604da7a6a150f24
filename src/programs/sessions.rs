//! Runs the sessions of `cloudhsm_mgmt_util`, `key_mgmt_util` or `cloudhsm-cli`.
//!
//! A program begins with a session of its own tool. A *directive*, which is a line of input that begins with `#!`, can
//! end that session and start another. In a script with text output, the new session may even be of another tool, as
//! after `#! tool key_mgmt_util`. The [`Testbed`] has the clusters that the sessions connect to, whether those are test
//! clusters or configured ones.
//!
//! The variants `Console`, `Keys` and `Cli` stand for the three tools, in the order above. The trait [`Console`], in
//! contrast, is the input and output of any tool.

use std::mem;
use std::path::Path;

use client::interrupt::Interrupt;

use super::error::ProgramError;
use super::handover::Handover;
use super::session_setup::SessionSetup;
use crate::command::CompletionData;
use crate::console::{self, CarryOver, Console, Progress, ScriptDirectory, Verbosity};
use crate::shell::{Tool, code};
use crate::testbed::{
    Driver, Ending, Piped, ScriptEnd, SessionArguments, SessionOptions, Testbed, ToolSession,
};

/// A tool that has read its command line and opened its console.
pub(super) struct Program<'a> {
    pub(super) tool: Tool,
    pub(super) console: Box<dyn Console>,
    /// The flag that the console raises on Ctrl-C or another signal, to interrupt the running command.
    pub(super) interrupt: Interrupt,
    /// Whether a person or a script gives the commands.
    pub(super) driver: Driver,
    pub(super) verbosity: Verbosity,
    /// The options of the command line that apply to every session, such as `--yes`.
    pub(super) arguments: SessionArguments,
    /// The configuration file of `cloudhsm_mgmt_util` or `key_mgmt_util`, for the command log and for advice.
    pub(super) config: Option<&'a Path>,
    /// The directory of the file of commands. It is empty if the commands come from elsewhere.
    pub(super) script_directory: ScriptDirectory,
    /// What a file of `-f` leaves in effect for the next source.
    pub(super) carry_over: CarryOver,
    /// The data with which Tab completes the commands of `cloudhsm_mgmt_util`.
    pub(super) completion: CompletionData,
    /// Set if a person continues the script's last session, as `--prompt` asks.
    pub(super) handover: Option<Handover>,
}

impl Program<'_> {
    /// Runs all sessions, stops the testbed, and returns the exit code. An error is reported here, and gives the code
    /// for wrong usage.
    ///
    /// `on_started` is called with each session that has started. It may run a single command, as for
    /// `key_mgmt_util singlecmd`, and then returns that command's exit code. If it returns `None`, the session reads
    /// its commands from the console.
    pub(super) fn run(
        self,
        mut testbed: Testbed,
        mut on_started: impl FnMut(&mut ToolSession<'_>) -> Option<u8>,
    ) -> u8 {
        let Self { tool: own_tool, mut console, driver, verbosity, config, carry_over, completion, .. } =
            self;
        let setup = SessionSetup { own_tool, driver, verbosity, config, carry_over, completion };
        testbed.environment.arguments = self.arguments;
        testbed.environment.interrupt = self.interrupt.clone();
        testbed.environment.directory = self.script_directory;
        let mut end_report = EndReport::new(own_tool, console.as_ref());

        // `Piped` runs the directives in the input, which need not be a pipe. It calls the closure for each session.
        let piped = Piped::attach(console.as_mut(), own_tool, testbed, driver);
        let defaults = SessionOptions::default();
        let result = piped.run_sessions(console.as_mut(), defaults, |console, testbed, target, options| {
            let (tool, _) = target;
            setup.start(testbed, target, console, options, |mut session| {
                if let Some(code) = on_started(&mut session) {
                    return Ok(Ending::Last(code));
                }
                let Some(handover) = &self.handover else {
                    return Ok(piped.run_commands(session.shell(), tool, options));
                };

                let result = match piped.run_script(session.shell(), tool, options) {
                    ScriptEnd::Closed(ending) => return Ok(ending),
                    ScriptEnd::Open(result) => result.map_err(ProgramError::from),
                };
                end_report.print(&result);
                handover.run(session, target, piped.testbed(), config, |next| {
                    on_started(next);
                });
                result.map(Ending::Last)
            })
        });

        if let Some(progress) = console.progress().filter(|_| console.ended_by().is_none()) {
            progress.finish();
        }
        // If other programs use this program's test cluster, `stop` waits for them, until an interrupt.
        piped.stop(|| self.interrupt.is_raised());
        if let Some(signal) = console.ended_by() {
            console::exit_by_signal(signal);
        }
        end_report.print(&result);
        result.unwrap_or(code::WRONG)
    }
}

/// Says on standard error how the scripts have ended. That is said once: above the prompt if one follows, and otherwise
/// when the program ends.
struct EndReport {
    program: &'static str,
    /// `None` if the program prints no summary of a failed script.
    progress: Option<Progress>,
    is_printed: bool,
}

impl EndReport {
    /// Also arranges for the summary that is printed if a signal ends the program.
    fn new(own_tool: Tool, console: &dyn Console) -> Self {
        let progress = console.progress().filter(|_| own_tool != Tool::Cli).cloned();
        if let Some(progress) = progress.clone() {
            console::before_exit_by_signal(move || {
                if let Some(summary) = progress.take_signal_summary() {
                    console::report(&summary);
                }
            });
        }
        Self { program: own_tool.name(), progress, is_printed: false }
    }

    fn print(&mut self, result: &Result<u8, ProgramError>) {
        if mem::replace(&mut self.is_printed, true) {
            return;
        }
        if let Err(error) = result {
            console::report(&format!("{}: {error}", self.program));
        }
        if let Some(summary) = self.progress.as_ref().and_then(Progress::take_summary) {
            console::report(&summary);
        }
    }
}
