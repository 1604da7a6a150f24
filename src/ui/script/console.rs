//! Makes a script a [`Console`](crate::ui::Console): each kind of input and of message.

use std::io::{self, Read, Write};
use std::mem;
use std::rc::Rc;

use super::{EchoedBy, Origin, Progress, Script, UnlessDirective};
use crate::ui::diagnostics::report_advice;
use crate::ui::line::{RawLine, is_directive, starts_with_hash};
use crate::ui::line_rules::is_spaced_comment;
use crate::ui::type_ahead::{TypeAhead, unread_bytes};
use crate::ui::{
    Audience, ConsoleInput, ConsoleOutput, Event, Input, InputKind, InputStatus, Message, NoEcho, Place,
    REHEARSAL, Reader, Reply, StandardInput,
};
use files::UnusualSpace;

impl<R: Read, W: Write> ConsoleInput for Script<R, W> {
    fn read(&mut self, prompt: &str, kind: InputKind<'_>) -> Reply {
        if matches!(kind, InputKind::Command { .. } | InputKind::Continuation(_)) {
            self.signals.set_running(false);
        }
        let read = match kind {
            _ if self.signals.caught().is_some() => Ok(Some(Input::Ended)),
            InputKind::Command { .. } | InputKind::Continuation(_) => {
                self.read_command_line(prompt).map(Some)
            }
            InputKind::Text => {
                // The answer may be a file's name that begins with `#`, so a comment needs a space after its `#` here.
                let read = self
                    .next_line_after_prompt(prompt, |line| !is_spaced_comment(line) && !is_directive(line));
                // Redact the answer, because the line may have been meant as a command with a password.
                self.echo_answer(read, self.redact).map(Some)
            }
            InputKind::Choice { is_answer, is_leftover } => self.read_choice(prompt, is_answer, is_leftover),
            InputKind::Password => self.read_unechoed(prompt).map(Some),
            InputKind::Unrun => Ok(Some(self.next_unrun_line().map_or(Input::Ended, Input::Given))),
            InputKind::NextSession => self.next_session_directive().map_or(Ok(Some(Input::Ended)), Err),
        };
        self.is_prompt_open &= read.is_err();
        read.map_or_else(Reply::Directive, |input| input.map_or(Reply::NoAnswer, Reply::Input))
    }

    fn notify(&mut self, event: Event<'_>) {
        match event {
            Event::SessionBegins(rules) => {
                self.passwords.rules = Some(Rc::clone(&rules.lines));
                self.passwords.missing = rules.missing_password;
                self.redact = rules.redact;
                self.is_answer = rules.is_answer;
                self.directives.support.clone_from(&rules.directives);
            }
            Event::CommandBegins => {
                self.signals.set_running(true);
                self.is_in_command = !self.is_quitting;
            }
            Event::CommandEnds => self.is_in_command = false,
            Event::Failed => self.watch_terminal(|it, waiting| it.note_failure(waiting)),
            Event::Halted => {
                self.progress.note_session_end();
                self.passwords.begun = None;
                if mem::take(&mut self.is_prompt_open) {
                    self.echo("\n");
                }
            }
            Event::CommandsListed => {}
        }
    }

    fn status(&self) -> InputStatus {
        InputStatus {
            signal: self.signals.caught(),
            is_lost: self.lost,
            standard_input: match self.origin {
                Some(Origin::StandardInput) => StandardInput::ThisSource,
                _ if self.has_stdin_source => StandardInput::OtherSource,
                _ => StandardInput::Free,
            },
            is_attended: self.echoed_by == EchoedBy::Terminal && self.type_ahead.is_attended(),
            is_masked: self.passwords.is_masked,
            rejected: self.passwords.rejected_line.clone(),
            left_out: self.directives.left_out.clone(),
        }
    }

    fn place(&self) -> Option<Place> {
        (self.echoed_by == EchoedBy::Console).then(|| self.place_of(self.command_line_number))
    }

    fn progress(&self) -> Option<&Progress> {
        Some(&self.progress)
    }

    fn expects_every_prompt(&self) -> bool {
        false
    }
}

impl<R: Read, W: Write> ConsoleOutput for Script<R, W> {
    fn show(&mut self, message: Message<'_>) {
        match message {
            Message::Text(text) | Message::List(text) => {
                self.watch_terminal(|it, waiting| it.before_output(waiting));
                self.write(|output| output.print(text));
            }
            Message::Record(make) => self.write(|output| output.record(make)),
            Message::Failure(text) => self.report_at(self.command_line_number, text),
            Message::Advice(text) | Message::Hint(text) | Message::Warning(text) if self.origin.is_some() => {
                report_advice(text);
            }
            Message::Waiting(..) | Message::Advice(_) | Message::Hint(_) | Message::Warning(_) => {}
        }
    }

    fn audience(&self) -> Audience {
        let reader = match self.origin {
            None => Reader::Itself,
            Some(_) if self.output.is_separate() => Reader::Parser,
            Some(_) => Reader::Log,
        };
        Audience { reader, ..Audience::default() }
    }
}

impl<R: Read, W: Write> Script<R, W> {
    fn read_command_line(&mut self, prompt: &str) -> UnlessDirective<Input<String>> {
        self.watch_terminal(|it, waiting| it.before_command(waiting));
        self.progress.note_reading();
        // Behind `| tee`, a person types the lines, and must not take a rehearsal for the real run.
        let is_typed_rehearsal = self.echoed_by == EchoedBy::Terminal && files::rehearsal::is_active();
        let marked = (is_typed_rehearsal && !prompt.is_empty()).then(|| format!("[{REHEARSAL}]\n{prompt}"));
        let input = self.read_command(marked.as_deref().unwrap_or(prompt))?;
        self.command_line_number = self.line_number;
        self.is_quitting = matches!(&input, Input::Given(line) if self.is_quit(line));
        self.note_progress(&input);
        if let Input::Given(line) = &input
            && let Some(space) = UnusualSpace::find(line)
        {
            self.report_failure(&space.to_string());
        }
        Ok(input)
    }

    /// Returns `None` if the next line is no answer. A line that is typed at the prompt is never skipped.
    fn read_choice(
        &mut self,
        prompt: &str,
        is_answer: &dyn Fn(&str) -> bool,
        is_leftover: &dyn Fn(&str) -> bool,
    ) -> UnlessDirective<Option<Input<String>>> {
        let is_typed = self.echoed_by == EchoedBy::Terminal;
        let is_wanted = |line: &str| !starts_with_hash(line) && (is_typed || !is_leftover(line));
        match self.next_line_after_prompt(prompt, is_wanted) {
            RawLine::Line(line) if !line.trim().is_empty() && !is_answer(&line) => {
                self.pushed_back = Some(RawLine::Line(line));
                Ok(None)
            }
            read => self.echo_answer(read, self.redact).map(Some),
        }
    }

    fn read_unechoed(&mut self, prompt: &str) -> UnlessDirective<Input<String>> {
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

    /// If the lines are typed, calls `update` with the function that looks for waiting input.
    fn watch_terminal(&mut self, update: impl FnOnce(&mut TypeAhead, &dyn Fn() -> usize)) {
        if self.echoed_by == EchoedBy::Terminal {
            // A line that was put back is a command, whose length does not matter.
            let held = if self.has_pushed_back() { usize::MAX } else { self.input.buffer().trim().len() };
            update(&mut self.type_ahead, &|| held.saturating_add(unread_bytes(io::stdin())));
        }
    }
}
