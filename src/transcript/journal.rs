//! The record of one file's sessions: the typed lines, and the output between them.

use std::cell::{RefCell, RefMut};
use std::mem;
use std::rc::Rc;

use super::line::{directive, redacted};
use super::{Stage, UnplayedLine, UnplayedReason};
use crate::outcome::{CommandResult, ErrorKind, Origin, Outcome};
use crate::shell::{self, Event, OnError, SessionStatus, Shell, masked};
use crate::testbed::{Directive, Origins, ShownFile, Testbed, Unused};

/// A shared handle to the record of a run. The console adds the text, and the command loop adds the results.
#[derive(Clone, Default)]
pub struct Journal(Rc<RefCell<Log>>);

#[derive(Default)]
pub(super) struct Log {
    pub(super) entries: Vec<Entry>,
    pub(super) commands: Vec<Command>,
    /// The output since the last entry.
    pub(super) printed: String,
    pub(super) unplayed: Vec<UnplayedLine>,
    /// Each injected fault and chosen number, with its line number.
    pub(super) faults: Vec<(usize, Unused)>,
    /// The faults that had not fired, and the numbers that were not taken, when the last session ended.
    pub(super) unfired: Option<Vec<Unused>>,
    /// The error of the first directive that failed.
    pub(super) error: Rc<RefCell<Option<String>>>,
    /// The whole session as a terminal would show it.
    pub(super) session: Rc<RefCell<String>>,
    /// Whether a banner, or the failure of a tool at startup, is compared.
    pub(super) checks_startup: bool,
    /// Whether a command has failed under `--on-error stop`, so that no later session may run.
    pub(super) has_stopped: bool,
    /// The testbed's knowledge of which values are random.
    pub(super) origins: Origins,
    /// The index of the command whose result is pending. A blank line is not a command.
    running: Option<usize>,
    /// Whether the current session has no entry yet.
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
    /// Runs a session's commands, and records their results. `shell` is `None` if the tool failed at startup.
    pub fn run(&self, shell: Option<&mut dyn Shell>, on_error: OnError, testbed: &Testbed) {
        let Some(shell) = shell else {
            self.log().checks_startup = true;
            return;
        };
        let tracer = self.log().origins.tracer();
        let status = shell::run_observed(shell, on_error, |event| match event {
            Event::Ran(result) => {
                tracer.trace(&result);
                self.log().end_command(result);
            }
            // Collect these now: disconnecting would trigger a fault that waits for the next request.
            Event::Ending => self.log().unfired = Some(testbed.unused()),
        });
        self.log().has_stopped |= on_error == OnError::Stop && status != SessionStatus::AllDone;
    }

    /// Runs commands as [`run`](Self::run) does, but leaves the session connected. Returns the outcome of the command
    /// that has ended it, or `None` if the input has.
    pub(super) fn run_commands(&self, shell: &mut dyn Shell, on_error: OnError) -> Option<Outcome> {
        let tracer = self.log().origins.tracer();
        loop {
            let result = shell::next_result(shell)?;
            tracer.trace(&result);
            let outcome = result.outcome;
            let mut log = self.log();
            log.end_command(result);
            log.has_stopped |=
                on_error == OnError::Stop && !outcome.is_success() && outcome != Outcome::Without;
            if outcome == Outcome::Quit || log.has_stopped {
                return Some(outcome);
            }
        }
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

    /// Records a comment, and runs it if it is a directive.
    pub(super) fn comment(&self, number: usize, line: &str, stage: &mut dyn Stage) {
        self.log().keep(line);
        self.run_directive(number, line, stage);
    }

    pub(super) fn run_directive(&self, number: usize, line: &str, stage: &mut dyn Stage) {
        let Some(text) = directive(line) else { return };
        match Directive::parse(text) {
            Ok(Directive::File(path)) => return self.log().show_file(number, &stage.typed(path)),
            Ok(other) => self.log().faults.extend(other.into_unused().into_iter().map(|it| (number, it))),
            Err(_) => {}
        }
        let tracer = self.log().origins.tracer();
        let directed = stage.direct(text);
        tracer.trace(&CommandResult::default());
        match directed {
            Ok(shown) => self.print(&shown),
            Err(reason) => {
                let log = self.log();
                // The run ends without a diff, which would show a failure that has caused this one.
                let cause =
                    log.commands.iter().rev().find_map(|it| Some((it.number, it.result.error.as_ref()?)));
                let cause = cause.map(|(number, error)| {
                    format!("\nBefore that, line {number}: {}", masked(&error.message))
                });
                let error =
                    || format!("line {number}: {}: {reason}{}", redacted(line), cause.unwrap_or_default());
                log.error.borrow_mut().get_or_insert_with(error);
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

    /// Records the pending output, and then a line that stays as it is.
    pub(super) fn keep(&mut self, line: &str) {
        if !line.trim().is_empty() {
            self.close(String::new(), 0);
        }
        self.session.borrow_mut().extend([line, "\n"]);
        self.entries.push(Entry::Kept(format!("{line}\n")));
    }

    /// Records the pending output, with the text that was expected in its place.
    pub(super) fn close(&mut self, expected: String, number: usize) {
        let mut printed = mem::take(&mut self.printed);
        if mem::take(&mut self.is_at_start) {
            // Blank lines between two sessions belong to the author.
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

    /// Drops the blank lines that a tool prints above its last, unused prompt.
    pub(super) fn trim_printed(&mut self) {
        while self.printed == "\n" || self.printed.ends_with("\n\n") {
            self.printed.pop();
        }
    }

    pub(super) fn not_played(&mut self, number: usize, line: String) {
        self.unplayed.push(UnplayedLine { number, reason: UnplayedReason::NotPlayed, line });
    }

    fn show_file(&mut self, number: usize, path: &str) {
        let tracer = self.origins.tracer();
        let mut result = CommandResult::default();
        result.follows_from(Origin::Input);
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
        tracer.trace(&result);
        self.commands.push(Command { number, result });
    }
}
