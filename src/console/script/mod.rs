//! Commands that are not typed at a terminal: one per line, and the next line answers a question.

mod file;

use std::collections::VecDeque;
use std::io::{self, BufRead, BufReader, Write};
use std::mem;

use zeroize::Zeroizing;

use super::diagnostics::report;
use super::line::{MAX_LINE, Read, asks_for_password, is_remark, text};
use super::no_echo::NoEcho;
use super::signals::SignalWatch;
use super::{Console, Input, IsAnswer, OnComment, Redact};
use crate::foreign::printed;
use files::{InUtf8, Unreadable, UnusualSpace, is_comment, limit, without_number};
use protocol::Secret;

pub use file::{read_script, warn_of_spaces};

/// Plays lines, and prints the session as a terminal would show it, with secrets redacted.
pub struct Script<R, W> {
    input: BufReader<InUtf8<R>>,
    output: W,
    redact: Redact,
    is_answer: IsAnswer,
    echoed_by: EchoedBy,
    /// A `\n` that comes next belongs to the `\r` before it.
    after_return: bool,
    lost: bool,
    origin: Option<Origin>,
    /// How many lines were read.
    count: usize,
    /// The number of the line with the last command.
    command: usize,
    signals: SignalWatch,
    /// A command that stood where an answer could have been.
    left: Option<String>,
    /// The next line is a password, for which the last command has not asked so far.
    owes_question: bool,
    /// The text about the last line that was ignored.
    refusal: String,
    on_comment: OnComment,
    /// The listener for comments has ended the script.
    is_halted: bool,
    /// The `#!` comments before the next line. They wait until it is taken, as a question may only look at it.
    directives: VecDeque<String>,
}

/// Where the lines come from, for reports of one that failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Origin {
    /// Standard input.
    StandardInput,
    /// Something with this name, such as a file.
    Named(String),
}

/// The program that shows a line after the prompt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EchoedBy {
    /// This console prints it.
    Console,
    /// The terminal has shown it while it was typed.
    Terminal,
}

impl<R: io::Read, W: Write> Script<R, W> {
    /// Plays the lines of `input`.
    pub fn new(input: R, output: W, redact: Redact, echoed_by: EchoedBy) -> Self {
        Self {
            input: BufReader::new(InUtf8::new(input)),
            output,
            redact,
            is_answer: |_| false,
            echoed_by,
            after_return: false,
            lost: false,
            origin: None,
            count: 0,
            command: 0,
            signals: SignalWatch::default(),
            left: None,
            owes_question: false,
            refusal: String::new(),
            on_comment: Box::new(|_| true),
            is_halted: false,
            directives: VecDeque::new(),
        }
    }

    /// The text about the last line that was ignored.
    pub(super) fn refusal(&self) -> &str {
        &self.refusal
    }

    /// The same, ended by signals.
    #[must_use]
    pub(super) fn watched(self, signals: SignalWatch) -> Self {
        Self { signals, ..self }
    }

    /// The same, with a name for its lines.
    #[must_use]
    pub fn named(self, origin: Origin) -> Self {
        Self { origin: Some(origin), ..self }
    }

    /// The same, without the lines that answer a question which was not asked.
    #[must_use]
    pub(crate) fn skipping(self, is_answer: IsAnswer) -> Self {
        Self { is_answer, ..self }
    }

    /// Reads a line without its end, which is `\n`, `\r` or `\r\n`.
    fn read(&mut self) -> Read {
        // It may be a password, and a vector that grows leaves copies in memory.
        let mut line = Zeroizing::new(Vec::with_capacity(512));
        let mut length = 0_usize;
        while let Some(&first) = self.buffered().first() {
            if mem::take(&mut self.after_return) && first == b'\n' {
                self.input.consume(1);
                continue;
            }
            let buffered = self.input.buffer();
            let end = buffered.iter().position(|byte| matches!(byte, b'\n' | b'\r'));
            let part = buffered.get(..end.unwrap_or(buffered.len())).unwrap_or_default();
            // One byte more shows that the line is too long.
            let room = MAX_LINE.saturating_add(1).saturating_sub(line.len());
            line.extend_from_slice(part.get(..room).unwrap_or(part));
            self.after_return = end.is_some_and(|end| buffered.get(end) == Some(&b'\r'));
            let taken = end.map_or(buffered.len(), |end| end.saturating_add(1));
            self.input.consume(taken);
            if end.is_some() {
                return text(&line);
            }
            // A device may never send a line end.
            length = length.saturating_add(taken);
            if length as u64 > limit::SCRIPT {
                self.lose_input(&Unreadable::TooLarge(limit::SCRIPT).to_string());
            }
        }
        if length > 0 && !self.lost && self.signals.caught().is_none() { text(&line) } else { Read::End }
    }

    /// The input that has arrived; waits for some if there is none. It is empty at the end of input, after a signal, or if
    /// input or output fails.
    fn buffered(&mut self) -> &[u8] {
        if self.input.buffer().is_empty() && !self.lost {
            // Whoever sends the next line may wait for what was printed.
            self.lost = self.output.flush().is_err();
            let comes = match self.origin {
                Some(Origin::StandardInput) => self.signals.await_input(),
                // A device may never end.
                Some(Origin::Named(_)) | None => self.signals.caught().is_none(),
            };
            // Only once: a terminal reports its end of input (Ctrl-D) once, and reads on after it.
            if comes && let Err(error) = self.input.fill_buf() {
                self.lose_input(&without_number(&error));
            }
        }
        if self.lost { &[] } else { self.input.buffer() }
    }

    /// Ends the script, because the rest of its input cannot be read.
    fn lose_input(&mut self, reason: &str) {
        self.report_at(self.count, reason);
        self.lost = true;
    }

    /// Reports on standard error with the name of the input and the number of a line.
    fn report_at(&self, line: usize, what: &str) {
        let name = match (&self.origin, self.echoed_by) {
            (Some(Origin::Named(name)), _) => name,
            (Some(Origin::StandardInput), EchoedBy::Console) => "stdin",
            // Whoever types sees what fails.
            (Some(Origin::StandardInput), EchoedBy::Terminal) | (None, _) => return,
        };
        match line {
            // The program's command line has it.
            0 => report(what),
            line => report(&format!("{name}:{line}: {what}")),
        }
    }

    /// The next line, which may have been left by a question.
    fn next(&mut self) -> Read {
        if let Some(line) = self.left.take() {
            return Read::Line(line);
        }
        self.count = self.count.saturating_add(1);
        self.read()
    }

    /// Prints a prompt, and reads lines until `keep` accepts one.
    fn await_line(&mut self, prompt: &str, mut keep: impl FnMut(&str) -> bool) -> Read {
        // Not flushed: that happens before the line is waited for. If the line has arrived already, one write shows both.
        self.lost |= self.output.write_all(prompt.as_bytes()).is_err();
        while !self.is_halted {
            match self.next() {
                Read::Line(line) if !keep(&line) => {
                    self.directives.extend(line.trim_start().starts_with("#!").then_some(line));
                }
                // A comment may be in any encoding, but a directive must not be lost.
                Read::Refused(line, _) if !keep(&line) && (is_comment(&line) || !is_remark(&line)) => {}
                read => return read,
            }
        }
        Read::End
    }

    /// Prints what was read behind its prompt, redacted.
    fn show(&mut self, read: Read, redact: Redact) -> Input<String> {
        while !self.is_halted
            && let Some(line) = self.directives.pop_front()
        {
            self.is_halted = !(self.on_comment)(&line);
        }
        let read = match read {
            Read::Line(line) if self.is_halted => {
                self.left = Some(line);
                Read::End
            }
            read => read,
        };
        match if self.is_halted { Read::End } else { read } {
            Read::Line(line) => {
                if self.echoed_by == EchoedBy::Console {
                    self.print(&format!("{}\n", redact(&line)));
                }
                // A command must not run if nobody can see what it does.
                if self.lost { Input::Ended } else { Input::Given(line) }
            }
            Read::Refused(_, reason) => {
                self.refusal = format!("Line ignored: {reason}\n");
                self.print(&format!("\n{}", self.refusal));
                let verb = if matches!(reason, Unreadable::Nul) { "" } else { "is " };
                self.report_at(self.count, &format!("the line {verb}{reason}"));
                Input::Interrupted
            }
            Read::End => {
                self.print("\n");
                Input::Ended
            }
        }
    }

    /// Prints a prompt, reads lines until `keep` accepts one, and prints that one redacted.
    fn ask(&mut self, prompt: &str, keep: impl FnMut(&str) -> bool, redact: Redact) -> Input<String> {
        if self.signals.caught().is_some() {
            return Input::Ended;
        }
        let read = self.await_line(prompt, keep);
        self.show(read, redact)
    }
}

impl<R: io::Read, W: Write> Console for Script<R, W> {
    fn line(&mut self, prompt: &str) -> Input<String> {
        self.signals.set_running(false);
        // A command that ends before it asks, for instance because of a wrong argument, leaves its password behind. Taken
        // for a command, it would be shown.
        let mut is_password = mem::take(&mut self.owes_question) && self.echoed_by == EchoedBy::Console;
        let (mut skipped, is_answer) = (None, self.is_answer);
        let keep = |line: &str| {
            if mem::take(&mut is_password) {
                // Where a password is chosen, it stands there twice.
                skipped = Some(Zeroizing::new(line.to_owned()));
                return false;
            }
            let is_again = skipped.take().is_some_and(|skipped: Zeroizing<String>| *skipped == line);
            !is_again && !is_remark(line) && !is_answer(line)
        };
        let input = self.ask(prompt, keep, self.redact);
        self.command = self.count;
        if let Input::Given(line) = &input {
            self.owes_question = asks_for_password(line, self.redact);
            if let Some(space) = UnusualSpace::find(line) {
                self.blame(&space.to_string());
            }
        }
        input
    }

    fn answer(&mut self, question: &str) -> Input<String> {
        // Redacted: it may have been meant as a command, with a password in it.
        self.ask(question, |_| true, self.redact)
    }

    fn choose(&mut self, question: &str, is_answer: &dyn Fn(&str) -> bool) -> Option<Input<String>> {
        if self.signals.caught().is_some() {
            return Some(Input::Ended);
        }
        match self.await_line(question, |line| !is_remark(line)) {
            Read::Line(line) if !line.trim().is_empty() && !is_answer(&line) => {
                self.left = Some(line);
                None
            }
            read => Some(self.show(read, self.redact)),
        }
    }

    fn secret(&mut self, prompt: &str) -> Input<Secret> {
        self.owes_question = false;
        let hidden = (self.echoed_by == EchoedBy::Terminal).then(NoEcho::on_stdin);
        let input = self.ask(prompt, |_| true, |_| String::new());
        if hidden.is_some() {
            // The Enter after the password was not echoed, either.
            self.print("\n");
        }
        match input {
            Input::Given(line) => Input::Given(Secret::new(line)),
            Input::Interrupted => Input::Interrupted,
            Input::Ended => Input::Ended,
        }
    }

    fn print(&mut self, text: &str) {
        let written = self.output.write_all(printed(text).as_bytes()).and_then(|()| self.output.flush());
        self.lost |= written.is_err();
    }

    fn blame(&mut self, what: &str) {
        self.report_at(self.command, what);
    }

    fn advise(&mut self, what: &str) {
        if self.origin.is_some() {
            report(what);
        }
    }

    fn has_diagnostics(&self) -> bool {
        self.origin.is_some()
    }

    fn expects_the_original(&self) -> bool {
        false
    }

    fn on_comment(&mut self, listener: OnComment) {
        self.on_comment = listener;
    }

    fn resume(&mut self, redact: Redact, is_answer: IsAnswer) {
        self.is_halted = false;
        self.redact = redact;
        self.is_answer = is_answer;
    }

    fn commence(&mut self) {
        self.signals.set_running(true);
    }

    fn ended_by(&self) -> Option<i32> {
        self.signals.caught()
    }

    fn reads_standard_input(&self) -> bool {
        self.origin == Some(Origin::StandardInput)
    }

    fn is_lost(&self) -> bool {
        self.lost
    }
}

#[cfg(test)]
mod tests;
