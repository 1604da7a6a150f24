//! Tells whether a line at a terminal was entered with a failure in sight, or was already waiting when it appeared.

use std::os::fd::AsFd;
use std::thread;
use std::time::{Duration, Instant};

/// Pieces of output that follow each other within this time count as one message.
const BURST: Duration = Duration::from_millis(20);

/// The longest pause within a paste that the terminal has not marked.
pub(super) const PASTE_GAP: Duration = Duration::from_millis(100);

/// The most bytes that a program sends ahead as an answer, such as `yes` between line endings. No paste is that short.
const ANSWER_LENGTH: usize = 6;

/// The methods take a function that returns how many bytes are waiting.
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
    pub(super) fn before_output(&mut self, waiting: impl Fn() -> usize) {
        if self.last_output.is_none_or(|last| last.elapsed() > BURST) {
            self.was_waiting = waiting() > ANSWER_LENGTH;
        }
        self.last_output = Some(Instant::now());
    }

    pub(super) fn note_failure(&mut self, waiting: impl Fn() -> usize) {
        self.is_unattended |=
            if self.last_output.is_some() { self.was_waiting } else { waiting() > ANSWER_LENGTH };
    }

    /// Call this before a command prompt is shown.
    pub(super) fn before_command(&mut self, waiting: impl Fn() -> usize) {
        self.last_output = None;
        if self.is_unattended && waiting() <= ANSWER_LENGTH {
            thread::sleep(PASTE_GAP);
            self.is_unattended = waiting() > ANSWER_LENGTH;
        }
    }

    /// Returns whether the line at the last command prompt was entered after all failures had appeared.
    pub(super) fn is_attended(&self) -> bool {
        !self.is_unattended
    }
}

/// Returns how many bytes can be read from a terminal at once.
pub(super) fn unread_bytes(terminal: impl AsFd) -> usize {
    rustix::io::ioctl_fionread(terminal).map_or(0, |count| count.try_into().unwrap_or(usize::MAX))
}
