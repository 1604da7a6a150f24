//! The console for scripts, which have one command per line. A prompt is answered by the next line.

mod file;

use std::collections::VecDeque;
use std::io::{self, BufRead, BufReader, Write};
use std::mem;

use zeroize::Zeroizing;

use super::diagnostics::report;
use super::line::{MAX_LINE, RawLine, decode, expects_password_line, starts_with_hash};
use super::no_echo::NoEcho;
use super::signals::SignalWatch;
use super::{Console, Input, IsAnswer, OnComment, Redact};
use crate::sanitize::printed;
use files::{AccessError, UnusualSpace, Utf8Reader, is_comment, limit, os_error_text};
use protocol::Secret;

pub use file::{read_script, warn_of_spaces};

/// Reads a script, and prints the session as a terminal would show it, with secrets redacted.
pub struct Script<R, W> {
    input: BufReader<Utf8Reader<R>>,
    output: W,
    redact: Redact,
    is_answer: IsAnswer,
    echoed_by: EchoedBy,
    /// Set after a `\r`, so that a following line feed counts as part of the same line ending.
    after_return: bool,
    lost: bool,
    origin: Option<Origin>,
    /// The number of lines read so far.
    line_number: usize,
    /// The line number of the last command.
    command_line_number: usize,
    signals: SignalWatch,
    /// A command that was read in place of an answer, and is to be returned next.
    pushed_back: Option<String>,
    /// Set if the next line is a password that the last command has not prompted for yet.
    password_pending: bool,
    /// The message about the last line that was ignored.
    rejection: String,
    on_comment: OnComment,
    /// Set once the directive listener has ended the session.
    is_halted: bool,
    /// The `#!` directives before the next line. They take effect only when that line is consumed, because a prompt may
    /// just peek at it.
    directives: VecDeque<String>,
}

/// The source of a script, as named in reports of failed lines.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Origin {
    /// Standard input.
    StandardInput,
    /// A named source, such as a file.
    Named(String),
}

/// The party that echoes a line after its prompt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EchoedBy {
    /// The console prints the line.
    Console,
    /// The terminal has echoed the line while it was typed.
    Terminal,
}

impl<R: io::Read, W: Write> Script<R, W> {
    /// Creates a console that reads its lines from `input`.
    pub fn new(input: R, output: W, redact: Redact, echoed_by: EchoedBy) -> Self {
        Self {
            input: BufReader::new(Utf8Reader::new(input)),
            output,
            redact,
            is_answer: |_| false,
            echoed_by,
            after_return: false,
            lost: false,
            origin: None,
            line_number: 0,
            command_line_number: 0,
            signals: SignalWatch::default(),
            pushed_back: None,
            password_pending: false,
            rejection: String::new(),
            on_comment: Box::new(|_| true),
            is_halted: false,
            directives: VecDeque::new(),
        }
    }

    /// Returns the message about the last line that was ignored.
    pub(super) fn rejection(&self) -> &str {
        &self.rejection
    }

    /// Makes the script end when `signals` catches a signal.
    #[must_use]
    pub(super) fn with_signals(self, signals: SignalWatch) -> Self {
        Self { signals, ..self }
    }

    /// Sets the name under which failed lines are reported.
    #[must_use]
    pub fn named(self, origin: Origin) -> Self {
        Self { origin: Some(origin), ..self }
    }

    /// Makes the script skip answers to prompts that did not appear.
    #[must_use]
    pub(crate) fn skipping(self, is_answer: IsAnswer) -> Self {
        Self { is_answer, ..self }
    }

    /// Reads one line, which may end in CR, LF or CR LF, and strips the ending.
    fn read(&mut self) -> RawLine {
        // The line may be a password, and a growing vector would leave copies in memory.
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
            // Keep one byte beyond the limit, so that `decode` can tell that the line is too long.
            let capacity = MAX_LINE.saturating_add(1).saturating_sub(line.len());
            line.extend_from_slice(part.get(..capacity).unwrap_or(part));
            self.after_return = end.is_some_and(|end| buffered.get(end) == Some(&b'\r'));
            let taken = end.map_or(buffered.len(), |end| end.saturating_add(1));
            self.input.consume(taken);
            if end.is_some() {
                return decode(&line);
            }
            // A device such as /dev/zero may never send a line ending.
            length = length.saturating_add(taken);
            if length as u64 > limit::SCRIPT {
                self.fail_input(&AccessError::TooLarge(limit::SCRIPT).to_string());
            }
        }
        if length > 0 && !self.lost && self.signals.caught().is_none() { decode(&line) } else { RawLine::End }
    }

    /// Returns the buffered input, and waits for more if there is none. The result is empty at the end of input, after
    /// a signal, and after an I/O error.
    fn buffered(&mut self) -> &[u8] {
        if self.input.buffer().is_empty() && !self.lost {
            // The sender of the next line may be waiting for our output.
            self.lost = self.output.flush().is_err();
            let has_input = match self.origin {
                Some(Origin::StandardInput) => self.signals.await_input(),
                // Check for a signal before each read, because a device may supply input forever.
                Some(Origin::Named(_)) | None => self.signals.caught().is_none(),
            };
            // Read only once: a terminal reports Ctrl-D as the end of input once, and then blocks again.
            if has_input && let Err(error) = self.input.fill_buf() {
                self.fail_input(&os_error_text(&error));
            }
        }
        if self.lost { &[] } else { self.input.buffer() }
    }

    /// Ends the script because the rest of its input cannot be read.
    fn fail_input(&mut self, reason: &str) {
        self.report_at(self.line_number, reason);
        self.lost = true;
    }

    /// Prints a message to standard error, prefixed with the script's name and a line number.
    fn report_at(&self, line: usize, message: &str) {
        let name = match (&self.origin, self.echoed_by) {
            (Some(Origin::Named(name)), _) => name,
            (Some(Origin::StandardInput), EchoedBy::Console) => "stdin",
            // A person who types the commands sees the failure anyway.
            (Some(Origin::StandardInput), EchoedBy::Terminal) | (None, _) => return,
        };
        match line {
            // No line has been read, so the command came from the program's arguments.
            0 => report(message),
            line => report(&format!("{name}:{line}: {message}")),
        }
    }

    /// Returns the next line, starting with one that a prompt has pushed back.
    fn next(&mut self) -> RawLine {
        if let Some(line) = self.pushed_back.take() {
            return RawLine::Line(line);
        }
        self.line_number = self.line_number.saturating_add(1);
        self.read()
    }

    /// Prints a prompt, and reads lines until `keep` accepts one.
    fn next_line_after_prompt(&mut self, prompt: &str, mut keep: impl FnMut(&str) -> bool) -> RawLine {
        // The prompt is flushed only when we have to wait for input. If the line is already buffered, one write shows
        // both.
        self.lost |= self.output.write_all(prompt.as_bytes()).is_err();
        while !self.is_halted {
            match self.next() {
                RawLine::Line(line) if !keep(&line) => {
                    self.directives.extend(line.trim_start().starts_with("#!").then_some(line));
                }
                // A comment may be in any encoding, but an undecodable directive must be reported.
                RawLine::Rejected(line, _)
                    if !keep(&line) && (is_comment(&line) || !starts_with_hash(&line)) => {}
                read => return read,
            }
        }
        RawLine::End
    }

    /// Runs the pending directives, then echoes the redacted line after its prompt.
    fn echo_line(&mut self, read: RawLine, redact: Redact) -> Input<String> {
        while !self.is_halted
            && let Some(line) = self.directives.pop_front()
        {
            self.is_halted = !(self.on_comment)(&line);
        }
        let read = match read {
            RawLine::Line(line) if self.is_halted => {
                self.pushed_back = Some(line);
                RawLine::End
            }
            read => read,
        };
        match if self.is_halted { RawLine::End } else { read } {
            RawLine::Line(line) => {
                if self.echoed_by == EchoedBy::Console {
                    self.print(&format!("{}\n", super::entered(redact, &line)));
                }
                // A command must not run if its output cannot be written.
                if self.lost { Input::Ended } else { Input::Given(line) }
            }
            RawLine::Rejected(_, reason) => {
                self.rejection = format!("Line ignored: {reason}\n");
                self.print(&format!("\n{}", self.rejection));
                let verb = if matches!(reason, AccessError::Nul) { "" } else { "is " };
                self.report_at(self.line_number, &format!("the line {verb}{reason}"));
                Input::Interrupted
            }
            RawLine::End => {
                self.print("\n");
                Input::Ended
            }
        }
    }

    /// Prints a prompt, reads lines until `keep` accepts one, and echoes that line redacted.
    fn read_input(&mut self, prompt: &str, keep: impl FnMut(&str) -> bool, redact: Redact) -> Input<String> {
        if self.signals.caught().is_some() {
            return Input::Ended;
        }
        let read = self.next_line_after_prompt(prompt, keep);
        self.echo_line(read, redact)
    }
}

impl<R: io::Read, W: Write> Console for Script<R, W> {
    fn line(&mut self, prompt: &str) -> Input<String> {
        self.signals.set_running(false);
        // A command that fails before it prompts, for example on an invalid argument, leaves its password line unread.
        // Skip that line: treated as a command, it would be echoed.
        let mut is_password = mem::take(&mut self.password_pending) && self.echoed_by == EchoedBy::Console;
        let mut skipped = None;
        let is_answer = self.is_answer;
        let keep = |line: &str| {
            if mem::take(&mut is_password) {
                // A new password is given twice, so remember it to skip the repetition too.
                skipped = Some(Zeroizing::new(line.to_owned()));
                return false;
            }
            let is_repeated = skipped.take().is_some_and(|skipped: Zeroizing<String>| *skipped == line);
            !is_repeated && !starts_with_hash(line) && !is_answer(line)
        };
        let input = self.read_input(prompt, keep, self.redact);
        self.command_line_number = self.line_number;
        if let Input::Given(line) = &input {
            self.password_pending = expects_password_line(line, self.redact);
            if let Some(space) = UnusualSpace::find(line) {
                self.blame(&space.to_string());
            }
        }
        input
    }

    fn answer(&mut self, prompt: &str) -> Input<String> {
        // Redact the answer, because the line may have been meant as a command with a password.
        self.read_input(prompt, |line| !starts_with_hash(line), self.redact)
    }

    fn choose(&mut self, prompt: &str, is_answer: &dyn Fn(&str) -> bool) -> Option<Input<String>> {
        if self.signals.caught().is_some() {
            return Some(Input::Ended);
        }
        match self.next_line_after_prompt(prompt, |line| !starts_with_hash(line)) {
            RawLine::Line(line) if !line.trim().is_empty() && !is_answer(&line) => {
                self.pushed_back = Some(line);
                None
            }
            read => Some(self.echo_line(read, self.redact)),
        }
    }

    fn secret(&mut self, prompt: &str) -> Input<Secret> {
        self.password_pending = false;
        let hidden = (self.echoed_by == EchoedBy::Terminal).then(NoEcho::on_stdin);
        let input = self.read_input(prompt, |_| true, |_| String::new());
        if hidden.is_some() {
            // The Enter after the password was not echoed either.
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

    fn blame(&mut self, message: &str) {
        self.report_at(self.command_line_number, message);
    }

    fn advise(&mut self, message: &str) {
        if self.origin.is_some() {
            report(message);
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
