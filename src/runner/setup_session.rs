//! The session in which the lines of a set-up run. A set-up is a list of commands that prepare a test cluster.
//!
//! The session has a thread of its own. A `#! setup` directive may arrive while another session's command waits for the
//! servers inside a Tokio runtime, and a second runtime cannot be run on that thread.

use std::collections::VecDeque;
use std::io::{self, Read};
use std::mem;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread::{self, JoinHandle};

use super::session::Sites;
use super::{Environment, Guard, OnError, PinUse, Runner, RunnerError, SessionOptions, SessionStatus};
use crate::runner;
use crate::tools::cmu::Caution;
use crate::tools::outcome::{CommandError, CommandResult, Effect};
use crate::tools::{Session, Tool, redact_for_any_tool};
use crate::ui::{self, EchoedBy, Script};
use files::Protection;

/// A session that runs the lines that it is sent, until one fails.
pub(super) struct SetupSession {
    pub(super) tool: Tool,
    /// The lines that log in, until they are sent with the first command.
    login: String,

    /// Sends lines to the session. Dropping this ends the session's input.
    lines: Sender<String>,
    /// Receives a message each time that the session has run all lines so far, and waits for more.
    idle: Receiver<()>,
    thread: JoinHandle<Ended>,
}

/// What the session's thread returns.
struct Ended {
    /// `Ok(None)` if the tool has failed at startup.
    status: Result<Option<SessionStatus>, RunnerError>,
    /// The output of the session.
    printed: Vec<u8>,
    /// The messages that were meant for standard error.
    reports: String,
    effects: Vec<Effect>,
    /// The error of the last command.
    error: Option<CommandError>,
}

/// The session's input. Each time that the session has run all lines so far, this sends a message to `idle`.
struct Input {
    unread: VecDeque<u8>,
    lines: Receiver<String>,
    idle: Sender<()>,
}

impl SetupSession {
    /// Starts a session of `tool` on the original cluster. `login` has the lines to run before the first command.
    pub(super) fn start(runner: &Runner, tool: Tool, login: String) -> Self {
        let sites = Sites {
            original: runner.clusters.dials.clone(),
            clone: None,
            environment: Environment::default(),
            guard: Guard::default(),
        };
        // A `Protection` is the policy for the files that a thread writes. The new thread gets the policy that would
        // hold on this thread under the runner's protection.
        let protection = runner.clusters.protection.apply(Protection::current);
        let origins = runner.origins.clone();

        let (lines, line_receiver) = channel::<String>();
        let (idle_sender, idle) = channel();
        let thread = thread::spawn(move || {
            // The first lines are received here, because `Input` would report the session as idle before it has run
            // any.
            let unread = line_receiver.recv().unwrap_or_default().into_bytes().into();
            let input = Input { unread, lines: line_receiver, idle: idle_sender };

            let tracer = origins.tracer();
            let mut effects = Vec::new();
            let mut error = None;
            let mut printed = Vec::new();
            let observe = |result: CommandResult| {
                tracer.trace(&result);
                effects.extend(result.effects);
                error = result.error;
            };

            let work = || run(sites, tool, input, &mut printed, observe);
            let (status, reports) = ui::capture_reports(|| protection.apply(work));
            Ended { status, printed, reports, effects, error }
        });

        Self { tool, login, lines, idle, thread }
    }

    pub(super) fn send(&mut self, line: &str) {
        // If the session has ended, `finish` says why.
        let _ = self.lines.send(format!("{}{line}\n", mem::take(&mut self.login)));
    }

    /// Waits until the last line has run. Returns `false` if the session has ended.
    pub(super) fn awaits_more(&self) -> bool {
        self.idle.recv().is_ok()
    }

    /// Ends the session, and passes on the effects of its commands. Fails if the last line has failed.
    pub(super) fn finish(self, on_effect: impl FnMut(Effect)) -> Result<(), RunnerError> {
        drop(self.lines);
        let ended = self.thread.join().map_err(|_| io::Error::other("the set-up crashed"))?;
        ended.reports.lines().for_each(ui::report);
        ended.effects.into_iter().for_each(on_effect);
        if ended.status? == Some(SessionStatus::AllDone) {
            return Ok(());
        }
        // A tool that fails at startup has run no command, and has only printed why.
        let printed = String::from_utf8_lossy(&ended.printed);
        let reason = ended
            .error
            .map_or_else(|| printed.trim().to_owned(), |error| redact_for_any_tool(&error.message));
        // The message of `SetupFailed` already says that the command failed, so that prefix of `cloudhsm-cli` is
        // removed.
        Err(RunnerError::SetupFailed(reason.trim_start_matches("the command failed: ").to_owned()))
    }
}

/// Runs the commands of the input, and passes each one's result to `on_result`.
fn run(
    sites: Sites,
    tool: Tool,
    input: Input,
    printed: &mut Vec<u8>,
    on_result: impl FnMut(CommandResult),
) -> Result<Option<SessionStatus>, RunnerError> {
    let mut console = Script::new(input, printed, tool.redact(), EchoedBy::Console);
    let options = SessionOptions { caution: Caution::Taken, ..SessionOptions::default() };
    let work =
        |shell: Option<&mut dyn Session>| shell.map(|shell| runner::run(shell, OnError::Stop, on_result));
    sites.session((tool, None), &mut console, options, PinUse::Ignored, work)
}

impl Read for Input {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.unread.is_empty() && self.idle.send(()).is_ok() {
            self.unread.extend(self.lines.recv().unwrap_or_default().bytes());
        }
        self.unread.read(buffer)
    }
}
