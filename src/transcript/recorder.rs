//! The console of a script whose session becomes a transcript.

use std::cell::{Cell, RefCell};
use std::io::{self, Read, Sink};
use std::rc::Rc;

use super::line::{AS_SCRIPT, direction, is_remark, redacted};
use super::{Played, Stage, Unplayed};
use crate::console::{Console, EchoedBy, Input, Script};
use crate::shell::Tool;
use protocol::Secret;

/// Lets a [`Script`] take its lines as from a pipe, and writes them down behind the prompts.
pub(super) struct Recorder<'a> {
    tool: Tool,
    stage: Option<&'a mut dyn Stage>,
    /// The first direction that was not obeyed, and why.
    pub(super) trouble: Option<String>,
    /// Whether it has mattered that scripts are asked less.
    pub(super) was_asked_less: Cell<bool>,
    script: Script<Feed, Sink>,
    lines: Vec<String>,
    /// How many lines the script has read.
    read: Rc<RefCell<usize>>,
    /// How many of them are written down or given up.
    noted: usize,
    unplayed: Vec<Unplayed>,
    /// Where the text ends if no line was left for the last prompt.
    end: Option<usize>,
    text: Rc<RefCell<String>>,
}

/// Gives a line at a time, so that it is known which of them each question took.
struct Feed {
    lines: Vec<String>,
    read: Rc<RefCell<usize>>,
    /// The bytes that did not fit into the reader's buffer.
    rest: Vec<u8>,
}

impl<'a> Recorder<'a> {
    pub(super) fn new(script: &str, tool: Tool, stage: Option<&'a mut dyn Stage>) -> Self {
        let lines: Vec<String> = script.lines().map(str::to_owned).collect();
        let read = Rc::default();
        let feed = Feed { lines: lines.clone(), read: Rc::clone(&read), rest: Vec::new() };
        Self {
            tool,
            stage,
            trouble: None,
            was_asked_less: Cell::default(),
            script: Script::new(feed, io::sink(), tool.redact(), EchoedBy::Console)
                .skipping(tool.is_answer()),
            lines,
            read,
            noted: 0,
            unplayed: Vec::new(),
            end: None,
            text: Rc::default(),
        }
    }

    /// The session so far, shared with whoever runs it.
    pub(super) fn text(&self) -> Rc<RefCell<String>> {
        Rc::clone(&self.text)
    }

    /// Obeys the directions above the first command before the session starts, as the player will.
    pub(super) fn read_remarks(&mut self) {
        self.note(
            self.lines
                .iter()
                .take_while(|line| line.trim().is_empty() || is_remark(line.trim_start()))
                .count(),
        );
    }

    pub(super) fn finish(mut self) -> Played {
        if let Some(end) = self.end {
            self.text.borrow_mut().truncate(end);
        }
        self.note_rest();
        if self.was_asked_less.get() {
            self.text.borrow_mut().insert_str(0, &format!("{AS_SCRIPT}\n"));
        }
        Played { text: self.text.take(), unplayed: self.unplayed }
    }

    /// Writes down the lines after the last command, where a direction comes too late.
    fn note_rest(&mut self) {
        self.stage = None;
        self.note(self.lines.len());
    }

    /// Writes down what became of the lines up to this one: remarks stay, directions are obeyed, others were passed over.
    fn note(&mut self, until: usize) {
        for (number, line) in (1..=until).zip(&self.lines).skip(self.noted) {
            let line = line.trim_start();
            if is_remark(line) {
                self.text.borrow_mut().push_str(&format!("{line}\n"));
            } else if !line.is_empty() && !self.tool.is_answer()(line) {
                self.unplayed.push(Unplayed { number, line: without_secrets(self.tool, line) });
            }
            let Some(direction) = direction(line) else { continue };
            match self.stage.as_mut().map(|stage| stage.direct(direction)) {
                Some(Ok(shown)) => self.text.borrow_mut().push_str(&shown),
                Some(Err(why)) => {
                    self.trouble.get_or_insert_with(|| format!("{}: {why}", redacted(line)));
                }
                None => self.unplayed.push(Unplayed { number, line: redacted(line) }),
            }
        }
        self.noted = self.noted.max(until);
    }

    /// Writes down the prompt with what the script gave.
    fn wrote(&mut self, prompt: &str, given: Input<&str>) {
        let read = *self.read.borrow();
        let (taken, typed) = match given {
            Input::Given(line) => (1, line),
            Input::Interrupted => (1, "^C"),
            Input::Ended => (0, "^D"),
        };
        self.note(read.saturating_sub(taken));
        self.noted = read;
        self.text.borrow_mut().push_str(&format!("{prompt}{typed}\n"));
    }
}

/// A line that no command has taken may be a password, unless it names a command.
fn without_secrets(tool: Tool, line: &str) -> String {
    if tool.command(line).is_some() || tool.accepts(line) {
        tool.redact()(line)
    } else {
        "an answer to no question".to_owned()
    }
}

fn by_ref(input: &Input<String>) -> Input<&str> {
    match input {
        Input::Given(line) => Input::Given(line),
        Input::Interrupted => Input::Interrupted,
        Input::Ended => Input::Ended,
    }
}

impl Read for Feed {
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
        let input = self.script.line(prompt);
        if matches!(input, Input::Ended) {
            // Remarks at the end of the script belong to the text.
            self.note_rest();
            self.end = Some(self.text.borrow().len());
        }
        self.wrote(prompt, by_ref(&input));
        input
    }

    fn answer(&mut self, question: &str) -> Input<String> {
        let input = self.script.answer(question);
        self.wrote(question, by_ref(&input));
        input
    }

    fn choose(&mut self, question: &str, is_answer: &dyn Fn(&str) -> bool) -> Option<Input<String>> {
        let input = self.script.choose(question, is_answer);
        match &input {
            Some(input) => self.wrote(question, by_ref(input)),
            None => self.print(question),
        }
        input
    }

    fn expects_the_original(&self) -> bool {
        self.was_asked_less.set(true);
        self.script.expects_the_original()
    }

    fn secret(&mut self, prompt: &str) -> Input<Secret> {
        let input = self.script.secret(prompt);
        self.wrote(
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
        self.text.borrow_mut().push_str(text);
    }

    fn is_lost(&self) -> bool {
        self.script.is_lost()
    }
}
