//! Runs the sessions of `cloudhsm_mgmt_util`, `key_mgmt_util` or `cloudhsm-cli`.
//!
//! A program begins with a session of its own tool. A *directive*, which is a line of input that begins with `#!`, can
//! end that session and start another. In a script with text output, the new session may even be of another tool, as
//! after `#! tool key_mgmt_util`. The [`Runner`] has the clusters that the sessions connect to, whether those are test
//! clusters or configured ones.

use std::mem;
use std::path::Path;
use std::rc::Rc;

use client::interrupt::Interrupt;

use super::handover::Handover;
use super::session_setup::SessionSetup;
use super::{
    Driver, Ending, Guard, Piped, Runner, RunnerError, ScriptEnd, SessionArguments, ToolSession, code,
};
use crate::tools::Tool;
use crate::tools::cmu::descriptor_in;
use crate::tools::grammar::CompletionData;
use crate::ui::{
    self, CarryOver, Console, Event, Input, InputKind, MissingPassword, Progress, ScriptDirectory,
    StandardInput, Verbosity,
};

/// A tool that has read its command line and opened its console.
pub(crate) struct Program<'a> {
    pub(crate) tool: Tool,
    pub(crate) console: Box<dyn Console>,
    /// The flag that the console raises on Ctrl-C or another signal, to interrupt the running command.
    pub(crate) interrupt: Interrupt,
    /// Whether a person or a script gives the commands.
    pub(crate) driver: Driver,
    pub(crate) verbosity: Verbosity,
    /// The options of the command line that apply to every session, such as `--yes`.
    pub(crate) arguments: SessionArguments,
    /// The configuration file of `cloudhsm_mgmt_util` or `key_mgmt_util`, for the command log and for advice.
    pub(crate) config: Option<&'a Path>,
    /// The directory of the file of commands. It is empty if the commands come from elsewhere.
    pub(crate) script_directory: ScriptDirectory,
    /// What a file of `-f` leaves in effect for the next source.
    pub(crate) carry_over: CarryOver,
    /// The data with which Tab completes the commands of `cloudhsm_mgmt_util`.
    pub(crate) completion: CompletionData,
    /// Set if a person continues the script's last session, as `--prompt` asks.
    pub(crate) handover: Option<Handover>,
    /// The exit code, if the script must not run because a check has found errors in it.
    pub(crate) refusal: Option<u8>,
}

impl Program<'_> {
    /// Runs all sessions, stops the HSMs, and returns the exit code. An error is reported here, and gives the code
    /// for wrong usage.
    ///
    /// `on_started` is called with each session that has started. It may run a single command, as for
    /// `key_mgmt_util singlecmd`, and then returns that command's exit code. If it returns `None`, the session reads
    /// its commands from the console.
    pub(crate) fn run(
        self,
        mut runner: Runner,
        mut on_started: impl FnMut(&mut ToolSession<'_>) -> Option<u8>,
    ) -> u8 {
        let Self { tool: own_tool, mut console, driver, verbosity, config, carry_over, completion, .. } =
            self;
        let setup = SessionSetup { own_tool, driver, verbosity, config, carry_over, completion };
        runner.environment.arguments = self.arguments;
        runner.environment.interrupt = self.interrupt.clone();
        runner.environment.directory = self.script_directory;
        runner.guard = Guard::new(runner.policy());
        let mut end_report = EndReport::new(own_tool, console.as_ref());

        // `Piped` runs the directives in the input, which need not be a pipe. It calls the closure for each session.
        let piped = Piped::new(own_tool, Rc::new(runner), driver);
        let result = if let (Some(code), None) = (self.refusal, &self.handover) {
            Ok(code)
        } else {
            piped.run_sessions(&mut piped.attach(console.as_mut()), |console, runner, target, options| {
                let (tool, _) = target;
                setup.start(runner, target, console, options, |mut session| {
                    if let Some(code) = on_started(&mut session) {
                        return Ok(Ending::Last(code));
                    }
                    let Some(handover) = &self.handover else {
                        return Ok(piped.run_commands(session.shell(), tool));
                    };

                    let refused = self.refusal.map(|code| ScriptEnd::Open(Ok(code)));
                    let result = match refused.unwrap_or_else(|| piped.run_script(session.shell(), tool)) {
                        ScriptEnd::Closed(ending) => return Ok(ending),
                        ScriptEnd::Open(result) => result.map_err(RunnerError::from),
                    };
                    end_report.print(&result);
                    handover.run(session, target, piped.runner(), config, |next| {
                        on_started(next);
                    });
                    result.map(Ending::Last)
                })
            })
        };

        if let Some(progress) = console.progress().filter(|_| console.status().signal.is_none()) {
            progress.finish();
        }
        // If other programs use this program's test cluster, `stop` waits for them, until an interrupt.
        if let Some(piped) = Rc::into_inner(piped) {
            piped.stop(|| self.interrupt.is_raised());
        }
        if let Some(signal) = console.status().signal {
            ui::exit_by_signal(signal);
        }
        end_report.print(&result);
        if own_tool == Tool::Cmu && !matches!(result, Ok(0)) {
            skip_unused_passwords(console.as_mut());
        }
        result.unwrap_or(code::WRONG)
    }
}

/// Consumes a line of its descriptor for each `-fd` that a failure has left unrun. In a shell loop, the next run would
/// otherwise give that password to another user.
pub(crate) fn skip_unused_passwords(console: &mut dyn Console) {
    // If no session has started, the script does not know `quit` yet.
    console.notify(Event::SessionBegins(&Tool::Cmu.session_rules(MissingPassword::Fails)));
    while let Input::Given(line) = console.ask("", InputKind::Unrun) {
        let is_usable = |number: &u32| *number != 0 || console.status().standard_input == StandardInput::Free;
        if let Some(number) = descriptor_in(&line).filter(is_usable) {
            // If there is no such line, the next run finds that out.
            let _ = files::read_descriptor_line(number);
        }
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
            ui::before_exit_by_signal(move || {
                if let Some(summary) = progress.take_signal_summary() {
                    ui::report(&summary);
                }
            });
        }
        Self { program: own_tool.name(), progress, is_printed: false }
    }

    fn print(&mut self, result: &Result<u8, RunnerError>) {
        if mem::replace(&mut self.is_printed, true) {
            return;
        }
        if let Err(error) = result {
            ui::report(&format!("{}: {error}", self.program));
        }
        if let Some(summary) = self.progress.as_ref().and_then(Progress::take_summary) {
            ui::report(&summary);
        }
    }
}
