//! The `#!` lines that a person types, at the prompt or at a question.

use crate::console::{Input, OnComment};

/// Hands typed directives to their listener.
#[derive(Default)]
pub(super) struct Directives {
    pub(super) listener: Option<OnComment>,
    /// The listener has ended the session, and no line is read until the next one begins.
    pub(super) is_halted: bool,
}

impl Directives {
    /// Returns whether the input was for the listener.
    pub(super) fn hear(&mut self, input: &Input<String>) -> bool {
        let (Input::Given(line), Some(listener)) = (input, &mut self.listener) else { return false };
        let is_directive = line.trim_start().starts_with("#!");
        self.is_halted = is_directive && !listener(line);
        is_directive
    }
}
