//! Tracks how far a script has come, for the line with which a failed or interrupted script ends. That line tells the
//! reader of a log whether the commands below a failure have run.
//!
//! A *place* is the name of a source with a line number, such as `users.txt:3`.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use crate::ui::plural::counted;

/// A script's progress. The script notes what it reads, the command loop notes what runs, and the program or a signal
/// thread takes the summary. So all clones of this value share their content.
#[derive(Clone, Default)]
pub struct Progress(Arc<Mutex<State>>);

#[derive(Default)]
struct State {
    position: Position,
    /// The place of the command that has been read, but has not begun.
    next_command: Option<String>,
    last_command: String,
    /// The place of the last directive, unless a command has begun since.
    last_directive: Option<String>,
    /// The number of commands that have begun. Blank lines and `quit` do not count.
    commands: usize,
    failures: usize,
    /// The place of the first command that has failed.
    first_failure: String,
    has_last_command_failed: bool,
    /// Set once the script has ended without a signal. The program may still wait for others that share its cluster.
    is_over: bool,
    /// Set once no summary is wanted: it has been taken, or a person has typed a line, and so sees what happens.
    is_silenced: bool,
}

/// What the script has done last.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum Position {
    /// Begun to read a command.
    #[default]
    Reading,
    /// Begun or finished a command.
    Command,
    /// Finished a command whose result stops the script.
    Stopped,
    /// Run a directive that has ended its session. If the script ends here, that directive has failed, or the session
    /// that it asks for has not started.
    Directive,
    /// Found `quit`, or the end of its input.
    End,
    /// Lost its input or output, for example because a pipe was closed.
    Lost,
}

/// A failed command may have rolled its own change back, so this speaks only of the earlier commands.
const NOT_UNDONE: &str = "no earlier command was undone";

impl Progress {
    pub(super) fn note_reading(&self) {
        let mut state = self.state();
        state.position = Position::Reading;
        state.next_command = None;
    }

    /// Notes a line that has been read as a command. `place` is `None` if a person has typed the line.
    pub(super) fn note_command(&self, place: Option<String>) {
        let mut state = self.state();
        state.is_silenced = state.is_silenced || place.is_none();
        state.next_command = place;
    }

    pub(crate) fn note_directive(&self, place: Option<String>) {
        self.state().last_directive = place;
    }

    /// Notes that the last directive has ended the session.
    pub(super) fn note_session_end(&self) {
        self.state().position = Position::Directive;
    }

    pub(super) fn note_end(&self) {
        self.state().position = Position::End;
    }

    /// Notes that the line which was read last begins to run.
    pub(crate) fn begin_command(&self) {
        let mut state = self.state();
        let Some(place) = state.next_command.take() else { return };
        state.position = Position::Command;
        state.last_command = place;
        state.last_directive = None;
        state.commands += 1;
        state.has_last_command_failed = false;
    }

    /// Notes that the last command has failed.
    pub(crate) fn fail_command(&self) {
        let mut state = self.state();
        if state.failures == 0 {
            state.first_failure = state.last_command.clone();
        }
        state.failures += 1;
        state.has_last_command_failed = true;
    }

    /// Notes that the last command's result stops the script, as under `--on-error stop`.
    pub(crate) fn stop_at_command(&self) {
        let mut state = self.state();
        if state.position != Position::Directive {
            state.position = Position::Stopped;
        }
    }

    pub(crate) fn note_lost_console(&self) {
        self.state().position = Position::Lost;
    }

    /// Notes that the last session has ended, so that a later signal interrupts no script.
    pub(crate) fn finish(&self) {
        self.state().is_over = true;
    }

    /// Returns the line that says where a script with a failure has ended. Only the first summary is returned.
    pub(crate) fn take_summary(&self) -> Option<String> {
        let state = self.take_state()?;
        if state.position == Position::Lost {
            return Some(state.describe_failures() + &state.describe_last_command());
        }
        let is_at_first_command = state.commands == 1 && state.position != Position::Directive;
        let has_failed =
            state.failures > 0 || matches!(state.position, Position::Stopped | Position::Directive);
        if is_at_first_command || !has_failed {
            return None;
        }
        if state.position == Position::End {
            return Some(format!("{}the script was not stopped", state.describe_failures()));
        }

        let (place, has_failure_above) = match &state.last_directive {
            Some(directive) if state.position == Position::Directive => (directive.clone(), true),
            // This directive stands below the last command, but has run at one of that command's prompts.
            Some(directive) => (
                format!("{}, after the directive at {directive}", state.last_command),
                state.has_earlier_failure(),
            ),
            None => (state.last_command.clone(), state.has_earlier_failure()),
        };
        let failures = if has_failure_above { state.describe_failures() } else { String::new() };
        Some(format!("{failures}stopped at {place}; {NOT_UNDONE}, and no later command was run"))
    }

    /// Works like [`take_summary`](Self::take_summary), for a script that a signal ends.
    pub(crate) fn take_signal_summary(&self) -> Option<String> {
        if self.state().is_over {
            return self.take_summary();
        }
        let state = self.take_state()?;
        let is_at_command = matches!(state.position, Position::Command | Position::Stopped);
        if state.commands == 1 && is_at_command {
            return None;
        }
        // If the last command was still running, the signal itself may have made it fail.
        let has_own_failure = state.has_earlier_failure() || !is_at_command;
        let failures = if has_own_failure { state.describe_failures() } else { String::new() };
        Some(format!("{failures}interrupted; {}", state.describe_last_command()))
    }

    /// Returns the state for a summary, unless none is wanted or no command has begun. No later summary is wanted.
    fn take_state(&self) -> Option<MutexGuard<'_, State>> {
        let mut state = self.state();
        let is_wanted = !state.is_silenced && state.commands > 0;
        state.is_silenced = true;
        is_wanted.then_some(state)
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    fn describe_last_command(&self) -> String {
        format!("the last command to run was {}, and {NOT_UNDONE}", self.last_command)
    }

    /// Returns whether a command before the last one has failed.
    fn has_earlier_failure(&self) -> bool {
        self.failures > usize::from(self.has_last_command_failed)
    }

    /// Returns the beginning of a summary, such as `1 of 4 commands failed, first at stdin:3; `. It is empty if no
    /// command has failed.
    fn describe_failures(&self) -> String {
        match self.failures {
            0 => String::new(),
            failures => {
                let commands = counted(self.commands, "command");
                format!("{failures} of {commands} failed, first at {}; ", self.first_failure)
            }
        }
    }
}
