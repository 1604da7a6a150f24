//! The record of one file's sessions: the typed lines, the output between them, and the result of each command.
//!
//! What a tool prints is first collected as the *pending* output. When the next line of the file is recorded, the
//! pending output is *closed*: it becomes an [`Entry`], together with the text that the file expects there. The entries
//! are compared later. The [example](crate::transcript#an-example) lists the entries of a file.

use std::cell::{RefCell, RefMut};
use std::mem;
use std::ops::ControlFlow;
use std::rc::Rc;

use files::StdoutRule;
use protocol::Secret;
use protocol::user::UserType;

use super::banner;
use super::failure::{UnplayedLine, UnplayedReason};
use super::finding::{Finding, FindingKind};
use super::line::{directive, is_help, redacted};
use super::missing_answer::MissingAnswer;
use super::parsed::Source;
use super::password::login_name;
use super::stage::Stage;
use crate::hsms::{ClusterKind, Unused};
use crate::runner::{self, Action, Directive, EndCause, Origins, Runner, ShownFile, directive_help};
use crate::tools::outcome::{CommandResult, ErrorKind, Origin, Outcome};
use crate::tools::{Session, Tool};

/// A shared handle to the record of a run. The session's console, such as a [`Player`](super::Player), adds the text,
/// and the command loop adds the results.
#[derive(Clone, Default)]
pub struct Journal(Rc<RefCell<Log>>);

/// A byte offset in the pending output.
#[derive(Clone, Copy)]
pub(crate) struct Mark(usize);

/// The record that the handles of a [`Journal`] share.
#[derive(Default)]
pub(crate) struct Log {
    pub(super) entries: Vec<Entry>,
    pub(super) commands: Vec<Command>,
    /// The pending output, which was printed since the last entry.
    printed: String,
    /// The tools' hints since the last entry. They are not output, because only a human at a terminal would have seen
    /// them.
    pub(super) hints: Vec<String>,
    /// The lines of a Markdown page's `#! run`, in a block or hidden, that have answered a prompt. They may be
    /// passwords, and are masked in messages.
    pub(super) answers: Vec<Secret>,
    pub(super) unplayed: Vec<UnplayedLine>,
    pub(super) findings: Vec<Finding>,
    /// Each fault that a directive has injected, and each handle or user ID that `#! next` has chosen, with the
    /// directive's line number.
    pub(super) faults: Vec<(usize, Unused)>,
    /// The faults that had not fired, and the chosen numbers that were not taken, when the last session ended. `None`
    /// until the current session's commands have run.
    pub(super) unfired: Option<Vec<Unused>>,
    /// The error that ends the run: a directive has failed, or a command was not allowed to write a file to standard
    /// output.
    pub(super) error: Option<Finding>,
    /// Whether a transcript's banner, or the failure of a tool at startup, is compared.
    pub(super) checks_startup: bool,
    /// Whether a setup command has run.
    pub(super) has_set_up: bool,
    /// Whether no later session may run: the stop rule has ended the run, or a command was not allowed to write a file to
    /// standard output.
    pub(super) has_stopped: bool,
    /// Whether the cluster passes over `#! setup`.
    is_disposable: bool,
    /// The line of the first login that has failed because a test cluster is not activated.
    pub(super) login_before_activation: Option<usize>,
    /// The line of the last command that has begun before the run has used a pipe or a device.
    pub(super) last_command_before_stream: usize,
    /// The runner's knowledge of which values are random.
    pub(super) origins: Origins,
    /// The index in `commands` of the command to which the pending output belongs. That command may have ended already.
    /// `None` above the first command of a turn, which is a run of lines that one session reads.
    pub(super) current: Option<usize>,
    /// The index in `commands` of the command that has not ended yet. `None` between commands, also while a blank line
    /// is handled.
    pub(super) running: Option<usize>,
    /// Whether the current session has no entry yet.
    is_at_start: bool,
}

pub(crate) enum Entry {
    /// A line that an update keeps as it is, such as a comment, a directive, or a prompt with what was typed.
    Kept(String),
    Output(Output),
}

/// The text between two typed lines.
pub(crate) struct Output {
    pub(super) expected: String,
    /// The line number of the first expected line.
    pub(super) number: usize,
    pub(super) printed: String,
    /// The hints that a human at a terminal would have seen, and that a copied session therefore may have.
    pub(super) hints: Vec<String>,
    /// The index of the command that printed it. `None` for a banner.
    pub(super) command: Option<usize>,
}

/// A command that has run, or a file comparison: the directive `#! file PATH`, whose output is the file's content.
#[derive(Default)]
pub(crate) struct Command {
    /// The line number, counted from 1.
    pub(super) number: usize,
    /// The tool and the line that was typed. `None` for a file comparison.
    pub(super) typed: Option<(Tool, Secret)>,
    pub(super) source: Source,
    pub(super) result: CommandResult,
    /// Whether the file declines a confirmation or gives up on a server, and so shows that the command fails.
    pub(super) is_declined: bool,
    /// Whether the command has asked for a confirmation.
    pub(super) has_confirmation: bool,
    /// Whether the command has named standard output in place of a file. The journal does not get that content.
    pub(super) has_written_stdout: bool,
    /// Whether the command is a `shareKey` that has failed on a test cluster because of a user's ID.
    pub(super) has_wrong_user_id: bool,
    /// Set if a confirmation or a password prompt was cancelled because nothing answered it.
    pub(super) missing_answer: Option<MissingAnswer>,
}

impl Journal {
    /// Lets the record use what the runner knows about the run. Call this before the first line.
    pub(super) fn join(&self, runner: &Runner) {
        let mut log = self.log();
        log.origins = runner.origins.clone();
        log.is_disposable = runner.clusters.kind == ClusterKind::DISPOSABLE;
    }

    /// Runs a session's commands, and records their results.
    pub(super) fn run_commands(&self, shell: &mut dyn Session, runner: &Runner) {
        let tracer = self.log().origins.tracer();
        let finished = runner::run_commands(shell, &runner.guard, |result| {
            let mut log = self.log();
            if let Some(rule) = tracer.trace(&result) {
                log.note_stdout_write(rule);
            }
            log.end_command(result, runner);
            if log.has_stopped { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        });
        let mut log = self.log();
        log.has_stopped |= finished.cause == EndCause::Failure;
        if runner.guard.has_ended_run() {
            // If `CLOUDHSM_PIN` has failed when the tool started, the login has no line.
            let line = log.current().map(|command| command.number);
            log.findings.push(Finding { line, kind: FindingKind::FailedLogin });
        }
        // Collect the unused faults now, because disconnecting would trigger a fault that waits for the next request.
        log.unfired = Some(runner.clusters.unused());
    }

    /// Returns what has been printed since the last typed line, and forgets it.
    #[must_use]
    pub fn take_printed(&self) -> String {
        mem::take(&mut self.log().printed)
    }

    /// Returns whether anything has been printed since the last typed line.
    pub(super) fn has_printed(&self) -> bool {
        !self.log().printed.is_empty()
    }

    /// Adds output.
    pub fn print(&self, text: &str) {
        self.log().printed.push_str(text);
    }

    /// Returns the end of the pending output.
    pub(super) fn mark(&self) -> Mark {
        Mark(self.log().printed.len())
    }

    pub(super) fn discard_since(&self, Mark(length): Mark) {
        self.log().printed.truncate(length);
    }

    /// When the file's lines run out, the tool shows one more prompt, at which nothing is typed. This drops what the
    /// tool has printed since that prompt, and the blank lines above the prompt.
    pub(super) fn discard_last_prompt(&self, prompt: Mark) {
        self.discard_since(prompt);
        let printed = &mut self.log().printed;
        while printed == "\n" || printed.ends_with("\n\n") {
            printed.pop();
        }
    }

    /// Trims the startup banner, which begins at the mark, to the part that the transcript expects. `head` has the
    /// transcript's lines above the first prompt.
    pub(super) fn trim_banner(&self, Mark(start): Mark, head: &[String], has_started: bool) {
        let mut log = self.log();
        if banner::trim(&mut log.printed, start, head, has_started) {
            log.checks_startup = true;
        }
    }

    /// Sets the pending output aside while `work` records entries, and then makes that output pending again.
    pub(super) fn defer_output(&self, work: impl FnOnce()) {
        let printed = self.take_printed();
        work();
        self.log().printed.insert_str(0, &printed);
    }

    /// Returns the pending output, as [`Stage::printed`] rewrites it for the comparison, followed by the pending hints.
    pub(super) fn pending(&self, stage: &dyn Stage) -> String {
        let log = self.log();
        stage.printed(&log.printed) + &log.hints.join("\n")
    }

    /// Closes the pending output, as [`Stage::printed`] rewrites it. `expected` is the text that the file has in its
    /// place, from line `number` on.
    pub(super) fn close_output(&self, expected: String, number: usize, stage: &dyn Stage) {
        let mut log = self.log();
        log.printed = stage.printed(&log.printed);
        log.close(expected, number);
    }

    pub(super) fn log(&self) -> RefMut<'_, Log> {
        self.0.borrow_mut()
    }

    /// Records a comment, and runs it if it is a directive.
    pub(super) fn comment(&self, number: usize, line: &str, stage: &mut dyn Stage) {
        self.log().keep(line);
        self.run_directive(number, line, stage);
    }

    /// Runs the line if it is a directive, unless the run already has an error.
    pub(super) fn run_directive(&self, number: usize, line: &str, stage: &mut dyn Stage) {
        let Some(text) = directive(line) else { return };
        if self.log().has_error() {
            return;
        }
        let is_disposable = self.log().is_disposable;
        match Directive::parse(text).map(|directive| directive.action) {
            Ok(Action::File(path)) => return self.log().show_file(number, &stage.typed(path)),
            Ok(Action::Setup(_) | Action::SetupFile(_)) => self.log().has_set_up = !is_disposable,
            Ok(Action::Help) => self.log().hints.push(directive_help()),
            Ok(other) => self.log().faults.extend(other.into_unused().into_iter().map(|it| (number, it))),
            // A stage may have directives of its own, so leave it to the stage to reject this one.
            Err(_) => {}
        }
        let tracer = self.log().origins.tracer();
        let directed = stage.direct(text);
        // A command's result tells the tracer whether the files that the command has written are the same in every run.
        // A directive has no result, so pass an empty one, with which its files count as random.
        tracer.trace(&CommandResult::default());
        match directed {
            Ok(shown) => self.print(&shown),
            Err(reason) => self.log().fail_directive(number, line, reason),
        }
    }
}

impl Command {
    pub(super) fn typed(number: usize, tool: Tool, line: &str) -> Self {
        Self { number, typed: Some((tool, Secret::new(line.to_owned()))), ..Self::default() }
    }

    /// Returns the line that was typed, which is empty for a file comparison.
    pub(super) fn line(&self) -> &str {
        self.typed.as_ref().map_or("", |(_, line)| line.expose())
    }

    /// Returns the name of a command of the console or of `key_mgmt_util`.
    pub(super) fn name(&self) -> Option<&'static str> {
        self.typed.as_ref()?.0.command(self.line())
    }

    /// Returns whether the command only prints help.
    pub(super) fn is_help(&self) -> bool {
        self.typed.as_ref().is_some_and(|(tool, line)| is_help(*tool, line.expose()))
    }

    /// Returns whether the HSMs have rejected the login of a user other than PRECO. Only PRECO can log in before a
    /// cluster is activated.
    fn is_rejected_login(&self) -> bool {
        let Some((tool, line)) = &self.typed else { return false };
        self.result.error.as_ref().is_some_and(|error| error.kind == ErrorKind::Execution)
            && login_name(*tool, line.expose()).is_some()
            && !line.expose().split_whitespace().any(|word| UserType::parse(word) == UserType::PreCo)
    }
}

impl Log {
    pub(super) fn begin_session(&mut self) {
        self.is_at_start = true;
        self.unfired = None;
    }

    pub(super) fn begin_command(&mut self, command: Command) {
        if !self.origins.has_used_stream() {
            self.last_command_before_stream = command.number;
        }
        self.current = Some(self.commands.len());
        self.running = self.current;
        self.commands.push(command);
    }

    /// Returns the command to which the pending output belongs.
    pub(super) fn current(&self) -> Option<&Command> {
        self.commands.get(self.current?)
    }

    /// Returns the command that is running.
    pub(super) fn running(&mut self) -> Option<&mut Command> {
        self.commands.get_mut(self.running?)
    }

    /// Records that neither the file nor an option has answered this prompt of the running command.
    pub(super) fn note_unanswered(&mut self, prompt: &str) {
        if let Some(command) = self.running() {
            command.missing_answer = MissingAnswer::at(prompt);
        }
    }

    /// Records that the running command has named standard output in place of a file.
    fn note_stdout_write(&mut self, rule: StdoutRule) {
        let Some(command) = self.running() else { return };
        command.has_written_stdout = true;
        let number = command.number;
        match rule {
            StdoutRule::Allow | StdoutRule::SendToStderr => {
                self.findings.push(FindingKind::UncomparedStdout.at(number));
            }
            // The content was not saved, so no later command may run: it could delete the key that was to be exported.
            StdoutRule::Refuse => {
                self.error = Some(FindingKind::WouldRecordStdout.at(number));
                self.has_stopped = true;
            }
        }
    }

    fn end_command(&mut self, result: CommandResult, runner: &Runner) {
        let Some(command) = self.running.take().and_then(|index| self.commands.get_mut(index)) else {
            return;
        };
        // The output may show neither of these, and neither can be accepted.
        if let Some(error) = &result.error
            && matches!(error.kind, ErrorKind::Withheld | ErrorKind::MissedMembers)
        {
            self.findings.push(FindingKind::UnacceptableFailure(error.message.clone()).at(command.number));
        }
        command.result = result;
        command.has_wrong_user_id = command.result.outcome == Outcome::Failed
            && command.name() == Some("shareKey")
            && runner.clusters.kind.accepts_directives
            && runner.clusters.has_wrong_user_id(command.line());
        if command.is_rejected_login() && runner.clusters.kind.accepts_directives && !runner.is_activated() {
            self.login_before_activation.get_or_insert(command.number);
        }
    }

    pub(super) fn has_error(&self) -> bool {
        self.error.is_some()
    }

    fn fail_directive(&mut self, number: usize, line: &str, reason: String) {
        let directive = redacted(line.trim_start());
        self.error = Some(FindingKind::Directive { directive, reason }.at(number));
    }

    /// Records a line that an update keeps as it is. Unless the line is blank, any pending output is closed first, as
    /// output that the file does not expect.
    pub(super) fn keep(&mut self, line: &str) {
        if !line.trim().is_empty() {
            self.close(String::new(), 0);
        }
        self.entries.push(Entry::Kept(format!("{line}\n")));
    }

    /// Turns the pending output into an entry. `expected` is the text that the file has in its place, from line
    /// `number` on. If neither text exists, no entry is added.
    pub(super) fn close(&mut self, expected: String, number: usize) {
        let mut printed = mem::take(&mut self.printed);
        if self.is_at_start {
            self.is_at_start = false;
            // Blank lines between two sessions belong to the author.
            printed = printed.trim_start_matches('\n').to_owned();
        }
        if !printed.is_empty() && !printed.ends_with('\n') {
            printed.push('\n');
        }
        let hints = mem::take(&mut self.hints);
        if !(expected.is_empty() && printed.is_empty()) {
            self.entries.push(Entry::Output(Output {
                expected,
                number,
                printed,
                hints,
                command: self.current,
            }));
        }
    }

    pub(super) fn not_played(&mut self, number: usize, line: String) {
        self.unplayed.push(UnplayedLine { number, reason: UnplayedReason::NotPlayed, line });
    }

    /// Runs `#! file PATH`, and records it as a command whose output is the file's content.
    fn show_file(&mut self, number: usize, path: &str) {
        let tracer = self.origins.tracer();
        let mut result = CommandResult::default();
        result.record_origin(Origin::Input);
        match ShownFile::read(path) {
            Ok(ShownFile { text, random }) => {
                self.printed.push_str(&text);
                for value in &random {
                    result.record_random("content", value);
                }
            }
            Err(error) => {
                self.printed.push_str(&format!("Error: {error}\n"));
                result.fail(ErrorKind::Execution, &error.to_string());
                result.outcome = Outcome::Failed;
            }
        }
        tracer.trace(&result);
        self.current = Some(self.commands.len());
        self.commands.push(Command { number, result, ..Command::default() });
    }
}
