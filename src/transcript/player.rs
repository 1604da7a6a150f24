//! The console of a transcript: takes its lines from the expectation, and writes down the session.

use std::cell::RefCell;
use std::ops::Range;
use std::rc::Rc;

use super::line::{AS_SCRIPT, command, direction, is_remark, is_typed, redacted};
use super::{Played, Unplayed};
use crate::console::{Console, Input};
use protocol::Secret;

/// The surroundings of the console.
pub trait Stage {
    /// Obeys a direction, and returns what it shows.
    ///
    /// # Errors
    ///
    /// Why it cannot.
    fn direct(&mut self, direction: &str) -> Result<String, String>;

    /// The line to type for a line of the transcript.
    fn typed(&self, line: &str) -> String;
}

/// Plays a transcript.
pub struct Player<S> {
    lines: Vec<String>,
    pub(super) is_script: bool,
    /// How many lines were typed, shown or passed over.
    next: usize,
    unplayed: Vec<Unplayed>,
    /// Where the text ends if no line was left for the last prompt.
    end: Option<usize>,
    text: Rc<RefCell<String>>,
    trouble: Rc<RefCell<Option<String>>>,
    /// Around it.
    pub stage: S,
}

impl<S: Stage> Player<S> {
    /// A transcript from its first line on.
    #[must_use]
    pub fn new(transcript: &str, stage: S) -> Self {
        Self {
            lines: transcript.lines().map(str::to_owned).collect(),
            is_script: transcript.lines().any(|line| line.trim_end() == AS_SCRIPT),
            next: 0,
            unplayed: Vec::new(),
            end: None,
            text: Rc::default(),
            trouble: Rc::default(),
            stage,
        }
    }

    /// The session so far, shared: it can be read when somebody else has the player.
    #[must_use]
    pub fn text(&self) -> Rc<RefCell<String>> {
        Rc::clone(&self.text)
    }

    /// The first direction that was not obeyed, and why, shared as the text is.
    #[must_use]
    pub fn trouble(&self) -> Rc<RefCell<Option<String>>> {
        Rc::clone(&self.trouble)
    }

    /// The remarks before the first line of the session; directions among them are obeyed.
    pub fn read_remarks(&mut self) {
        let remarks = self.rest().iter().take_while(|line| is_remark(line)).count();
        self.pass_over(remarks);
    }

    /// The lines that were not played.
    #[must_use]
    pub fn rest(&self) -> &[String] {
        self.lines.get(self.next..).unwrap_or_default()
    }

    /// The lines of the transcript above its first prompt.
    pub(super) fn head(&self) -> Vec<String> {
        let head = self.rest().iter().take_while(|line| command(line).is_none());
        head.filter(|line| !is_remark(line)).cloned().collect()
    }

    /// Ends the session. What the transcript has behind it is its author's, and stays; the console's goodbye is not.
    pub(super) fn finish(mut self) -> Played {
        let mut text = self.text.take();
        text.truncate(self.end.unwrap_or(text.len()));
        let goodbye = self.rest().iter().position(|line| line.trim_end() == GOODBYE);
        let session = goodbye.map_or(self.rest().len(), |at| at.saturating_add(1));
        for (at, line) in self.rest().iter().enumerate() {
            if at >= session || is_remark(line) || is_typed(line) {
                text.push_str(&format!("{line}\n"));
            }
        }
        for at in self.next..self.lines.len() {
            self.give_up(at);
        }
        Played { text, unplayed: self.unplayed }
    }

    /// Passes over the next lines: what should have been printed, and what nobody asked for.
    fn pass_over(&mut self, count: usize) {
        for _ in 0..count {
            let at = self.next;
            self.next = at.saturating_add(1);
            match self.lines.get(at).cloned() {
                Some(line) if is_remark(&line) => self.remark(&line),
                _ => self.give_up(at),
            }
        }
    }

    /// Remembers a line that was to be played, and was not.
    fn give_up(&mut self, at: usize) {
        let Some(line) = self.lines.get(at) else { return };
        if is_typed(line) || (is_remark(line) && direction(line).is_some()) {
            self.unplayed.push(Unplayed { number: at.saturating_add(1), line: redacted(line) });
        }
    }

    fn remark(&mut self, line: &str) {
        self.text.borrow_mut().push_str(&format!("{line}\n"));
        let Some(direction) = direction(line) else { return };
        match self.stage.direct(direction) {
            Ok(shown) => self.text.borrow_mut().push_str(&shown),
            Err(why) => {
                self.trouble.borrow_mut().get_or_insert_with(|| format!("{}: {why}", redacted(line)));
            }
        }
    }

    /// Types what the transcript has behind the next such prompt of these lines; `None` if there is none.
    fn ask(&mut self, prompt: &str, within: Range<usize>) -> Option<Input<String>> {
        let behind = |line: &String| -> Option<String> {
            let typed = line.strip_prefix(prompt).or(line.strip_prefix(prompt.trim_end()))?;
            Some(typed.strip_prefix(' ').unwrap_or(typed).to_owned())
        };
        let mut lines = self.lines.get(within)?.iter().enumerate();
        let (passed, typed) = lines.find_map(|(at, line)| Some((at, behind(line)?)))?;
        self.pass_over(passed);
        let line = self.rest().first()?;
        debug_assert!(is_typed(line) || prompt == CONTINUED, "{prompt:?} is in no list of questions");
        let shown = if prompt.ends_with(' ') { format!("{prompt}{typed}\n") } else { format!("{line}\n") };
        self.next = self.next.saturating_add(1);
        self.text.borrow_mut().push_str(&shown);
        Some(self.typed(&typed))
    }

    /// `^D` is the end of input, `^C` at the end of a line abandons it.
    fn typed(&self, typed: &str) -> Input<String> {
        match typed {
            "^D" => Input::Ended,
            abandoned if abandoned.ends_with("^C") => Input::Interrupted,
            line => Input::Given(self.stage.typed(line)),
        }
    }
}

/// The prompt of `cloudhsm-cli` after a line that ends with a backslash.
const CONTINUED: &str = "> ";

/// The last line of a session that ends by `quit`.
const GOODBYE: &str = "disconnecting from servers, please wait...";

impl<S: Stage> Console for Player<S> {
    fn line(&mut self, prompt: &str) -> Input<String> {
        self.ask(prompt, self.next..self.lines.len()).unwrap_or_else(|| {
            let mut text = self.text.borrow_mut();
            self.end = Some(text.len());
            text.push_str(&format!("{prompt}^D\n"));
            Input::Ended
        })
    }

    /// A transcript that did not expect the question has no answer before its next command. Then the question is
    /// abandoned, and the session goes on.
    fn answer(&mut self, question: &str) -> Input<String> {
        let next_command = self.rest().iter().position(|line| command(line).is_some());
        let end = next_command.map_or(self.lines.len(), |count| self.next.saturating_add(count));
        self.ask(question, self.next..end).unwrap_or_else(|| {
            let (key, input) =
                if next_command.is_some() { ("^C", Input::Interrupted) } else { ("^D", Input::Ended) };
            self.text.borrow_mut().push_str(&format!("{question}{key}\n"));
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
        self.text.borrow_mut().push_str(text);
    }

    fn expects_the_original(&self) -> bool {
        !self.is_script
    }

    fn is_lost(&self) -> bool {
        false
    }
}
