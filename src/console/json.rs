//! The console for `--output json`, which prints one JSON line for each command.

use std::io::{self, Read, Write};

use super::script::Script;
use super::{Console, Input, IsAnswer, OnComment, Redact};
use crate::sanitize::escaped;
use protocol::Secret;

/// Reads commands from a silent [`Script`], and collects each command's text for its JSON line.
pub struct JsonConsole<R, W> {
    script: Script<R, io::Sink>,
    output: W,
    printed: String,
    lost: bool,
}

impl<R: Read, W: Write> JsonConsole<R, W> {
    /// Creates a console that writes its JSON lines to `output`.
    pub fn new(script: Script<R, io::Sink>, output: W) -> Self {
        Self { script, output, printed: String::new(), lost: false }
    }

    /// Adds the message about an ignored line to the collected text, because the script's own output is discarded.
    fn collect_rejection<T>(&mut self, input: Input<T>) -> Input<T> {
        if matches!(input, Input::Interrupted) {
            self.printed.push_str(self.script.rejection());
        }
        input
    }
}

impl<R: Read, W: Write> Console for JsonConsole<R, W> {
    fn line(&mut self, prompt: &str) -> Input<String> {
        let input = self.script.line(prompt);
        self.collect_rejection(input)
    }

    fn answer(&mut self, prompt: &str) -> Input<String> {
        let input = self.script.answer(prompt);
        self.collect_rejection(input)
    }

    fn choose(&mut self, prompt: &str, is_answer: &dyn Fn(&str) -> bool) -> Option<Input<String>> {
        let input = self.script.choose(prompt, is_answer)?;
        Some(self.collect_rejection(input))
    }

    fn secret(&mut self, prompt: &str) -> Input<Secret> {
        let input = self.script.secret(prompt);
        self.collect_rejection(input)
    }

    fn print(&mut self, text: &str) {
        self.printed.push_str(text);
    }

    fn record(&mut self, make: &mut dyn FnMut(&str) -> String) {
        let line = make(&std::mem::take(&mut self.printed));
        let written = self.output.write_all(escaped(&line).as_bytes()).and_then(|()| self.output.flush());
        self.lost |= written.is_err();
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

    fn blame(&mut self, message: &str) {
        self.script.blame(message);
    }

    fn advise(&mut self, message: &str) {
        self.script.advise(message);
    }

    fn has_diagnostics(&self) -> bool {
        self.script.has_diagnostics()
    }

    fn expects_the_original(&self) -> bool {
        self.script.expects_the_original()
    }

    fn reads_standard_input(&self) -> bool {
        self.script.reads_standard_input()
    }

    fn is_lost(&self) -> bool {
        self.lost || self.script.is_lost()
    }
}
