//! A console that reads its input from a transcript, and writes the session into the journal.
//!
//! When a tool shows a prompt, the module `input` finds the line that answers it. This file accounts for the lines
//! above that line: it pairs expected output with what was printed, runs directives, and reports input whose prompt did
//! not appear.
//!
//! The player also plays Markdown [pages](crate::transcript#terms). It works on one *turn* at a time: the consecutive
//! lines that one session reads. The *goodbye* is the line that `cloudhsm_mgmt_util` prints when it exits. Indices of
//! lines count from 0, whereas the journal takes line numbers, which count from 1.

mod input;
mod lookalikes;

use std::ops::Range;

use protocol::Secret;

use crate::runner::SessionOptions;
use crate::tools::cmu::{self, Caution, OnRefusal};
use crate::tools::outcome::Outcome;
use crate::transcript::banner::is_goodbye;
use crate::transcript::compare::evaluation::Evaluation;
use crate::transcript::compare::part::Strictness;
use crate::transcript::failure::UnplayedLine;
use crate::transcript::finding::{FindingKind, UNUSED_INPUT, prompt_mismatch};
use crate::transcript::form::Form;
use crate::transcript::journal::{Journal, Mark};
use crate::transcript::line::{
    LineKind, command, is_confirmation, is_open_confirmation, lacks_prompt, redacted, shell_command, tool_of,
};
use crate::transcript::parsed::ParsedLine;
use crate::transcript::stage::Stage;
use lookalikes::Lookalikes;

/// Plays a transcript.
pub struct Player<S> {
    /// One entry for each line of the file, including comments and output.
    parsed_lines: Vec<ParsedLine>,
    pub(crate) form: Form,
    pub(crate) played_as: PlayedAs,
    /// The index of the first line that has not been consumed.
    next: usize,
    /// The index at which the current turn ends.
    end: usize,
    /// The index of the last command that was typed.
    last_command: usize,
    /// Whether the file shows that this command logs in again by itself.
    shows_repeated_login: bool,
    /// The last command prompt that the tool has shown in this turn. It may explain why a command with a different
    /// prompt was not played. Reporting an unplayed command clears this field, so that the reason is given only once.
    last_prompt: Option<String>,
    /// The place in the output at which a command prompt found no more lines in the turn.
    exhausted_at: Option<Mark>,
    /// The options that answer the prompts which the transcript does not show.
    options: SessionOptions,
    /// The comparison of the output so far.
    pub(crate) evaluation: Evaluation,
    /// The line number of the command before which the run is to end, so that a person can take over.
    pub(super) pause_line: Option<usize>,
    /// Whether the run has reached that command.
    pub(super) is_paused: bool,
    journal: Journal,
    /// The environment that runs the directives.
    pub stage: S,
}

/// Whether the tools treat the player as a program or as a human at a terminal.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum PlayedAs {
    #[default]
    Program,
    /// A human at a terminal with line editing, who gets fewer prompts, more hints, and the labels of keys.
    Person,
}

/// Whether the session still runs while lines are consumed. This decides which directives among them are run.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Timing {
    /// All directives run.
    InSession,
    /// The turn's last command is over. Only `#! file` runs, which compares a file. Other directives are reported as
    /// not played.
    AfterLastCommand,
}

impl<S: Stage> Player<S> {
    /// Returns a player at the first line of a transcript.
    #[must_use]
    pub fn new(transcript: &str, stage: S) -> Self {
        Self::of_transcript(transcript, Strictness::AsSaved, stage)
    }

    pub(crate) fn of_transcript(transcript: &str, strictness: Strictness, stage: S) -> Self {
        Self::of_parsed_lines(
            ParsedLine::of_lines(transcript.lines()),
            Form::of(transcript),
            strictness,
            stage,
        )
    }

    /// Returns a player for a text whose lines are classified already.
    pub(crate) fn of_parsed_lines(
        parsed_lines: Vec<ParsedLine>,
        form: Form,
        strictness: Strictness,
        stage: S,
    ) -> Self {
        Self {
            form,
            played_as: PlayedAs::Program,
            next: 0,
            end: parsed_lines.len(),
            last_command: 0,
            shows_repeated_login: false,
            last_prompt: None,
            exhausted_at: None,
            options: SessionOptions::default(),
            evaluation: Evaluation::new(&parsed_lines, form, strictness),
            pause_line: None,
            is_paused: false,
            parsed_lines,
            journal: Journal::default(),
            stage,
        }
    }

    /// Returns the journal, which can be used while a session has the player.
    #[must_use]
    pub fn journal(&self) -> Journal {
        self.journal.clone()
    }

    /// Consumes the comments and blank lines before a session, and runs the directives among them.
    pub fn read_comments(&mut self) {
        self.journal.log().current = None;
        while self.next < self.end && self.kind(self.next).is_blank_comment_or_directive() {
            let Some(parsed) = self.parsed_lines.get(self.next) else { break };
            self.next += 1;
            self.journal.comment(self.next, &parsed.text, &mut self.stage);
        }
        self.journal.log().begin_session();
    }

    /// Returns how many lines of the current turn have not been played.
    #[must_use]
    pub fn lines_left(&self) -> usize {
        self.remaining_lines().len()
    }

    pub(crate) fn remaining_lines(&self) -> &[ParsedLine] {
        self.parsed_lines.get(self.next..self.end).unwrap_or_default()
    }

    /// Returns the environment variables with which the turn's first command logs in. Only a single command of
    /// `cloudhsm-cli` in a page can have any.
    pub(crate) fn login_variables(&self) -> Vec<(String, Secret)> {
        let command = self.remaining_lines().iter().find(|parsed| parsed.command().is_some());
        let variables = command.iter().flat_map(|parsed| &parsed.variables);
        variables.map(|it| (it.name.clone(), Secret::new(it.value.clone()))).collect()
    }

    /// With `--yes` or `--on-refusal`, a session would answer its own prompts, and ignore an answer that the transcript
    /// shows. So the player keeps these options as its fallback, and returns options with which the session always
    /// asks.
    pub(super) fn take_over_answering(&mut self, options: SessionOptions) -> SessionOptions {
        self.options = options;
        SessionOptions { caution: Caution::Asked, on_refusal: OnRefusal::Ask, ..options }
    }

    /// Returns whether the options that the player has taken over include `--on-refusal ignore`.
    pub(super) fn ignores_refusals(&self) -> bool {
        self.options.on_refusal == OnRefusal::Ignore
    }

    /// Limits the current turn to the lines before this index.
    pub(super) fn play_until(&mut self, end: usize) {
        self.end = end;
        self.last_prompt = None;
    }

    /// Returns the lines of the session above its first prompt.
    pub(crate) fn head(&self) -> Vec<String> {
        let head = self.before_next_command().filter(|at| !self.kind(*at).is_comment_or_directive());
        head.map(|at| self.line_at(at).to_owned()).collect()
    }

    /// Returns whether the session was waiting for a command when the turn's lines ran out, and so could go on.
    pub(super) fn is_waiting(&self) -> bool {
        self.exhausted_at.is_some() && self.lines_before_goodbye().is_none()
    }

    /// Returns whether the file is a page that does not show the goodbye in this turn.
    pub(super) fn omits_goodbye(&self) -> bool {
        self.form.may_omit_banner() && self.lines_before_goodbye().is_none()
    }

    fn lines_before_goodbye(&self) -> Option<usize> {
        self.remaining_lines().iter().position(|parsed| is_goodbye(&parsed.text))
    }

    /// Returns whether the pause or an error, such as a failed directive, has ended the run.
    fn has_ended_early(&self) -> bool {
        self.is_paused || self.journal.log().has_error()
    }

    /// Consumes the rest of a turn. In a transcript, text below the goodbye is the author's, so it is kept and not
    /// compared.
    pub(super) fn finish_turn(&mut self) {
        let goodbye = self.lines_before_goodbye();
        if let Some(mark) = self.exhausted_at.take()
            && goodbye.is_none()
        {
            self.journal.discard_last_prompt(mark);
        }
        if self.has_ended_early() {
            return self.abandon_turn();
        }
        let session_end = match goodbye {
            Some(offset) if self.form.has_prose_below_goodbye() => self.next + offset + 1,
            Some(_) | None => self.end,
        };
        self.consume(session_end, Timing::AfterLastCommand);
        // The author's text reaches to the next input or directive.
        let next_step = (self.next..self.end).find(|at| self.kind(*at).is_step());
        self.keep(self.next..next_step.unwrap_or(self.end));
        self.consume(self.end, Timing::AfterLastCommand);
    }

    /// Consumes the rest of a turn after a failed login has ended the run. Only the output of that login is compared.
    pub(super) fn finish_turn_after_failed_login(&mut self) {
        if self.journal.has_printed() {
            self.consume(self.next + self.before_next_command().count(), Timing::AfterLastCommand);
        }
        self.abandon_turn();
    }

    /// Reports the turn's remaining commands and directives as not played. Their expected output stays unchanged, since
    /// there is nothing to compare it with.
    fn abandon_turn(&mut self) {
        drop(self.journal.take_printed());
        for at in self.next..self.end {
            if matches!(self.kind(at), LineKind::Command(_) | LineKind::Directive) {
                self.journal.log().not_played(at + 1, redacted(self.line_at(at)));
            }
        }
        self.keep(self.next..self.end);
    }

    /// Consumes the lines before `end`. Output is compared with what was printed, comments are kept, directives run, and
    /// input is reported, because its prompt did not appear.
    fn consume(&mut self, end: usize, timing: Timing) {
        for at in self.next..end {
            // A page's `#! run` may give an answer such as `y` for a prompt that did not appear. That is not an error.
            if self.kind(at) == LineKind::Input && cmu::is_answer(self.line_at(at)) {
                self.erase(at);
            }
        }
        while self.next < end {
            let (output_end, step) = self.measure_output(end);
            if self.stands_above_output(step, end) {
                self.journal().defer_output(|| {
                    self.keep(self.next..step);
                    self.consume_step(timing);
                });
                continue;
            }
            self.close_output(output_end);
            self.keep(output_end..step);
            if step < end {
                self.consume_step(timing);
            }
        }
        self.close_output(self.next);
    }

    /// Returns whether the line at the index `step` is a page's directive between a command and the block with that
    /// command's output. What the command has printed must then wait, to be compared with that block.
    fn stands_above_output(&self, step: usize, end: usize) -> bool {
        let may_stand_between = |at: &usize| {
            self.kind(*at).is_blank_comment_or_directive()
                && !self.parsed_lines.get(*at).is_some_and(ParsedLine::compares_file)
        };
        self.form.hides_directives()
            && (self.next..end)
                .find(|at| !may_stand_between(at))
                .is_some_and(|at| at > step && self.kind(at) == LineKind::Output)
    }

    /// Finds the extent of the expected output that begins at the current line. Returns the index just past that
    /// output, and the index of the next input or directive, or `end` if there is none. The lines between these two
    /// indices are kept without being compared.
    ///
    /// A comment counts as part of the output only if more output follows it. A shell command, such as `$ ls`, ends the
    /// output of a tool's command, and the text below it is the shell's.
    fn measure_output(&self, end: usize) -> (usize, usize) {
        let mut lookalikes = self.lookalikes();
        // A shell command ends only the output of a typed command. It may also stand above a startup banner, or in the
        // content that `#! file` shows, and there it counts as output.
        let has_command = self.journal.log().current().is_some_and(|command| command.typed.is_some());
        let has_confirmation = self.journal.log().current().is_some_and(|command| command.has_confirmation);

        let mut output_end = self.next;
        let mut is_after_comment = false;
        let mut is_after_shell = false;
        for at in self.next..end {
            match lookalikes.kind(self.line_at(at), self.kind(at)) {
                kind if kind.is_step() => return (output_end, at),
                // The page shows a confirmation prompt, but the command has asked for none. Treat the line as input
                // whose prompt did not appear, and not as output.
                LineKind::Unanswered if !has_confirmation && is_open_confirmation(self.line_at(at)) => {
                    return (output_end, at);
                }
                LineKind::Shell if has_command => {
                    is_after_shell = true;
                    self.journal.log().findings.push(FindingKind::ShellCommand.at(at + 1));
                    self.report_if_command(at);
                }
                LineKind::Comment => is_after_comment = true,
                LineKind::Blank if is_after_comment => {}
                LineKind::Output if is_after_shell => self.report_if_command(at),
                _ if is_after_shell => {}
                _ => {
                    output_end = at + 1;
                    is_after_comment = false;
                }
            }
        }
        (output_end, end)
    }

    /// Reports a line among the shell's text if it is really a tool's command, whose prompt is missing or stands behind
    /// the shell's prompt.
    fn report_if_command(&self, at: usize) {
        let line = self.line_at(at);
        let is_command = match shell_command(line) {
            Some(typed) => command(typed).is_some(),
            None => lacks_prompt(line),
        };
        if is_command {
            self.journal.log().unplayed.push(UnplayedLine::without_prompt(at + 1, line));
        }
    }

    /// Records what has been printed, with the lines from the current one up to `end` as the text that was expected.
    fn close_output(&mut self, end: usize) {
        let expected = (self.next..end).flat_map(|at| [self.line_at(at), "\n"]).collect();
        self.journal.close_output(expected, self.next + 1, &self.stage);
    }

    /// Records lines that stay as they are, and moves past them.
    fn keep(&mut self, lines: Range<usize>) {
        self.next = lines.end;
        for at in lines {
            self.journal.log().keep(self.line_at(at));
        }
    }

    /// Runs a directive, or records that a line of input was not played.
    fn consume_step(&mut self, timing: Timing) {
        let Some(step @ ParsedLine { text: line, kind, .. }) = self.parsed_lines.get(self.next) else {
            return;
        };
        self.next += 1;
        if *kind == LineKind::Directive && (timing == Timing::InSession || step.compares_file()) {
            return self.journal.comment(self.next, line, &mut self.stage);
        }
        let mut log = self.journal.log();
        log.keep(line);
        log.not_played(self.next, if kind.is_run_input() { UNUSED_INPUT.to_owned() } else { redacted(line) });
        // There are two explanations of why the line was not played. First, it may answer a prompt that its command has
        // not shown. If that command was not played either, this function has cleared `last_prompt` at its line.
        let has_command_run = log.current().is_some() && self.last_prompt.is_some();
        if self.form.is_written_by_hand()
            && step.answer().is_some_and(|(prompt, _)| is_confirmation(prompt))
            && log.current().is_some_and(|it| it.result.outcome.is_success() && !it.has_confirmation)
        {
            log.findings.push(FindingKind::NeverAsked.at(self.next));
        } else if *kind == LineKind::Answer && has_command_run {
            log.findings.push(FindingKind::PromptIsGone.at(self.next));
        }
        // Second, a command may stand below `quit`, or behind a different prompt than the tool has shown.
        if let Some((written, typed)) = step.prompted()
            && let Some(prompt) = self.last_prompt.take()
        {
            let explanation = if log.current().is_some_and(|it| it.result.outcome == Outcome::Quit) {
                Some(FindingKind::BelowQuit(tool_of(written).name()))
            } else {
                prompt_mismatch(prompt, written, typed)
            };
            log.findings.extend(explanation.map(|finding| finding.at(self.next)));
        }
    }

    /// Turns an answer that `#! run` gives into a blank line. A line of input would split the expected output around it
    /// in two, whereas a blank line does not.
    fn erase(&mut self, at: usize) {
        if let Some(parsed) = self.parsed_lines.get_mut(at) {
            parsed.text.clear();
            parsed.kind = LineKind::Blank;
        }
    }

    /// Returns the indices of the lines between the current position and the next command.
    fn before_next_command(&self) -> impl Iterator<Item = usize> {
        (self.next..self.end).take_while(|at| !matches!(self.kind(*at), LineKind::Command(_)))
    }

    fn lookalikes(&self) -> Lookalikes {
        Lookalikes::of(&self.journal.pending(&self.stage))
    }

    fn line_at(&self, at: usize) -> &str {
        self.parsed_lines.get(at).map_or("", |parsed| &parsed.text)
    }

    fn kind(&self, at: usize) -> LineKind {
        self.parsed_lines.get(at).map_or(LineKind::Blank, |parsed| parsed.kind)
    }
}
