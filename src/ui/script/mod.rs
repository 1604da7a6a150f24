//! The console for scripts, which have one command per line. A prompt is answered by the next line.
//!
//! A line that begins with `#` is a comment. A line that begins with `#!` is a *directive*, which the script returns
//! when it is due. A directive can end the session, for example to start another tool, which then reads the remaining
//! lines.

mod carry_over;
mod console;
mod directives;
mod file;
mod input;
mod output;
mod passwords;
mod preview;
mod progress;
mod sources;

use std::borrow::Cow;
use std::collections::VecDeque;
use std::io::{self, IsTerminal, Write};

use super::diagnostics::report;
use super::line::{RawLine, is_directive};
use super::sanitize::shown;
use super::signals::SignalWatch;
use super::type_ahead::TypeAhead;
use super::{DirectiveLine, Input, IsAnswer, Place, Redact};
use directives::Directives;
use files::{AccessError, TextReader};
use input::Waiting;
use output::Output;
use passwords::Passwords;

pub(crate) use carry_over::CarryOver;
pub(crate) use file::{read_script, warn_of_spaces};
pub(crate) use input::has_reported_unusable_file;
pub(super) use output::Format;
pub(crate) use passwords::{MissingPassword, NOT_A_PASSWORD};
pub(crate) use preview::Preview;
pub use progress::Progress;
pub(super) use sources::open_file;
pub(crate) use sources::{ScriptDirectory, Source};

/// The maximum number of lines that a script passes over: in search of another session after `quit`, or after its
/// output has been closed. Without a limit, input from a program such as `yes` would never end.
const MAX_SKIPPED: usize = 10_000;

/// Reads a script, and prints the session as a terminal would show it, with secrets redacted.
pub struct Script<R = Box<dyn io::Read>, W = Box<dyn Write>> {
    input: TextReader<R>,
    /// The sources that follow `input`.
    later_sources: VecDeque<Source<R>>,
    /// Set if `input` is a [`Source`] that is a file, which its own `quit` ends.
    is_in_file: bool,
    /// Set if any [`Source`] is standard input, even one that has been read already.
    has_stdin_source: bool,
    /// Set if a person's prompt follows the script, as with `--prompt`.
    precedes_prompt: bool,
    directory: ScriptDirectory,
    carry_over: CarryOver,
    output: Output<W>,
    redact: Redact,
    is_answer: IsAnswer,
    echoed_by: EchoedBy,
    /// Set after a `\r`, so that a following line feed counts as part of the same line ending.
    after_return: bool,
    /// Set once input or output has failed, which ends the script.
    lost: bool,
    /// Set if standard output is a pipe that was closed between two commands. The value is the number of lines that had
    /// been read by then.
    closed_at: Option<usize>,
    /// Set while a command is printing its results, so that a closed pipe means that a result is lost.
    is_in_command: bool,
    /// Set if the last line ends the session, and so has no result that could be lost.
    is_quitting: bool,
    /// `None` for a script without a name, as in a recording. That script reports no failed lines and gives no advice.
    origin: Option<Origin>,
    /// The number of lines read so far.
    line_number: usize,
    /// The number of the line after which the input seems to end for now.
    last_line: usize,
    /// The line number of the last command.
    command_line_number: usize,
    signals: SignalWatch,
    /// A line that is to be read again: a command in place of an answer, or the line below a directive.
    pushed_back: Option<RawLine>,
    passwords: Passwords,
    /// Set from printing a prompt until it gets its line, so that a directive does not repeat the prompt.
    is_prompt_open: bool,
    /// Used only if the lines are typed at a terminal, as they are in a session behind `tee`.
    type_ahead: TypeAhead,
    directives: Directives,
    progress: Progress,
}

/// The source of a script, as named in reports of failed lines.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Origin {
    /// Standard input.
    StandardInput,
    /// A named source, such as a file.
    Named(String),
}

/// What a prompt has read, or else a directive that is due first.
type UnlessDirective<T> = Result<T, DirectiveLine>;

/// The party that echoes a line after its prompt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EchoedBy {
    /// The console prints the line.
    Console,
    /// The terminal has echoed the line while it was typed.
    Terminal,
}

pub(super) fn stdin_echo() -> EchoedBy {
    if io::stdin().is_terminal() { EchoedBy::Terminal } else { EchoedBy::Console }
}

impl<R: io::Read, W: Write> Script<R, W> {
    /// Creates a console that reads its lines from `input`.
    pub fn new(input: R, output: W, redact: Redact, echoed_by: EchoedBy) -> Self {
        Self {
            input: TextReader::new(input),
            later_sources: VecDeque::new(),
            is_in_file: false,
            has_stdin_source: false,
            precedes_prompt: false,
            directory: ScriptDirectory::default(),
            carry_over: CarryOver::default(),
            output: Output::new(output, Format::Text),
            redact,
            is_answer: |_| false,
            echoed_by,
            after_return: false,
            lost: false,
            closed_at: None,
            is_in_command: false,
            is_quitting: false,
            origin: None,
            line_number: 0,
            last_line: usize::MAX,
            command_line_number: 0,
            signals: SignalWatch::default(),
            pushed_back: None,
            passwords: Passwords::default(),
            is_prompt_open: false,
            type_ahead: TypeAhead::default(),
            directives: Directives::default(),
            progress: Progress::default(),
        }
    }

    /// Makes the script write to `output` in this format.
    #[must_use]
    pub(super) fn with_output(self, output: W, format: Format) -> Self {
        Self { output: Output::new(output, format), ..self }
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

    /// Makes the script skip answers to prompts that did not appear, such as a `y` where the next command is due.
    #[must_use]
    pub(crate) fn skipping_answers(self, is_answer: IsAnswer) -> Self {
        Self { is_answer, ..self }
    }

    /// Returns whether a prompt has declined the last line that was read, so that the line will be read again.
    pub(crate) fn has_pushed_back(&self) -> bool {
        self.pushed_back.is_some()
    }

    /// Makes the input seem to end after the line with this number, until the next call.
    pub(crate) fn read_until(&mut self, last_line: usize) {
        self.last_line = last_line;
    }

    /// Returns the number of the last line that was read. The real end of the input counts as a line.
    pub(crate) fn line_number(&self) -> usize {
        self.line_number
    }

    /// Returns the sanitized name under which failed lines are reported, or `None` if they are not reported.
    pub(crate) fn name(&self) -> Option<Cow<'_, str>> {
        match (&self.origin, self.echoed_by) {
            (Some(Origin::Named(name)), _) => Some(shown(name)),
            (Some(Origin::StandardInput), EchoedBy::Console) => Some("stdin".into()),
            // A person who types the commands sees the failure anyway.
            (Some(Origin::StandardInput), EchoedBy::Terminal) | (None, _) => None,
        }
    }

    fn place_of(&self, line: usize) -> Place {
        Place { source: self.name().map(String::from), line }
    }

    /// Notes what has been read in place of a command.
    fn note_progress(&self, input: &Input<String>) {
        match input {
            Input::Ended if self.lost => {}
            Input::Ended => self.progress.note_end(),
            Input::Given(_) if self.is_quitting => self.progress.note_end(),
            Input::Given(line) if self.is_blank(line) => {}
            Input::Given(_) | Input::Interrupted => {
                self.progress.note_command(self.place_of(self.line_number).shown());
            }
        }
    }

    /// Prints a message to standard error, prefixed with the script's name and a line number.
    fn report_at(&self, line: usize, message: &str) {
        let Some(name) = self.name() else { return };
        match line {
            // No line has been read, so the command came from the program's arguments.
            0 => report(message),
            line => report(&format!("{name}:{line}: {message}")),
        }
    }

    /// Prints a prompt, and reads lines until `is_wanted` accepts one. Directives among the skipped lines are queued.
    fn next_line_after_prompt(&mut self, prompt: &str, mut is_wanted: impl FnMut(&str) -> bool) -> RawLine {
        self.write_prompt(prompt);
        loop {
            match self.next(Waiting::Allowed) {
                RawLine::Line(line) if !is_wanted(&line) => {
                    if is_directive(&line) {
                        self.directives.queued.push_back((self.line_number, line));
                    }
                }
                // A comment may be in any encoding, but an undecodable directive must be reported.
                RawLine::Rejected(line, _) if !is_wanted(&line) && !is_directive(&line) => {}
                read => return read,
            }
        }
    }

    fn echo(&mut self, text: &str) {
        self.write(|output| output.echo(text));
    }

    fn write_prompt(&mut self, prompt: &str) {
        if !self.is_prompt_open && !prompt.is_empty() {
            self.is_prompt_open = true;
            self.write(|output| output.prompt(prompt));
        }
    }

    /// Echoes the line that a command's prompt has read, once the directives above it have run.
    fn echo_answer(
        &mut self,
        read: RawLine,
        redact: impl Fn(&str) -> String,
    ) -> UnlessDirective<Input<String>> {
        let read = self.after_directives(read)?;
        Ok(self.echo_line(read, redact))
    }

    /// Echoes the redacted line after its prompt.
    fn echo_line(&mut self, read: RawLine, redact: impl Fn(&str) -> String) -> Input<String> {
        match read {
            RawLine::Line(line) => {
                if self.echoed_by == EchoedBy::Console {
                    self.echo(&format!("{}\n", super::redact_complete_line(redact, &line)));
                }
                // A command must not run if its output cannot be written.
                if self.is_cut_off(&line) {
                    self.lost = true;
                }
                if self.lost { Input::Ended } else { Input::Given(line) }
            }
            RawLine::Rejected(_, reason) => {
                if self.output.reject(&format!("Line ignored: {reason}\n")).is_err() {
                    self.lost = true;
                }
                // The reason for NUL characters begins with "has". The others lack a verb, as in "not valid UTF-8".
                let verb = if matches!(reason, AccessError::Nul) { "" } else { "is " };
                self.report_at(self.line_number, &format!("the line {verb}{reason}"));
                Input::Interrupted
            }
            RawLine::End => {
                self.echo("\n");
                Input::Ended
            }
        }
    }
}

#[cfg(test)]
mod tests;
