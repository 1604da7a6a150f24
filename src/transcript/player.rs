//! A console that reads its input from a transcript, and writes the session into the journal.

use std::cell::RefCell;
use std::collections::HashMap;
use std::rc::Rc;

use super::banner::is_goodbye;
use super::journal::Journal;
use super::line::{
    AS_SCRIPT, CONTINUATION_PROMPT, command, directive, is_comment, is_typed, option_answer, redacted,
    strip_prompt,
};
use super::part::{Strictness, words};
use super::pattern::ESCAPE;
use crate::cmu::{Caution, OnRefusal};
use crate::console::{Console, Input};
use crate::testbed::{Directive, SessionOptions};
use protocol::Secret;

/// The environment of a transcript, which runs its directives.
pub trait Stage {
    /// Runs a directive, and returns its output.
    ///
    /// # Errors
    ///
    /// If the directive is unknown or fails.
    fn direct(&mut self, directive: &str) -> Result<String, String>;

    /// Returns the line to type for a line of the transcript.
    fn typed(&self, line: &str) -> String {
        line.to_owned()
    }

    /// Returns the text to compare for a text that was printed.
    fn printed(&self, text: &str) -> String {
        text.to_owned()
    }

    /// Returns whether the run has been cancelled, so that nothing more may be typed.
    fn is_cancelled(&self) -> bool {
        false
    }

    /// Returns whether the transcript is of a person's session, and so shows the hints.
    fn has_person(&self) -> bool {
        false
    }
}

/// Plays a transcript.
pub struct Player<S> {
    lines: Vec<String>,
    pub(super) form: Form,
    /// The index of the first line that has not been consumed.
    next: usize,
    /// The index at which the current session ends.
    end: usize,
    /// The length of the pending output when no line was left for a prompt.
    exhausted_at: Option<usize>,
    pub(super) strictness: Strictness,
    /// The options that answer the prompts which the transcript does not show.
    options: SessionOptions,
    journal: Journal,
    /// The environment that runs the directives.
    pub stage: S,
}

/// The kind of text that is played.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Form {
    /// A whole session with the prompts of AWS's tool.
    Session,
    /// A whole session with the fewer prompts of a script.
    Script,
    /// The parts of a session that a Markdown page shows.
    Page,
}

impl<S: Stage> Player<S> {
    /// Returns a player at the first line of a transcript.
    #[must_use]
    pub fn new(transcript: &str, stage: S) -> Self {
        let lines: Vec<String> = transcript.lines().map(str::to_owned).collect();
        Self {
            form: if lines.iter().any(|line| line.trim_end() == AS_SCRIPT) {
                Form::Script
            } else {
                Form::Session
            },
            next: 0,
            end: lines.len(),
            lines,
            exhausted_at: None,
            strictness: Strictness::AsSaved,
            options: SessionOptions::default(),
            journal: Journal::default(),
            stage,
        }
    }

    /// Returns the journal, which can be used while a session has the player.
    #[must_use]
    pub fn journal(&self) -> Journal {
        self.journal.clone()
    }

    /// Returns the session so far, which can be read while a session has the player.
    #[must_use]
    pub fn text(&self) -> Rc<RefCell<String>> {
        Rc::clone(&self.journal.log().session)
    }

    /// Returns the error of the first directive that failed, shared as [`text`](Self::text) is.
    #[must_use]
    pub fn error(&self) -> Rc<RefCell<Option<String>>> {
        Rc::clone(&self.journal.log().error)
    }

    /// Consumes the comments and blank lines before a session, and runs the directives among them.
    pub fn read_comments(&mut self) {
        let is_lead = |line: &String| line.trim().is_empty() || is_comment(line.trim_start());
        while let Some(line) = self.rest().first().filter(|line| is_lead(line)).cloned() {
            self.next += 1;
            if self.journal.log().error.borrow().is_none() {
                self.journal.comment(self.next, &line, &mut self.stage);
            }
        }
        self.journal.log().begin_session();
    }

    /// Returns the lines of the current session that have not been played.
    #[must_use]
    pub fn rest(&self) -> &[String] {
        self.lines.get(self.next..self.end).unwrap_or_default()
    }

    /// Takes over the options that answer prompts, so that an answer which the transcript shows comes first. Returns the
    /// options for the session.
    pub(super) fn take_answers(&mut self, options: SessionOptions) -> SessionOptions {
        self.options = options;
        SessionOptions { caution: Caution::Asked, on_refusal: OnRefusal::Ask, ..options }
    }

    /// Limits the current session to the lines before this index.
    pub(super) fn play_until(&mut self, end: usize) {
        self.end = end;
    }

    /// Returns the lines of the session above its first prompt.
    pub(super) fn head(&self) -> Vec<String> {
        let head = self.rest().iter().take_while(|line| command(line).is_none());
        head.filter(|line| !is_comment(line)).cloned().collect()
    }

    /// Ends a session. Text after the console's last line belongs to the transcript's author, and is kept.
    pub(super) fn finish_session(&mut self) {
        let last_line = self.rest().iter().position(|line| is_goodbye(line));
        if let Some(length) = self.exhausted_at.take().filter(|_| last_line.is_none()) {
            let mut log = self.journal.log();
            log.printed.truncate(length);
            log.trim_printed();
        }
        let session_end = last_line.map_or(self.end, |at| self.next + at + 1);
        self.consume(session_end, Timing::TooLate);
        let is_played = |line: &String| is_typed(line) || is_comment(line) && directive(line).is_some();
        while let Some(line) = self.rest().first().filter(|line| !is_played(line)).cloned() {
            self.next += 1;
            self.journal.log().keep(&line);
        }
        self.consume(self.end, Timing::TooLate);
    }

    /// Consumes the lines before `end`: expected output, comments, and input whose prompt did not appear.
    fn consume(&mut self, end: usize, timing: Timing) {
        while self.next < end {
            let mut lookalikes = self.lookalikes();
            // Comments belong to what follows them, unless that is more output.
            let mut output_end = self.next;
            let mut comments_begun = false;
            let mut at = self.next;
            while let Some(line) = self.lines.get(at).filter(|_| at < end) {
                let is_output = lookalikes.take(line) || !(is_comment(line) || is_typed(line));
                if !is_output && (is_typed(line) || directive(line).is_some()) {
                    break;
                }
                at += 1;
                comments_begun = !is_output || comments_begun && line.trim().is_empty();
                output_end = if comments_begun { output_end } else { at };
            }
            self.close_output(output_end);
            self.lines.iter().take(at).skip(output_end).for_each(|line| self.journal.log().keep(line));
            self.next = at;
            if at < end {
                self.consume_input(timing);
            }
        }
        self.close_output(self.next);
    }

    fn close_output(&mut self, end: usize) {
        let expected =
            self.lines.get(self.next..end).unwrap_or_default().iter().flat_map(|line| [line, "\n"]).collect();
        let mut log = self.journal.log();
        log.printed = self.stage.printed(&log.printed);
        log.close(expected, self.next + 1);
    }

    /// Runs a directive, or records that a line of input was not played.
    fn consume_input(&mut self, timing: Timing) {
        let Some(line) = self.lines.get(self.next) else { return };
        self.next += 1;
        let is_file = matches!(Directive::in_line(line), Some(Directive::File(_)));
        if is_comment(line) && (timing == Timing::InSession || is_file) {
            return self.journal.comment(self.next, line, &mut self.stage);
        }
        let mut log = self.journal.log();
        log.keep(line);
        log.not_played(self.next, redacted(line));
    }

    fn lookalikes(&self) -> Lookalikes {
        let mut lookalikes = Lookalikes::default();
        let printed = self.stage.printed(&self.journal.log().printed);
        for line in printed.lines().filter(|line| is_comment(line) || is_typed(line)) {
            *lookalikes.0.entry(words(line)).or_default() += 1;
        }
        lookalikes
    }

    /// Returns the input after the next occurrence of this prompt, or `None` if a line that `is_limit` comes first.
    fn read_input(&mut self, prompt: &str, is_limit: fn(&str) -> bool) -> Option<Input<String>> {
        loop {
            if self.stage.is_cancelled() {
                return Some(Input::Ended);
            }
            let mut lookalikes = self.lookalikes();
            let lines = (self.next..).zip(self.rest()).filter(|(_, line)| !lookalikes.take(line));
            let (at, line, typed) = lines
                .take_while(|(_, line)| !is_limit(line))
                .find_map(|(at, line)| Some((at, line.clone(), after(line, prompt)?.to_owned())))?;
            debug_assert!(
                is_typed(&line) || prompt == CONTINUATION_PROMPT,
                "{prompt:?} is missing from PROMPTS"
            );
            self.consume(at, Timing::InSession);
            self.next = at + 1;
            self.enter(&line, prompt, &typed);
            // A terminal runs a typed directive, and repeats the prompt.
            if directive(&typed).is_none() || super::line::is_password_prompt(prompt) {
                return Some(self.input(&typed));
            }
            self.journal.run_directive(self.next, &typed, &mut self.stage);
        }
    }

    fn enter(&self, line: &str, prompt: &str, typed: &str) {
        let shown = format!("{prompt}{typed}");
        let is_exact = self.strictness == Strictness::Exact && prompt.ends_with(' ');
        self.journal.log().keep(if is_exact { &shown } else { line });
    }

    /// Converts typed text to input: `^D` ends the input, and `^C` at the end of a line cancels that line.
    fn input(&self, typed: &str) -> Input<String> {
        match typed {
            "^D" => Input::Ended,
            abandoned if abandoned.ends_with("^C") => Input::Interrupted,
            line => Input::Given(self.stage.typed(line)),
        }
    }
}

/// Whether a command follows the skipped lines.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Timing {
    InSession,
    /// No command follows, so only files can still be compared.
    TooLate,
}

/// The printed lines that look like comments or input, such as a key's label `#1`, and how often each was printed.
#[derive(Default)]
struct Lookalikes(HashMap<String, usize>);

impl Lookalikes {
    /// Returns whether this line of the transcript is one of them, and so is output.
    fn take(&mut self, line: &str) -> bool {
        if self.0.is_empty() {
            return false;
        }
        let count = self.0.get_mut(&words(&line.replace(ESCAPE, ""))).filter(|count| **count > 0);
        count.map(|count| *count -= 1).is_some()
    }
}

/// Returns the text that follows this prompt in a line.
fn after<'l>(line: &'l str, prompt: &str) -> Option<&'l str> {
    let typed = strip_prompt(line, prompt).or(strip_prompt(line, prompt.trim_end()))?;
    Some(typed.strip_prefix(' ').unwrap_or(typed))
}

impl<S: Stage> Console for Player<S> {
    fn line(&mut self, prompt: &str) -> Input<String> {
        let Some(input) = self.read_input(prompt, |_| false) else {
            self.exhausted_at = Some(self.journal.log().printed.len());
            self.text().borrow_mut().extend([prompt, "^D\n"]);
            return Input::Ended;
        };
        if matches!(&input, Input::Given(line) if super::line::is_command(prompt, line)) {
            self.journal.log().begin_command(self.next);
        }
        input
    }

    /// Cancels a prompt that the transcript does not answer before its next command, so that the session continues.
    fn answer(&mut self, prompt: &str) -> Input<String> {
        self.read_input(prompt, |line| command(line).is_some()).unwrap_or_else(|| {
            let (key, input) = match option_answer(prompt, self.options) {
                Some(answer) => (answer, Input::Given(answer.to_owned())),
                None if self.form == Form::Page || self.rest().iter().any(|line| command(line).is_some()) => {
                    ("^C", Input::Interrupted)
                }
                None => ("^D", Input::Ended),
            };
            // A page may omit a prompt. It then differs only if the command does not succeed without an answer.
            if self.form != Form::Page {
                self.journal.print(&format!("{prompt}{key}\n"));
            }
            input
        })
    }

    fn secret(&mut self, prompt: &str) -> Input<Secret> {
        match self.answer(prompt) {
            Input::Given(line) => Input::Given(Secret::new(line)),
            Input::Interrupted => Input::Interrupted,
            Input::Ended => Input::Ended,
        }
    }

    fn print(&mut self, text: &str) {
        self.journal.print(text);
    }

    fn advise(&mut self, message: &str) {
        if self.has_person() {
            self.print(&format!("{message}\n"));
        }
    }

    fn has_person(&self) -> bool {
        self.stage.has_person()
    }

    fn expects_the_original(&self) -> bool {
        match self.form {
            Form::Session => !self.has_person(),
            Form::Script => false,
            Form::Page => self
                .rest()
                .iter()
                .take_while(|line| command(line).is_none())
                .any(|line| line.starts_with("Retry/")),
        }
    }

    fn is_lost(&self) -> bool {
        false
    }
}
