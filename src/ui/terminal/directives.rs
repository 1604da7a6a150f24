//! Handles directives that are typed at a prompt.
//!
//! A directive is a line that begins with `#!`, and instructs a test cluster instead of the tool, as in
//! `#! server 1 is down`. The terminal passes it to a *listener*, which runs it.

use std::cell::{Cell, OnceCell};
use std::rc::Rc;

use super::Terminal;
use crate::ui::{Candidate, Complete, Completion, Input, OnComment};

/// What a console needs to know about the directives that its cluster accepts, mostly to help a person at a terminal.
pub struct DirectiveSupport {
    /// The text that follows the output of `help`.
    pub summary: String,
    /// Completes the text after `#!`.
    pub complete: Complete,
    /// Set when a directive has failed but the session continues. The terminal then drops the rest of a paste, and
    /// clears this flag.
    pub has_failed: Rc<Cell<bool>>,
    /// Whether the cluster accepts all directives, as a test cluster does. If not, a terminal offers none, and a script
    /// begins no session below `quit`.
    pub(crate) accepts_all: bool,
    /// Tells a script whether a line is a directive that begins another session.
    pub(crate) is_session_start: fn(&str) -> bool,
    /// Set for a lasting cluster that accepts directives. A test cluster has nothing to lose.
    pub(crate) safeguards: Option<Safeguards>,
}

/// What a script needs to keep a deletion from following a step that has not succeeded.
pub(crate) struct Safeguards {
    /// Tells whether a line is a directive that deletes a key or a user.
    pub(crate) is_deletion: fn(&str) -> bool,
    /// Tells whether a line is a directive that prepares keys or users. It may create a user again whom a deletion
    /// above it removes, so it must not run before that deletion.
    pub(crate) is_setup: fn(&str) -> bool,
    /// The place of a command that the script has skipped on its way from `quit` to another session, such as
    /// `rotate.txt:4`. Once the script has set this, the listener refuses every directive.
    pub(crate) left_out: Rc<OnceCell<String>>,
}

/// The terminal's state for directives.
#[derive(Default)]
pub(super) struct Directives {
    /// Runs a directive, and returns whether the session continues.
    pub(super) listener: Option<OnComment>,
    /// `None` unless the cluster accepts all directives.
    pub(super) support: Option<DirectiveSupport>,
    /// Set once the listener has ended the session. No line is read until the next session begins.
    pub(super) is_halted: bool,
}

const PREFIX: &str = "#!";

impl Terminal {
    /// Passes the input to the listener if it is a directive, and returns whether it was one.
    pub(super) fn run_if_directive(&mut self, input: &Input<String>) -> bool {
        let (Input::Given(line), Some(listener)) = (input, &mut self.directives.listener) else {
            return false;
        };
        let is_directive = line.trim_start().starts_with(PREFIX);
        self.directives.is_halted = is_directive && !listener(line);
        if self.directives.support.as_ref().is_some_and(|support| support.has_failed.take()) {
            self.stop_paste();
        }
        is_directive
    }
}

/// Extends the completion of a tool's commands with that of directives.
pub(super) fn with_directive_completion(commands: Complete, directives: Complete) -> Complete {
    Rc::new(move |line| {
        let typed = line.trim_start();
        if let Some(text) = typed.strip_prefix(PREFIX).filter(|text| text.starts_with(' ')) {
            return directives(text);
        }
        match commands(line) {
            // While the line is empty or may still become `#!`, offer `#!` along with the commands.
            Completion::Words(mut words) if PREFIX.starts_with(typed) => {
                words.push(Candidate { word: PREFIX.to_owned(), description: "directives".to_owned() });
                Completion::Words(words)
            }
            other => other,
        }
    })
}
