//! Runs the sessions of `cloudhsm_mgmt_util`, `key_mgmt_util` or `cloudhsm-cli`.
//!
//! A program begins with a session of its own tool. A *directive*, which is a line of input that begins with `#!`, can
//! end that session and start another. In a script with text output, the new session may even be of another tool, as
//! after `#! tool key_mgmt_util`. The [`Testbed`] has the clusters that the sessions connect to, whether those are test
//! clusters or configured ones.
//!
//! The variants `Console`, `Keys` and `Cli` stand for the three tools, in the order above. The trait [`Console`], in
//! contrast, is the input and output of any tool.

use std::env;
use std::io::{self, IsTerminal};
use std::path::Path;
use std::time::Duration;

use client::cluster::authenticated_users;
use client::interrupt::Interrupt;
use hsmd::faults::CLUSTER_VARIABLE;
use tokio::runtime::Builder;

use super::cloudhsm_mgmt_util::startup_failure;
use super::error::ProgramError;
use crate::cmu::AfterFailedSelection;
use crate::command::CompletionData;
use crate::command_log::CommandLog;
use crate::common::ACTIVATED_BY_SETUP;
use crate::console::{self, CarryOver, Console, ScriptDirectory, Verbosity};
use crate::shell::{Tool, code};
use crate::testbed::{Driver, Ending, PinUse, Piped, SessionArguments, SessionOptions, Testbed, ToolSession};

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
}

/// The exit code of `key_mgmt_util` if its session does not start.
pub(super) const NOT_STARTED: u8 = 255;

/// How long Tab completion waits for the servers.
const COMPLETION_TIMEOUT: Duration = Duration::from_secs(1);

impl Program<'_> {
    /// Runs all sessions, stops the testbed, and returns the exit code.
    ///
    /// `on_started` is called with each session that has started. It may run a single command, as for
    /// `key_mgmt_util singlecmd`, and then returns that command's exit code. If it returns `None`, the session reads
    /// its commands from the console.
    pub(super) fn run(
        self,
        mut testbed: Testbed,
        mut on_started: impl FnMut(&mut ToolSession<'_>) -> Option<u8>,
    ) -> Result<u8, ProgramError> {
        let Self {
            tool: own_tool,
            mut console,
            interrupt,
            driver,
            verbosity,
            arguments,
            config,
            script_directory,
            carry_over,
            completion,
        } = self;

        testbed.environment.arguments = arguments;
        testbed.environment.interrupt = interrupt.clone();
        testbed.environment.directory = script_directory;

        // `Piped` runs the directives in the input, which need not be a pipe. It calls the closure for each session.
        // `site` is the cluster that a directive has chosen for that session, if any: the original or its clone.
        let piped = Piped::attach(console.as_mut(), own_tool, testbed, driver);
        let code = piped.run_sessions(
            console.as_mut(),
            SessionOptions::default(),
            |console, testbed, (tool, site), options| {
                let mut session = testbed.open((tool, site), console, options)?;
                prepare(&mut session, testbed, driver, verbosity, config, &completion)?;
                carry_over.begin_session(testbed.arguments().unattended_options());
                if let ToolSession::Console(session) = &mut session {
                    session.carry_over = carry_over.clone();
                }

                if !testbed.start_up(&mut session, options, PinUse::Ignored) {
                    return Ok(Ending::Last(report_failed_start(&session, own_tool, config)));
                }
                Ok(match on_started(&mut session) {
                    Some(code) => Ending::Last(code),
                    None => piped.run_commands(session.shell(), tool, options),
                })
            },
        );

        // If other programs use this program's test cluster, `stop` waits for them, until an interrupt.
        piped.stop(|| interrupt.is_raised());
        if let Some(signal) = console.ended_by() {
            console::exit_by_signal(signal);
        }
        code
    }
}

/// Gives a session what only a program has: the command log, completion, quiet or JSON output, the policy for a
/// failed `server` command, and whether `hsmd exec` has activated its cluster.
fn prepare(
    session: &mut ToolSession<'_>,
    testbed: &Testbed,
    driver: Driver,
    verbosity: Verbosity,
    config: Option<&Path>,
    completion: &CompletionData,
) -> Result<(), ProgramError> {
    let log = |tool: Tool| CommandLog::open(tool.name(), config);
    match session {
        ToolSession::Console(session) => {
            session.log = log(Tool::Console)?;
            session.verbosity = verbosity;
            session.is_activated_by_exec = is_activated_by_exec(testbed);
            session.selection.policy = after_failed_selection(session.console, testbed);

            // Tab completion fetches the users over connections of its own, so it needs each server's `Dial`: its
            // address and certificates.
            let dials: Vec<_> =
                session.cluster.servers().iter().map(|server| (*server.dial()).clone()).collect();
            completion.fetch_users_with(move || {
                let Ok(runtime) = Builder::new_current_thread().enable_all().build() else {
                    return Vec::new();
                };
                console::without_log(|| runtime.block_on(authenticated_users(&dials, COMPLETION_TIMEOUT)))
            });
            session.complete_for(completion.clone());

            // A command's JSON line includes the servers' replies.
            if driver == Driver::JsonScript {
                session.tally.keep_replies();
            }
        }
        ToolSession::Keys(session) => {
            session.log = log(Tool::Keys)?;
            session.verbosity = verbosity;
        }
        ToolSession::Cli(session) => session.is_activated_by_exec = is_activated_by_exec(testbed),
    }
    Ok(())
}

/// Returns whether the HSMs are the test cluster of `hsmd exec`, and its set-up has activated them.
fn is_activated_by_exec(testbed: &Testbed) -> bool {
    let Some(directory) = env::var_os(CLUSTER_VARIABLE) else { return false };
    testbed.is_temporary() && Path::new(&directory).join(ACTIVATED_BY_SETUP).exists()
}

/// Decides what happens to a change after a failed `server` command.
///
/// Only piped input goes on after a failure unnoticed and by default. A person sees the failure, and the author of a
/// script who passes `--on-error` has chosen what follows it.
fn after_failed_selection(console: &dyn Console, testbed: &Testbed) -> AfterFailedSelection {
    let is_piped = console.reads_standard_input() && !io::stdin().is_terminal();
    if !is_piped || testbed.arguments().on_error.is_some() {
        return AfterFailedSelection::Change;
    }
    if testbed.is_lasting() { AfterFailedSelection::Refuse } else { AfterFailedSelection::Warn }
}

/// Returns the exit code for a session that has not started. For `cloudhsm_mgmt_util`, this also explains the failure.
/// `key_mgmt_util` has printed its reason already.
///
/// Only the program `key_mgmt_util` exits with [`NOT_STARTED`], not another program whose script has switched to that
/// tool.
fn report_failed_start(session: &ToolSession<'_>, own_tool: Tool, config: Option<&Path>) -> u8 {
    match session {
        ToolSession::Console(session) => {
            console::warn(Tool::Console.name(), &startup_failure::explain(&session.cluster, config));
        }
        ToolSession::Keys(_) if own_tool == Tool::Keys => return NOT_STARTED,
        ToolSession::Keys(_) | ToolSession::Cli(_) => {}
    }
    code::UNREACHED
}
