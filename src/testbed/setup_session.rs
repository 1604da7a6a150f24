//! A session of a set-up. It has a thread of its own, because a directive may arrive while a command waits for the
//! servers, inside another runtime.

use std::collections::VecDeque;
use std::io::{self, Read};
use std::mem;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread::{self, JoinHandle};

use super::session::Sites;
use super::{Environment, PinUse, SessionOptions, Testbed, TestbedError};
use crate::cmu::Caution;
use crate::console::{self, EchoedBy, Script};
use crate::outcome::{CommandError, CommandResult, Effect};
use crate::shell::{self, Event, OnError, SessionStatus, Shell, Tool, redact_for_any_tool};
use files::Protection;

/// A session that runs the lines that it is sent, until one fails.
pub(super) struct SetupSession {
    /// The lines that log in, until they are sent with the first command.
    login: String,

    lines: Sender<String>,
    waits: Receiver<()>,
    thread: JoinHandle<Ended>,
}

struct Ended {
    status: Result<Option<SessionStatus>, TestbedError>,
    printed: Vec<u8>,
    reports: String,
    effects: Vec<Effect>,
    error: Option<CommandError>,
}

/// The session's input, which reports each time that the session has run all lines so far.
struct Input {
    unread: VecDeque<u8>,
    lines: Receiver<String>,
    waits: Sender<()>,
}

impl SetupSession {
    pub(super) fn start(testbed: &Testbed, tool: Tool, login: String) -> Self {
        let sites =
            Sites { original: testbed.dials.clone(), clone: None, environment: Environment::default() };
        // Combine the testbed's protection with this thread's, for the session's own thread.
        let protection = testbed.protection.apply(Protection::current);
        let origins = testbed.origins.clone();

        let (lines, received) = channel::<String>();
        let (waiting, waits) = channel();
        let thread = thread::spawn(move || {
            let unread = received.recv().unwrap_or_default().into_bytes().into();
            let input = Input { unread, lines: received, waits: waiting };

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
            let (status, reports) = console::capture_reports(|| protection.apply(work));
            Ended { status, printed, reports, effects, error }
        });

        Self { login, lines, waits, thread }
    }

    pub(super) fn send(&mut self, line: &str) {
        // If the session has ended, `finish` says why.
        let _ = self.lines.send(format!("{}{line}\n", mem::take(&mut self.login)));
    }

    /// Waits until the last line has run. Returns `false` if the session has ended.
    pub(super) fn awaits_more(&self) -> bool {
        self.waits.recv().is_ok()
    }

    /// Ends the session, and passes on the effects of its commands. Fails if the last line has failed.
    pub(super) fn finish(self, on_effect: impl FnMut(Effect)) -> Result<(), TestbedError> {
        drop(self.lines);
        let ended = self.thread.join().map_err(|_| io::Error::other("the set-up crashed"))?;
        ended.reports.lines().for_each(console::report);
        ended.effects.into_iter().for_each(on_effect);
        if ended.status? == Some(SessionStatus::AllDone) {
            return Ok(());
        }
        // A tool that fails at startup has run no command, and has only printed why.
        let printed = String::from_utf8_lossy(&ended.printed);
        let reason = ended
            .error
            .map_or_else(|| printed.trim().to_owned(), |error| redact_for_any_tool(&error.message));
        // `cloudhsm-cli` begins its errors with these words, and `SetupFailed` says so itself.
        Err(TestbedError::SetupFailed(reason.trim_start_matches("the command failed: ").to_owned()))
    }
}

/// Runs the commands of the input, and passes each one's result to `on_result`.
fn run(
    sites: Sites,
    tool: Tool,
    input: Input,
    printed: &mut Vec<u8>,
    mut on_result: impl FnMut(CommandResult),
) -> Result<Option<SessionStatus>, TestbedError> {
    let mut console = Script::new(input, printed, tool.redact(), EchoedBy::Console);
    let options = SessionOptions { caution: Caution::Taken, ..SessionOptions::default() };
    let observe = |event| match event {
        Event::Ran(result) => on_result(result),
        Event::Ending => {}
    };
    let work =
        |shell: Option<&mut dyn Shell>| shell.map(|shell| shell::run_observed(shell, OnError::Stop, observe));
    sites.session((tool, None), &mut console, options, PinUse::Ignored, work)
}

impl Read for Input {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.unread.is_empty() && self.waits.send(()).is_ok() {
            self.unread.extend(self.lines.recv().unwrap_or_default().bytes());
        }
        self.unread.read(buffer)
    }
}
