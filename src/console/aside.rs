//! A console whose questions stay apart from its text, which another program reads.

use std::io::{self, Read, Write};

use super::script::Script;
use super::{Console, Input, IsAnswer, OnComment, Redact};
use crate::foreign::printed;
use protocol::Secret;

/// Plays a [`Script`] that asks at one place; what commands print goes to another.
pub(super) struct Aside<R, Q, W> {
    script: Script<R, Q>,
    output: W,
    is_lost: bool,
}

impl<R: Read, Q: Write, W: Write> Aside<R, Q, W> {
    /// Writes the text to `output`.
    pub(super) fn new(script: Script<R, Q>, output: W) -> Self {
        Self { script, output, is_lost: false }
    }
}

impl<R: Read, Q: Write, W: Write> Console for Aside<R, Q, W> {
    fn line(&mut self, prompt: &str) -> Input<String> {
        if self.is_lost { Input::Ended } else { self.script.line(prompt) }
    }

    fn answer(&mut self, question: &str) -> Input<String> {
        self.script.answer(question)
    }

    fn secret(&mut self, prompt: &str) -> Input<Secret> {
        self.script.secret(prompt)
    }

    fn print(&mut self, text: &str) {
        let written = self.output.write_all(printed(text).as_bytes()).and_then(|()| self.output.flush());
        // Whoever closes a pipe has read enough.
        self.is_lost |= written.is_err_and(|error| error.kind() != io::ErrorKind::BrokenPipe);
    }

    fn blame(&mut self, what: &str) {
        self.script.blame(what);
    }

    fn advise(&mut self, what: &str) {
        self.script.advise(what);
    }

    fn expects_the_original(&self) -> bool {
        false
    }

    fn prints_only_answers(&self) -> bool {
        true
    }

    fn on_comment(&mut self, listener: OnComment) {
        self.script.on_comment(listener);
    }

    fn resume(&mut self, redact: Redact, is_answer: IsAnswer) {
        self.script.resume(redact, is_answer);
    }

    fn commence(&mut self) {
        self.script.commence();
    }

    fn ended_by(&self) -> Option<i32> {
        self.script.ended_by()
    }

    fn reads_standard_input(&self) -> bool {
        self.script.reads_standard_input()
    }

    fn is_lost(&self) -> bool {
        self.is_lost || self.script.is_lost()
    }
}
