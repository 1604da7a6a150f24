//! What happens in the sessions of one file: the lines that were typed, and the output between them.

use std::cell::{RefCell, RefMut};
use std::mem;
use std::rc::Rc;

use super::line::{direction, redacted};
use super::{Stage, Unplayed, UnplayedReason};
use crate::outcome::{CommandResult, ErrorKind, Outcome};
use crate::shell::{self, Event, OnError, Shell};
use crate::testbed::{Directive, ShownFile, Testbed};
use hsmd::faults::Direction;

/// The record of a run. The console writes the text into it, and the loop that runs the commands their results.
#[derive(Clone, Default)]
pub struct Journal(Rc<RefCell<Log>>);

#[derive(Default)]
pub(super) struct Log {
    pub(super) entries: Vec<Entry>,
    pub(super) commands: Vec<Command>,
    /// The output since the last entry.
    pub(super) printed: String,
    pub(super) unplayed: Vec<Unplayed>,
    /// Each fault, by the number of its line.
    pub(super) faults: Vec<(usize, Direction)>,
    /// The faults that had not fired when the last session ended.
    pub(super) unfired: Option<Vec<Direction>>,
    /// The first directive that was not obeyed, and why.
    pub(super) error: Rc<RefCell<Option<String>>>,
    /// The whole session as a terminal would show it.
    pub(super) session: Rc<RefCell<String>>,
    /// Whether a tool gave up at startup, which is something that a transcript can check.
    pub(super) has_given_up: bool,
    /// The index of the command whose result is still to come. A blank line is none.
    running: Option<usize>,
    /// Whether nothing of the current session has been entered yet.
    is_at_start: bool,
}

pub(super) enum Entry {
    /// A comment, a directive, or a prompt with what was typed.
    Kept(String),
    Output {
        expected: String,
        /// The number of the first expected line.
        number: usize,
        printed: String,
        /// The index of the command that printed it, if one has begun.
        command: Option<usize>,
    },
}

/// A command or a file comparison that has run.
pub(super) struct Command {
    pub(super) number: usize,
    pub(super) result: CommandResult,
}

impl Journal {
    /// Runs a session's commands, and notes their results. `shell` is `None` if the tool gave up at startup.
    pub fn run(&self, shell: Option<&mut dyn Shell>, on_error: OnError, testbed: &Testbed) {
        let Some(shell) = shell else {
            self.log().has_given_up = true;
            return;
        };
        shell::run_observed(shell, on_error, |event| match event {
            Event::Ran(result) => self.log().end_command(result),
            // Closing a connection would count as meeting a fault that waits for the next one.
            Event::Ending => self.log().unfired = Some(testbed.unfired()),
        });
    }

    /// Returns what has been printed since the last typed line, and forgets it.
    #[must_use]
    pub fn take_printed(&self) -> String {
        mem::take(&mut self.log().printed)
    }

    /// Adds output.
    pub fn print(&self, text: &str) {
        let mut log = self.log();
        log.printed.push_str(text);
        log.session.borrow_mut().push_str(text);
    }

    pub(super) fn log(&self) -> RefMut<'_, Log> {
        self.0.borrow_mut()
    }

    /// Enters a comment, and obeys it if it is a directive.
    pub(super) fn remark(&self, number: usize, line: &str, stage: &mut dyn Stage) {
        self.log().keep(line);
        self.obey(number, line, stage);
    }

    pub(super) fn obey(&self, number: usize, line: &str, stage: &mut dyn Stage) {
        let Some(text) = direction(line) else { return };
        match Directive::parse(text) {
            Ok(Directive::File(path)) => return self.log().show_file(number, &stage.typed(path)),
            Ok(Directive::Fault(fault)) => self.log().faults.push((number, fault)),
            Ok(_) | Err(_) => {}
        }
        match stage.direct(text) {
            Ok(shown) => self.print(&shown),
            Err(reason) => {
                let error = || format!("line {number}: {}: {reason}", redacted(line));
                self.log().error.borrow_mut().get_or_insert_with(error);
            }
        }
    }
}

impl Log {
    pub(super) fn begin_session(&mut self) {
        self.is_at_start = true;
        self.unfired = None;
    }

    pub(super) fn begin_command(&mut self, number: usize) {
        self.commands.push(Command { number, result: CommandResult::default() });
        self.running = self.commands.len().checked_sub(1);
    }

    fn end_command(&mut self, result: CommandResult) {
        if let Some(command) = self.running.take().and_then(|running| self.commands.get_mut(running)) {
            command.result = result;
        }
    }

    /// Enters a line that stays as it is, after the output so far.
    pub(super) fn keep(&mut self, line: &str) {
        if !line.trim().is_empty() {
            self.close(String::new(), 0);
        }
        self.session.borrow_mut().extend([line, "\n"]);
        self.entries.push(Entry::Kept(format!("{line}\n")));
    }

    /// Enters the output so far, with the text that was expected in its place.
    pub(super) fn close(&mut self, expected: String, number: usize) {
        let mut printed = mem::take(&mut self.printed);
        if mem::take(&mut self.is_at_start) {
            // The blank lines between two sessions are the author's.
            printed = printed.trim_start_matches('\n').to_owned();
        }
        if !printed.is_empty() && !printed.ends_with('\n') {
            printed.push('\n');
        }
        if !(expected.is_empty() && printed.is_empty()) {
            self.entries.push(Entry::Output {
                expected,
                number,
                printed,
                command: self.commands.len().checked_sub(1),
            });
        }
    }

    /// Drops the blank lines that a tool prints above its prompt, when no command is left for that.
    pub(super) fn trim_printed(&mut self) {
        while self.printed == "\n" || self.printed.ends_with("\n\n") {
            self.printed.pop();
        }
    }

    pub(super) fn not_played(&mut self, number: usize, line: String) {
        self.unplayed.push(Unplayed { number, reason: UnplayedReason::NotPlayed, line });
    }

    fn show_file(&mut self, number: usize, path: &str) {
        let mut result = CommandResult::default();
        match ShownFile::read(path) {
            Ok(ShownFile { text, random }) => {
                self.printed.push_str(&text);
                random.iter().for_each(|value| result.random("content", value));
            }
            Err(error) => {
                self.printed.push_str(&format!("Error: {error}\n"));
                result.fail(ErrorKind::Execution, &error.to_string());
                result.outcome = Outcome::Failed;
            }
        }
        self.commands.push(Command { number, result });
    }
}
