//! A console that runs a script and records its session as a transcript.

use std::cell::{Cell, RefCell};
use std::io::{self, Read, Sink};
use std::rc::Rc;

use crate::console::{
    Console, EchoedBy, Input, MissingPassword, NOT_A_PASSWORD, Script, redact_complete_line, report,
};
use crate::shell::Tool;
use crate::testbed::Directive;
use crate::transcript::Stage;
use crate::transcript::journal::{Command, Journal, Mark};
use crate::transcript::line::{LineKind, is_command_input, redacted};
use protocol::Secret;

/// Wraps a [`Script`], which reads its lines as from a pipe, and records them after their prompts.
pub(crate) struct Recorder<'a> {
    tool: Tool,
    stage: &'a mut dyn Stage,
    /// Whether a command has skipped a prompt because its input is a script.
    pub(super) has_skipped_prompts: Cell<bool>,
    script: Script<LineReader, Sink>,
    lines: Vec<String>,
    /// The number of the file's lines before these.
    offset: usize,
    /// The number of lines that the script has read.
    read: Rc<RefCell<usize>>,
    /// The number of lines that have been recorded or reported as unplayed.
    recorded: usize,
    /// The end of the pending output when no line was left for a prompt.
    exhausted_at: Option<Mark>,
    /// Whether the session has ended, so that only files can still be compared.
    has_ended: bool,
    journal: Journal,
}

/// A reader that returns one line at a time, which shows the lines that each prompt consumed.
struct LineReader {
    lines: Vec<String>,
    read: Rc<RefCell<usize>>,
    /// The bytes that did not fit into the reader's buffer.
    rest: Vec<u8>,
}

impl<'a> Recorder<'a> {
    pub(crate) fn new(
        script: &str,
        offset: usize,
        tool: Tool,
        stage: &'a mut dyn Stage,
        journal: Journal,
    ) -> Self {
        let lines: Vec<String> = script.lines().map(str::to_owned).collect();
        let read = Rc::default();
        let reader = LineReader { lines: lines.clone(), read: Rc::clone(&read), rest: Vec::new() };
        let mut script = Script::new(reader, io::sink(), tool.redact(), EchoedBy::Console)
            .skipping_answers(tool.is_answer());
        script.expect_commands(Rc::new(tool), MissingPassword::Fails);
        Self {
            tool,
            stage,
            has_skipped_prompts: Cell::default(),
            script,
            lines,
            offset,
            read,
            recorded: 0,
            exhausted_at: None,
            has_ended: false,
            journal,
        }
    }

    /// Records the lines after the last command.
    pub(crate) fn finish(&mut self) {
        self.journal.discard_last_prompt(self.exhausted_at.unwrap_or(self.journal.mark()));
        self.has_ended = true;
        self.record_until(self.lines.len());
        self.journal.log().close(String::new(), 0);
    }

    /// Accounts for the lines before this index: comments are kept, directives are run, and others are reported as
    /// unplayed.
    fn record_until(&mut self, until: usize) {
        let lines = self.lines.get(self.recorded..until).unwrap_or_default();
        for (number, line) in (self.offset + self.recorded + 1..).zip(lines) {
            let line = line.trim_start();
            let kind = LineKind::of(line);
            if self.has_ended && kind == LineKind::Directive && !Directive::is_file(line) {
                self.journal.log().keep(line);
                self.journal.log().not_played(number, redacted(line));
            } else if kind.is_remark() {
                self.journal.comment(number, line, self.stage);
            } else if !line.is_empty() && !self.tool.is_answer()(line) {
                self.journal.log().not_played(number, without_secrets(self.tool, line));
            }
        }
        self.recorded = self.recorded.max(until);
    }

    /// Records a prompt with the script's input.
    fn record_input(&mut self, prompt: &str, given: Input<&str>) {
        let read = *self.read.borrow();
        let (taken, typed) = match given {
            Input::Given(line) => (1, line),
            Input::Interrupted => (1, "^C"),
            Input::Ended => (0, "^D"),
        };
        self.record_until(read.saturating_sub(taken));
        self.recorded = read;
        self.journal.log().keep(&format!("{prompt}{typed}"));
    }
}

/// Redacts an unplayed line, which may be a password unless it names a command.
fn without_secrets(tool: Tool, line: &str) -> String {
    if tool.command(line).is_some() || tool.accepts(line) {
        redact_complete_line(tool.redact(), line)
    } else {
        "an answer to a prompt that did not appear".to_owned()
    }
}

fn by_ref(input: &Input<String>) -> Input<&str> {
    match input {
        Input::Given(line) => Input::Given(line),
        Input::Interrupted => Input::Interrupted,
        Input::Ended => Input::Ended,
    }
}

impl Read for LineReader {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.rest.is_empty() {
            let mut read = self.read.borrow_mut();
            let Some(line) = self.lines.get(*read) else { return Ok(0) };
            self.rest = format!("{line}\n").into_bytes();
            *read = read.saturating_add(1);
        }
        let count = self.rest.as_slice().read(buffer)?;
        self.rest.drain(..count);
        Ok(count)
    }
}

impl Console for Recorder<'_> {
    fn line(&mut self, prompt: &str) -> Input<String> {
        let input = if self.stage.is_cancelled() { Input::Ended } else { self.script.line(prompt) };
        if matches!(input, Input::Ended) {
            self.exhausted_at = Some(self.journal.mark());
            return input;
        }
        self.record_input(prompt, by_ref(&input));
        // The directives above the line have run only now.
        if self.journal.log().has_error() {
            return Input::Ended;
        }
        if let Input::Given(line) = &input
            && is_command_input(prompt, line)
        {
            self.journal.log().begin_command(Command::typed(self.offset + self.recorded, self.tool, line));
        }
        input
    }

    fn answer(&mut self, prompt: &str) -> Input<String> {
        let input = self.script.answer(prompt);
        self.record_input(prompt, by_ref(&input));
        input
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
        let input = self.script.choose_skipping(prompt, is_answer, is_leftover);
        match &input {
            Some(input) => self.record_input(prompt, by_ref(input)),
            None => self.print(prompt),
        }
        input
    }

    fn expects_the_original(&self) -> bool {
        self.has_skipped_prompts.set(true);
        self.script.expects_the_original()
    }

    fn secret(&mut self, prompt: &str) -> Input<Secret> {
        let input = self.script.secret(prompt);
        if self.script.has_pushed_back() {
            // The line stays for the next prompt, and so do the directives above it.
            report(&format!("line {}: {NOT_A_PASSWORD}", self.offset + *self.read.borrow() - 1));
            self.journal.log().keep(&format!("{prompt}^C"));
            return input;
        }
        self.record_input(
            prompt,
            match &input {
                Input::Given(secret) => Input::Given(secret.expose()),
                Input::Interrupted => Input::Interrupted,
                Input::Ended => Input::Ended,
            },
        );
        input
    }

    fn print(&mut self, text: &str) {
        self.journal.print(text);
    }

    fn is_lost(&self) -> bool {
        self.script.is_lost()
    }
}
