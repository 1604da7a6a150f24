//! Makes the player a [`Console`](crate::ui::Console): when a tool shows a prompt, this file finds the line that
//! answers it.
//!
//! A transcript shows each prompt with its input. A Markdown [page](crate::transcript#terms) may leave prompts out. A
//! page may also give input without prompts, in *run lines*: the block below `#! run`, or a hidden `#! run COMMAND`.

use std::cell::RefCell;

use files::Protection;
use protocol::Secret;

use super::{PlayedAs, Player, Stage, Timing};
use crate::runner::directive_summary;
use crate::transcript::compare::failure_words::shows_failure;
use crate::transcript::compare::part::Strictness;
use crate::transcript::journal::Command;
use crate::transcript::line::{
    LineKind, is_command_input, is_confirmation, is_password_prompt, option_answer, strip_prompt, tool_of,
};
use crate::transcript::parsed::Source;
use crate::ui::{
    Audience, ConsoleInput, ConsoleOutput, Event, Input, InputKind, InputStatus, Message, Place, Progress,
    Reader, Reply, Screen,
};

/// The screen of a session that is played as a human's. The real size is not known, so this screen is large enough that
/// nothing is condensed to fit it.
const SCREEN: Screen = Screen { rows: 10_000, columns: 1_000 };

impl<S: Stage> Player<S> {
    /// Returns the index of the next line that has this prompt, and the text after the prompt. The search for a command
    /// covers the rest of the session's lines. The search for other input ends at the next command.
    fn find(&self, prompt: &str, wanted: LineKind) -> Option<(usize, String)> {
        let (at, _, typed) = self.find_any(&[prompt], wanted)?;
        Some((at, typed))
    }

    /// Works like [`find`](Self::find) for the next line that has any of these prompts, and also returns that prompt.
    /// If the line fits several prompts, the first of them counts.
    fn find_any<'p>(&self, prompts: &[&'p str], wanted: LineKind) -> Option<(usize, &'p str, String)> {
        let mut lookalikes = self.lookalikes();
        for at in self.next..self.end {
            let parsed = self.parsed_lines.get(at)?;
            let line = parsed.text.as_str();
            let looks_like = parsed.kind;
            let kind = lookalikes.kind(line, looks_like);
            let is_unprompted = parsed.source != Source::Prompted;
            let found = match kind {
                // The command has printed this line, which only looks like input, as a key's label can.
                _ if kind != looks_like => None,
                LineKind::Command(_) if !matches!(wanted, LineKind::Command(_)) => return None,
                // The command of a run line has no prompt of its own, so it matches any command prompt of its tool:
                // `server0>` as well as `aws-cloudhsm>`.
                LineKind::Command(_) if is_unprompted && kind == wanted => {
                    prompts.first().copied().zip(parsed.prompted().map(|(_, typed)| typed))
                }
                LineKind::Unanswered | LineKind::Input | LineKind::Unrecognized => None,
                _ => prompts.iter().find_map(|prompt| {
                    let typed = strip_prompt(line, prompt).or(strip_prompt(line, prompt.trim_end()))?;
                    Some((*prompt, typed))
                }),
            };

            if let Some((prompt, typed)) = found {
                // A terminal shows the session's state beside the command. In a copied session, blanks may remain where
                // the state was erased. They must not follow the backslash that continues a command.
                let typed =
                    if self.kind(at + 1) == LineKind::Continuation { typed.trim_end() } else { typed };
                return Some((at, prompt, typed.trim_prefix(' ').to_owned()));
            }
        }
        None
    }

    /// Consumes the lines up to the next occurrence of this prompt, and returns the input there, or `None` if the
    /// prompt does not occur. Returns `Input::Ended` if the run must stop.
    fn read_input(&mut self, prompt: &str, wanted: LineKind) -> Option<Input<String>> {
        loop {
            if self.stage.is_cancelled() {
                return Some(Input::Ended);
            }
            let (at, typed) = self.find(prompt, wanted)?;
            self.consume(at, Timing::InSession);
            if self.has_ended_early() {
                return Some(Input::Ended);
            }
            self.record_typed_line(at, prompt, &typed);
            // If a directive was typed at the prompt, run it and read again, as a terminal does. A password, however,
            // may begin with `#!`.
            if LineKind::of(&typed) != LineKind::Directive || is_password_prompt(prompt) {
                return Some(self.input(&typed));
            }
            self.journal.run_directive(self.next, &typed, &mut self.stage);
        }
    }

    /// Records the line at this index as typed, and moves past it. The line keeps the file's spelling, except that an
    /// exact comparison restores the blank at the end of a prompt.
    fn record_typed_line(&mut self, at: usize, prompt: &str, typed: &str) {
        let shown = format!("{prompt}{typed}");
        let is_exact = self.evaluation.comparison.strictness == Strictness::Exact && prompt.ends_with(' ');
        self.journal.log().keep(if is_exact { &shown } else { self.line_at(at) });
        self.next = at + 1;
    }

    /// Converts typed text to input: `^D` ends the input, and `^C` at the end of a line cancels that line.
    fn input(&self, typed: &str) -> Input<String> {
        // A line that was copied from the screen may have blanks after `^C` or `^D`.
        match typed.trim_end() {
            "^D" => Input::Ended,
            abandoned if abandoned.ends_with("^C") => Input::Interrupted,
            _ => Input::Given(self.stage.typed(typed)),
        }
    }

    /// Answers a prompt of a command. `is_answer` tells which run lines can be meant for it.
    fn respond(&mut self, prompt: &str, is_answer: &dyn Fn(&str) -> bool) -> Input<String> {
        debug_assert!(LineKind::of(prompt) == LineKind::Answer, "{prompt:?} is missing from PROMPTS");
        if is_confirmation(prompt)
            && let Some(command) = self.journal.log().running()
        {
            command.has_confirmation = true;
        }
        if self.form.may_omit_answers() {
            return self.respond_in_page(prompt, is_answer);
        }
        self.read_input(prompt, LineKind::Answer).unwrap_or_else(|| self.answer_by_option_or_cancel(prompt))
    }

    /// Handles a prompt that the transcript does not answer. An option such as `--yes` may answer it. Otherwise the
    /// prompt gets Ctrl-C if more commands follow, so that the session continues, and Ctrl-D if none does.
    fn answer_by_option_or_cancel(&mut self, prompt: &str) -> Input<String> {
        if let Some(answer) = option_answer(prompt, self.options) {
            self.journal.print(&format!("{prompt}{answer}\n"));
            return Input::Given(answer.to_owned());
        }

        self.journal.log().note_unanswered(prompt);
        let has_command = (self.next..self.end).any(|at| matches!(self.kind(at), LineKind::Command(_)));
        let (key, input) = if has_command { ("^C", Input::Interrupted) } else { ("^D", Input::Ended) };
        self.journal.print(&format!("{prompt}{key}\n"));
        input
    }

    /// Answers a prompt in a page, which may show the prompt with its answer, show it without an answer, or omit it.
    /// The answer that the page shows comes first, then the next run line, and then a default.
    fn respond_in_page(&mut self, prompt: &str, is_answer: &dyn Fn(&str) -> bool) -> Input<String> {
        let run_input = self.take_run_input(is_answer);
        // If the run line declines where the shown answer accepts, or the reverse, then the run line counts.
        let contradicts_run_input = |(_, shown): (usize, String)| {
            run_input.as_ref().is_some_and(|(line, _)| declines(prompt, line) != declines(prompt, &shown))
        };
        if !self.find(prompt, LineKind::Answer).is_some_and(contradicts_run_input)
            && let Some(input) = self.read_input(prompt, LineKind::Answer)
        {
            return self.noting_refusal(prompt, input);
        }

        let is_unanswered_prompt = |at: &usize| {
            self.kind(*at) == LineKind::Unanswered
                && strip_prompt(self.line_at(*at), prompt.trim_end()).is_some()
        };
        let unanswered_prompt = self.before_next_command().find(is_unanswered_prompt);
        if let Some(at) = unanswered_prompt {
            self.consume(at, Timing::InSession);
            self.keep(at..at + 1);
        }

        match run_input {
            _ if self.has_ended_early() => Input::Ended,
            // Readers do not see a hidden answer, so it does not count as showing that the command was declined.
            Some((line, Source::Hidden)) => self.input(&line),
            Some((line, Source::RunBlock | Source::Prompted)) => {
                self.noting_refusal(prompt, self.input(&line))
            }
            None => self.default_answer(prompt),
        }
    }

    /// Returns `input` unchanged. If the input declines or cancels the prompt, also marks the running command as
    /// declined: the page then shows its readers that the command fails.
    fn noting_refusal(&self, prompt: &str, input: Input<String>) -> Input<String> {
        let is_accepted = matches!(&input, Input::Given(typed) if !declines(prompt, typed));
        if !is_accepted && let Some(command) = self.journal.log().running() {
            command.is_declined = true;
        }
        input
    }

    /// Takes the next run line, if `is_answer` accepts it, and returns the line with its source. The directives above
    /// the line run first.
    fn take_run_input(&mut self, is_answer: &dyn Fn(&str) -> bool) -> Option<(String, Source)> {
        let at = self.before_next_command().find(|at| self.kind(*at) == LineKind::Input)?;
        let line = self.line_at(at).to_owned();
        if !is_answer(&line) {
            return None;
        }
        self.journal.log().answers.push(Secret::new(line.clone()));
        self.erase(at);
        // Stop at the first line that is not blank, a comment or a directive.
        let lines_above =
            (self.next..at).take_while(|above| self.kind(*above).is_blank_comment_or_directive());
        let last_directive = lines_above.filter(|above| self.kind(*above).is_step()).last();
        if let Some(directive) = last_directive {
            self.consume(directive + 1, Timing::InSession);
        }
        Some((line, self.parsed_lines.get(at)?.source))
    }

    /// Answers a prompt for which the page has no answer, with the password that is known for the command, or by an
    /// option such as `--yes`. Without either, cancels the prompt and records why.
    fn default_answer(&mut self, prompt: &str) -> Input<String> {
        let answer = if is_password_prompt(prompt) {
            let password =
                self.parsed_lines.get(self.last_command).and_then(|parsed| parsed.password.as_ref());
            password.map(Secret::expose)
        } else {
            option_answer(prompt, self.options)
        };
        if let Some(answer) = answer {
            return Input::Given(answer.to_owned());
        }
        self.journal.log().note_unanswered(prompt);
        Input::Interrupted
    }

    /// Reads a command at whichever of these two prompts the file has next.
    fn read_command(&mut self, for_programs: &str, with_line_editing: &str) -> Input<String> {
        let wanted = LineKind::Command(tool_of(for_programs.trim_end()));
        // Most files have only one of the prompts. A separate search for the other prompt would read the rest of the
        // file before every command.
        let prompts = [for_programs, with_line_editing];
        let is_open = ![for_programs, ""].contains(&with_line_editing);
        let found = if is_open { self.find_any(&prompts, wanted) } else { None };
        let prompt = found.map_or(for_programs, |(_, prompt, _)| prompt);

        self.last_prompt = Some(prompt.to_owned());
        self.exhausted_at = None;
        let tool = tool_of(prompt.trim_end());
        let Some(input) = self.read_input(prompt, LineKind::Command(tool)) else {
            self.exhausted_at = Some(self.journal.mark());
            return Input::Ended;
        };

        if let Input::Given(line) = &input
            && is_command_input(prompt, line)
        {
            self.last_command = self.next - 1;
            let source =
                self.parsed_lines.get(self.last_command).map_or(Source::Prompted, |parsed| parsed.source);
            if self.form.assumes_directories() {
                // A page's command may write to a directory that the reader is meant to create, so a missing directory
                // is tolerated. But if the page shows the command failing, the missing directory may be the point.
                let expects_failure =
                    self.before_next_command().any(|at| shows_failure(self.line_at(at), line));
                Protection::assume_directories(!expects_failure);
            }
            if self.pause_line == Some(self.next) {
                self.is_paused = true;
                return Input::Ended;
            }
            self.shows_repeated_login = self.shows("Logged in again as ");
            self.journal.log().begin_command(Command { source, ..Command::typed(self.next, tool, line) });
        }
        input
    }

    /// Drops the run lines that answer prompts which have not appeared.
    fn skip_leftovers(&mut self, is_leftover: &dyn Fn(&str) -> bool) {
        let run_input = self.before_next_command().filter(|at| self.kind(*at) == LineKind::Input);
        let leftovers: Vec<usize> = run_input.take_while(|at| is_leftover(self.line_at(*at))).collect();
        leftovers.into_iter().for_each(|at| self.erase(at));
    }

    fn has_person(&self) -> bool {
        self.played_as == PlayedAs::Person || self.stage.has_person()
    }

    /// Returns whether one of the current command's remaining lines begins with this text.
    fn shows(&self, text: &str) -> bool {
        self.before_next_command().any(|at| self.line_at(at).trim_start().starts_with(text))
    }
}

/// Returns whether an answer declines a confirmation, or does not choose Retry after a server has failed.
fn declines(prompt: &str, typed: &str) -> bool {
    (is_confirmation(prompt) || prompt.starts_with("Retry"))
        && !typed.trim_start().starts_with(['y', 'Y', 'r', 'R'])
}

/// Several sessions may read from the same player. It returns no directives, but lets its stage run them, because they
/// also stand between the sessions, and between pieces of output.
impl<S: Stage> ConsoleInput for &RefCell<Player<S>> {
    fn read(&mut self, prompt: &str, kind: InputKind<'_>) -> Reply {
        let mut player = self.borrow_mut();
        Reply::Input(match kind {
            InputKind::Command { editing_prompt, .. } => player.read_command(prompt, editing_prompt),
            InputKind::Continuation(_) => {
                player.read_input(prompt, LineKind::Continuation).unwrap_or(Input::Ended)
            }
            InputKind::Text => player.respond(prompt, &|_| true),
            InputKind::Choice { is_answer, is_leftover } => {
                player.skip_leftovers(is_leftover);
                player.respond(prompt, is_answer)
            }
            InputKind::Password => match player.respond(prompt, &|_| true) {
                // With line editing, Ctrl-D at a password prompt only cancels the command.
                Input::Ended if player.played_as == PlayedAs::Person => Input::Interrupted,
                input => input,
            },
            InputKind::NextSession | InputKind::Unrun => Input::Ended,
        })
    }

    fn notify(&mut self, event: Event<'_>) {
        if matches!(event, Event::CommandsListed) {
            self.borrow().journal.log().hints.push(directive_summary());
        }
    }

    fn status(&self) -> InputStatus {
        InputStatus::default()
    }

    fn place(&self) -> Option<Place> {
        Some(Place { source: None, line: self.borrow().last_command + 1 })
    }

    fn progress(&self) -> Option<&Progress> {
        None
    }

    fn expects_every_prompt(&self) -> bool {
        let player = self.borrow();
        // A page asks for all of AWS's prompts by showing a Retry prompt.
        !player.has_person() && player.form.has_all_prompts(|| player.shows("Retry/"))
    }
}

impl<S: Stage> ConsoleOutput for &RefCell<Player<S>> {
    fn show(&mut self, message: Message<'_>) {
        let Player { journal, stage, .. } = &*self.borrow();
        match message {
            Message::Text(text) | Message::List(text) => journal.print(text),
            // Advice is output only if the stage says that a human has typed this session. Otherwise it is recorded as
            // a hint, which the file may have or omit.
            Message::Advice(text) | Message::Hint(text) | Message::Warning(text) => {
                if stage.has_person() {
                    journal.print(&format!("{text}\n"));
                } else {
                    journal.log().hints.push(text.to_owned());
                }
            }
            Message::Record(_) | Message::Waiting(..) | Message::Failure(_) => {}
        }
    }

    fn audience(&self) -> Audience {
        let player = self.borrow();
        Audience {
            reader: if player.has_person() { Reader::Person } else { Reader::Itself },
            screen: (player.played_as == PlayedAs::Person).then_some(SCREEN),
            // Only a human is logged in again automatically. If the file shows that, the replay must do so, too.
            repeats_logins: player.stage.has_person() || player.shows_repeated_login,
        }
    }
}
