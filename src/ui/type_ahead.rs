//! Tells whether a line at a terminal was entered with a failure in sight, or was already waiting when it appeared.

use std::time::{Duration, Instant};

/// Pieces of output that follow each other within this time count as one message.
const BURST: Duration = Duration::from_millis(20);

/// The longest pause within a paste that the terminal has not marked.
pub(super) const PASTE_GAP: Duration = Duration::from_millis(100);

/// The methods take a function that returns whether input is waiting, or arrives within a given time.
#[derive(Default)]
pub(super) struct TypeAhead {
    /// The time of the last output since the last prompt.
    last_output: Option<Instant>,
    /// Whether input was waiting when the last message began.
    was_waiting: bool,
    /// Set from a failure until the input that was waiting then has been used up.
    is_unattended: bool,
}

impl TypeAhead {
    /// Call this before each piece of a command's output. It is too late to look for input once the command has failed,
    /// because an expect script may have answered the failure's text by then.
    pub(super) fn before_output(&mut self, has_input: impl FnOnce(Duration) -> bool) {
        if self.last_output.is_none_or(|last| last.elapsed() > BURST) {
            self.was_waiting = has_input(Duration::ZERO);
        }
        self.last_output = Some(Instant::now());
    }

    pub(super) fn note_failure(&mut self, has_input: impl FnOnce(Duration) -> bool) {
        self.is_unattended |=
            if self.last_output.is_some() { self.was_waiting } else { has_input(Duration::ZERO) };
    }

    /// Call this before a command prompt is shown.
    pub(super) fn before_command(&mut self, has_input: impl FnOnce(Duration) -> bool) {
        self.last_output = None;
        self.is_unattended = self.is_unattended && has_input(PASTE_GAP);
    }

    /// Returns whether the line at the last command prompt was entered after all failures had appeared.
    pub(super) fn is_attended(&self) -> bool {
        !self.is_unattended
    }
}
