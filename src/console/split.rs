//! A console that keeps its prompts out of its output, which another program parses.

use std::io::{self, Read, Write};

use super::script::Script;
use super::{Console, Input, IsAnswer, OnComment, Redact};
use crate::sanitize::printed;
use protocol::Secret;

/// A [`Script`] whose prompts go to one stream, while the output of commands goes to another.
pub(super) struct SplitConsole<R, Q, W> {
    script: Script<R, Q>,
    output: W,
    is_lost: bool,
}

impl<R: Read, Q: Write, W: Write> SplitConsole<R, Q, W> {
    /// Creates a console that prompts through `script` and prints to `output`.
    pub(super) fn new(script: Script<R, Q>, output: W) -> Self {
        Self { script, output, is_lost: false }
    }
}

impl<R: Read, Q: Write, W: Write> Console for SplitConsole<R, Q, W> {
    fn line(&mut self, prompt: &str) -> Input<String> {
        if self.is_lost { Input::Ended } else { self.script.line(prompt) }
    }

    fn answer(&mut self, prompt: &str) -> Input<String> {
        self.script.answer(prompt)
    }

    fn secret(&mut self, prompt: &str) -> Input<Secret> {
        self.script.secret(prompt)
    }

    fn print(&mut self, text: &str) {
        let written = self.output.write_all(printed(text).as_bytes()).and_then(|()| self.output.flush());
        // A reader that closes the pipe, such as `head`, has read all it wants. That is not a failure.
        self.is_lost |= written.is_err_and(|error| error.kind() != io::ErrorKind::BrokenPipe);
    }

    fn blame(&mut self, message: &str) {
        self.script.blame(message);
    }

    fn advise(&mut self, message: &str) {
        self.script.advise(message);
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
