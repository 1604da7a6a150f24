//! The console for scripts, which have one command per line. A prompt is answered by the next line.
//!
//! A line that begins with `#` is a comment. A line that begins with `#!` is a *directive*, which goes to the listener
//! that [`Console::on_comment`] has set. A directive can end the session, for example to start another tool, which then
//! reads the remaining lines.

mod carry_over;
mod directives;
mod file;
mod input;
mod output;
mod passwords;
mod progress;
mod sources;

use std::borrow::Cow;
use std::collections::VecDeque;
use std::io::{self, IsTerminal, Write};
use std::rc::Rc;

use super::diagnostics::{report, report_advice};
use super::line::{RawLine, is_directive, starts_with_hash};
use super::line_rules::is_spaced_comment;
use super::no_echo::NoEcho;
use super::sanitize::shown;
use super::signals::SignalWatch;
use super::{Console, DirectiveSupport, Input, IsAnswer, LineRules, OnComment, Redact};
use directives::{DirectiveLine, Directives};
use files::{AccessError, TextReader, UnusualSpace};
use input::Waiting;
use output::Output;
use passwords::Passwords;
use protocol::Secret;

pub(crate) use carry_over::CarryOver;
pub(crate) use file::{read_script, warn_of_spaces};
pub(crate) use input::has_reported_unusable_file;
pub(super) use output::Format;
pub(crate) use passwords::{MissingPassword, NOT_A_PASSWORD};
pub(crate) use progress::Progress;
pub(super) use sources::open_file;
pub(crate) use sources::{ScriptDirectory, Source};

/// The maximum number of lines that a script passes over: in search of another session after `quit`, or after its
/// output has been closed. Without a limit, input from a program such as `yes` would never end.
const MAX_SKIPPED: usize = 10_000;

/// Reads a script, and prints the session as a terminal would show it, with secrets redacted.
pub struct Script<R, W> {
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
    /// The line number of the last command.
    command_line_number: usize,
    signals: SignalWatch,
    /// A command that was read in place of an answer, and is to be returned next.
    pushed_back: Option<String>,
    passwords: Passwords,
    on_comment: OnComment,
    /// Set once the directive listener has ended the session.
    is_halted: bool,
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
            command_line_number: 0,
            signals: SignalWatch::default(),
            pushed_back: None,
            passwords: Passwords::default(),
            on_comment: Box::new(|_| true),
            is_halted: false,
            directives: Directives::default(),
            progress: Progress::default(),
        }
    }

    /// Returns a new script with this one's input and settings, which writes to `output` in this format.
    pub(super) fn with_output<V: Write>(self, output: V, format: Format) -> Script<R, V> {
        Script {
            input: self.input,
            later_sources: self.later_sources,
            is_in_file: self.is_in_file,
            has_stdin_source: self.has_stdin_source,
            precedes_prompt: self.precedes_prompt,
            directory: self.directory,
            carry_over: self.carry_over,
            output: Output::new(output, format),
            redact: self.redact,
            is_answer: self.is_answer,
            echoed_by: self.echoed_by,
            after_return: self.after_return,
            lost: self.lost,
            closed_at: self.closed_at,
            is_in_command: self.is_in_command,
            is_quitting: self.is_quitting,
            origin: self.origin,
            line_number: self.line_number,
            command_line_number: self.command_line_number,
            signals: self.signals,
            pushed_back: self.pushed_back,
            passwords: self.passwords,
            on_comment: self.on_comment,
            is_halted: self.is_halted,
            directives: self.directives,
            progress: self.progress,
        }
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

    /// Returns the sanitized name under which failed lines are reported, or `None` if they are not reported.
    pub(crate) fn name(&self) -> Option<Cow<'_, str>> {
        match (&self.origin, self.echoed_by) {
            (Some(Origin::Named(name)), _) => Some(shown(name)),
            (Some(Origin::StandardInput), EchoedBy::Console) => Some("stdin".into()),
            // A person who types the commands sees the failure anyway.
            (Some(Origin::StandardInput), EchoedBy::Terminal) | (None, _) => None,
        }
    }

    /// Returns the script's name with a line number, unless failed lines are not reported.
    fn place(&self, line: usize) -> Option<String> {
        self.name().map(|name| format!("{name}:{line}"))
    }

    /// Notes what has been read in place of a command.
    fn note_progress(&self, input: &Input<String>) {
        match input {
            Input::Ended if self.is_halted || self.lost => {}
            Input::Ended => self.progress.note_end(),
            Input::Given(_) if self.is_quitting => self.progress.note_end(),
            Input::Given(line) if self.is_blank(line) => {}
            Input::Given(_) | Input::Interrupted => self.progress.note_command(self.place(self.line_number)),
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
        while !self.is_halted {
            match self.next(Waiting::Allowed) {
                RawLine::Line(line) if !is_wanted(&line) => {
                    if is_directive(&line) {
                        self.directives.queued.push_back(DirectiveLine { number: self.line_number, line });
                    }
                }
                // A comment may be in any encoding, but an undecodable directive must be reported.
                RawLine::Rejected(line, _) if !is_wanted(&line) && !is_directive(&line) => {}
                read => return read,
            }
        }
        RawLine::End
    }

    fn echo(&mut self, text: &str) {
        self.write(|output| output.echo(text));
    }

    fn write_prompt(&mut self, prompt: &str) {
        self.write(|output| output.prompt(prompt));
    }

    /// Runs the directives above the line that a command's prompt has read, and then echoes that line.
    fn echo_answer(&mut self, read: RawLine, redact: impl Fn(&str) -> String) -> Input<String> {
        self.run_directives_at_prompt(&read);
        self.echo_line(read, redact)
    }

    /// Puts a line back, because a directive above it has ended the session.
    fn leave_for_next_session(&mut self, read: RawLine) {
        if let RawLine::Line(line) = read {
            self.pushed_back = Some(line);
        }
    }

    /// Echoes the redacted line after its prompt. The directives above the line must have run.
    fn echo_line(&mut self, read: RawLine, redact: impl Fn(&str) -> String) -> Input<String> {
        if self.is_halted {
            self.leave_for_next_session(read);
            self.echo("\n");
            return Input::Ended;
        }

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

impl<R: io::Read, W: Write> Console for Script<R, W> {
    fn line(&mut self, prompt: &str) -> Input<String> {
        self.signals.set_running(false);
        if self.signals.caught().is_some() {
            return Input::Ended;
        }
        if !self.is_halted {
            self.progress.note_reading();
        }
        let input = self.read_command(prompt);
        self.command_line_number = self.line_number;
        self.is_quitting = matches!(&input, Input::Given(line) if self.is_quit(line));
        self.note_progress(&input);
        if let Input::Given(line) = &input
            && let Some(space) = UnusualSpace::find(line)
        {
            self.report_failure(&space.to_string());
        }
        input
    }

    fn answer(&mut self, prompt: &str) -> Input<String> {
        if self.signals.caught().is_some() {
            return Input::Ended;
        }
        // The answer may be a file's name that begins with `#`, so a comment needs a space after its `#` here.
        let is_answer = |line: &str| !is_spaced_comment(line) && !is_directive(line);
        let read = self.next_line_after_prompt(prompt, is_answer);
        // Redact the answer, because the line may have been meant as a command with a password.
        self.echo_answer(read, self.redact)
    }

    fn choose(&mut self, prompt: &str, is_answer: &dyn Fn(&str) -> bool) -> Option<Input<String>> {
        self.choose_skipping(prompt, is_answer, &|_| false)
    }

    fn choose_skipping(
        &mut self,
        prompt: &str,
        is_answer: &dyn Fn(&str) -> bool,
        is_leftover: &dyn Fn(&str) -> bool,
    ) -> Option<Input<String>> {
        if self.signals.caught().is_some() {
            return Some(Input::Ended);
        }

        let is_typed = self.echoed_by == EchoedBy::Terminal;
        let is_wanted = |line: &str| !starts_with_hash(line) && (is_typed || !is_leftover(line));
        match self.next_line_after_prompt(prompt, is_wanted) {
            RawLine::Line(line) if !line.trim().is_empty() && !is_answer(&line) => {
                self.pushed_back = Some(line);
                None
            }
            read => Some(self.echo_answer(read, self.redact)),
        }
    }

    fn secret(&mut self, prompt: &str) -> Input<Secret> {
        if self.signals.caught().is_some() {
            return Input::Ended;
        }
        let no_echo = (self.echoed_by == EchoedBy::Terminal).then(NoEcho::on_stdin);
        self.output.prompt_stream = self.passwords.prompt_stream;
        let input = self.read_password(prompt);
        if no_echo.is_some() && !self.has_pushed_back() {
            // The Enter after the password was not echoed either.
            self.echo("\n");
        }
        self.output.prompt_stream = None;
        input
    }

    #[expect(private_interfaces, reason = "only this crate's tools have such rules")]
    fn expect_commands(&mut self, rules: Rc<dyn LineRules>, missing: MissingPassword) {
        self.passwords.rules = Some(rules);
        self.passwords.missing = missing;
    }

    fn rejected_line(&self) -> Option<Secret> {
        self.passwords.rejected_line.clone()
    }

    fn last_command_line_number(&self) -> Option<usize> {
        Some(self.command_line_number)
    }

    #[expect(private_interfaces, reason = "only this crate's programs report the progress")]
    fn progress(&self) -> Option<&Progress> {
        Some(&self.progress)
    }

    fn masks_line(&self) -> bool {
        self.passwords.is_masked
    }

    fn print(&mut self, text: &str) {
        self.write(|output| output.print(text));
    }

    fn record(&mut self, make: &mut dyn FnMut(&str) -> String) {
        self.write(|output| output.record(make));
    }

    fn report_failure(&mut self, message: &str) {
        self.report_at(self.command_line_number, message);
    }

    fn advise(&mut self, message: &str) {
        if self.origin.is_some() {
            report_advice(message);
        }
    }

    fn has_diagnostics(&self) -> bool {
        self.origin.is_some()
    }

    fn is_aws_compatible(&self) -> bool {
        false
    }

    fn may_name_password(&self) -> bool {
        !io::stderr().is_terminal()
    }

    fn prints_only_answers(&self) -> bool {
        self.output.is_separate()
    }

    fn skip_to_directive(&mut self, is_wanted: fn(&str) -> bool) {
        self.run_next_directive(is_wanted);
    }

    fn support_directives(&mut self, support: DirectiveSupport) {
        self.directives.support = Some(support);
    }

    fn on_comment(&mut self, listener: OnComment) {
        self.on_comment = listener;
    }

    fn resume(&mut self, redact: Redact, is_answer: IsAnswer) {
        self.is_halted = false;
        self.redact = redact;
        self.is_answer = is_answer;
    }

    fn begin_command(&mut self) {
        self.signals.set_running(true);
        self.is_in_command = !self.is_quitting;
    }

    fn end_command(&mut self) {
        self.is_in_command = false;
    }

    fn ended_by(&self) -> Option<i32> {
        self.signals.caught()
    }

    fn reads_standard_input(&self) -> bool {
        self.origin == Some(Origin::StandardInput) || self.has_stdin_source
    }

    fn is_in_named_source(&self) -> bool {
        matches!(self.origin, Some(Origin::Named(_)))
    }

    fn is_lost(&self) -> bool {
        self.lost
    }
}

#[cfg(test)]
mod tests;
