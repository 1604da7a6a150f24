//! Handles `#!` directives that are typed at any prompt.

use std::cell::Cell;
use std::rc::Rc;

use super::Terminal;
use crate::console::{Candidate, Complete, Completion, Input, OnComment};

/// What a terminal needs to help a person with the directives of a test cluster.
#[non_exhaustive]
pub struct DirectiveSupport {
    /// The text that follows the output of `help`.
    pub summary: String,
    /// Completes the text after `#!`.
    pub complete: Complete,
    /// Set by the listener when a directive has failed, and the session continues.
    pub has_failed: Rc<Cell<bool>>,
}

/// The receiver of typed directives.
#[derive(Default)]
pub(super) struct Directives {
    pub(super) listener: Option<OnComment>,
    /// `None` unless this is a test cluster.
    pub(super) support: Option<DirectiveSupport>,
    /// Set once the listener has ended the session. No line is read until the next session begins.
    pub(super) is_halted: bool,
}

const MARK: &str = "#!";

impl Terminal {
    /// Passes the input to the listener if it is a directive, and returns whether it was one.
    pub(super) fn run_if_directive(&mut self, input: &Input<String>) -> bool {
        let (Input::Given(line), Some(listener)) = (input, &mut self.directives.listener) else {
            return false;
        };
        let is_directive = line.trim_start().starts_with(MARK);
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
        let start = line.trim_start();
        if let Some(text) = start.strip_prefix(MARK).filter(|text| text.starts_with(' ')) {
            return directives(text);
        }
        match commands(line) {
            Completion::Words(mut words) if MARK.starts_with(start) => {
                words.push(Candidate { word: MARK.to_owned(), description: "directives".to_owned() });
                Completion::Words(words)
            }
            other => other,
        }
    })
}
