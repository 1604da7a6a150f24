//! Handles `#!` directives that are typed at any prompt.

use crate::console::{Input, OnComment};

/// Passes typed directives to their listener.
#[derive(Default)]
pub(super) struct Directives {
    pub(super) listener: Option<OnComment>,
    /// Set once the listener has ended the session. No line is read until the next session begins.
    pub(super) is_halted: bool,
}

impl Directives {
    /// Passes the input to the listener if it is a directive, and returns whether it was one.
    pub(super) fn dispatch(&mut self, input: &Input<String>) -> bool {
        let (Input::Given(line), Some(listener)) = (input, &mut self.listener) else { return false };
        let is_directive = line.trim_start().starts_with("#!");
        self.is_halted = is_directive && !listener(line);
        is_directive
    }
}
