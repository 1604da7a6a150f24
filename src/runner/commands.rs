//! The one loop that reads and runs commands, for all three tools and for every source: a terminal, a pipe, a file, a
//! set-up, a transcript and the translator's proof.

use std::ops::ControlFlow;

use super::stop::{OnError, Policy};
use super::{Guard, SessionStatus};
use crate::tools::advice::tilde_hint;
use crate::tools::outcome::{CommandResult, Outcome};
use crate::tools::{Bearing, Intent, Session, Tool, redact_for_any_tool};
use crate::ui::{Console, Event, Input, Progress, StandardInput, redact_every_word};

/// How [`run_commands`] has ended.
pub(crate) struct Finished {
    /// The status of the worst command.
    pub(crate) status: SessionStatus,
    pub(crate) cause: EndCause,
}

/// The reason why no further command runs.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum EndCause {
    /// The input has ended, or the observer has seen enough.
    Input,
    Quit,
    /// A command has failed under `--on-error stop`, or a login has failed where the lines may only read.
    Failure,
}

/// Runs all commands of a session on a throw-away cluster, passes each result to `observe`, and disconnects.
pub fn run(
    session: &mut dyn Session,
    on_error: OnError,
    mut observe: impl FnMut(CommandResult),
) -> SessionStatus {
    let guard = Guard::new(Policy { given: Some(on_error), ..Policy::default() });
    let finished = run_commands(session, &guard, |result| {
        observe(result);
        ControlFlow::Continue(())
    });
    session.say_goodbye();
    finished.status.with_state_of(session.console())
}

/// Runs commands as far as the guard allows, and passes each result to `observe`. The session stays open.
pub(crate) fn run_commands(
    session: &mut dyn Session,
    guard: &Guard,
    mut observe: impl FnMut(CommandResult) -> ControlFlow<()>,
) -> Finished {
    if session.console().status().standard_input != StandardInput::Free {
        // If standard input is a pipe, a command that read `/dev/stdin` as a file would consume the next commands.
        files::reserve_for_script("/dev/stdin");
    }

    let mut status = SessionStatus::AllDone;
    let cause = loop {
        if guard.has_ended_run() {
            break EndCause::Failure;
        }
        let Some(result) = read_and_run(session, guard) else { break EndCause::Input };
        let CommandResult { outcome, hint_at_stop, .. } = result;
        let console = session.console();
        if outcome.is_failure() {
            console.notify(Event::Failed);
            // A comparison that finds differences can stop a script, but has done what it was asked to do.
            if outcome != Outcome::Different {
                note_progress(console, Progress::fail_command);
            }
        }

        let flow = observe(result);
        let Some(command_status) = SessionStatus::after(outcome) else { break EndCause::Quit };
        status = status.max(command_status);
        if outcome.is_failure() && guard.policy().stops_at_failure() {
            note_progress(console, Progress::stop_at_command);
            if let Some(hint) = hint_at_stop {
                console.hint(hint);
            }
            break EndCause::Failure;
        }
        if flow.is_break() {
            break EndCause::Input;
        }
    };
    Finished { status, cause }
}

/// Shows the prompt, reads a line and runs it. Returns `None` at the end of input.
fn read_and_run(session: &mut dyn Session, guard: &Guard) -> Option<CommandResult> {
    let input = session.read_line();
    let status = session.console().status();
    guard.note_input(&status);

    let (result, line) = match input {
        Input::Given(line) if line.trim_start().starts_with('#') => return Some(CommandResult::default()),
        Input::Given(line) => (run_line(session, &line, guard)?, line),
        Input::Interrupted => {
            note_progress(session.console(), Progress::begin_command);
            session.skip_line();
            // Whoever abandons a line with Ctrl-C knows that it has not run.
            let bearing = if status.rejected.is_some() { Bearing::Changes } else { Bearing::Nothing };
            (CommandResult { outcome: Outcome::Failed, bearing, ..CommandResult::default() }, "…".to_owned())
        }
        Input::Ended => return None,
    };
    let console = session.console();
    guard.note_result(&result, || console.place().ok_or_else(|| typed_name(&line)));
    Some(result)
}

/// Runs a line, unless a signal has arrived while it was being read.
fn run_line(session: &mut dyn Session, line: &str, guard: &Guard) -> Option<CommandResult> {
    let console = session.console();
    console.notify(Event::CommandBegins);
    if console.status().signal.is_some() {
        return None;
    }
    note_progress(console, Progress::begin_command);

    let result = session.run_line(line, guard.restrictions());

    let console = session.console();
    // Unlike a Unix shell, the tools do not expand `~/`. If a failed command has an argument that begins with `~/`, a
    // hint says so. Passwords are masked first, or else the hint could reveal how a password begins.
    if result.outcome == Outcome::Failed
        && line.contains('~')
        && let Some(hint) = tilde_hint(redact_for_any_tool(line).split_whitespace().skip(1))
    {
        console.hint(hint);
    }
    console.notify(Event::CommandEnds);
    // A bare `help` has listed the commands.
    let is_bare_help =
        || !line.trim().contains(char::is_whitespace) && Tool::Cmu.intent(line) == Some(Intent::Help);
    if result.outcome == Outcome::Done && is_bare_help() {
        console.notify(Event::CommandsListed);
    }
    Some(result)
}

/// Returns the words by which a refusal names a typed line. A line that is no command may be a password.
fn typed_name(line: &str) -> String {
    if Tool::intended(line).is_some() {
        redact_for_any_tool(line.trim())
    } else {
        redact_every_word(line.trim())
    }
}

fn note_progress(console: &dyn Console, note: fn(&Progress)) {
    console.progress().into_iter().for_each(note);
}
