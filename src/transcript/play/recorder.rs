//! A console that runs a script and records its session as a transcript.
//!
//! A [`Script`] decides which line each prompt gets, and silently skips some lines. The recorder counts the lines that
//! the script has read, so that it can account for the skipped lines, too.

use std::cell::{Cell, RefCell};
use std::collections::HashSet;
use std::io::{self, Read, Sink};
use std::mem;
use std::rc::Rc;

use crate::runner::Directive;
use crate::tools::Tool;
use crate::tools::cmu::{SelectionCommand, intended_selection};
use crate::tools::outcome::Outcome;
use crate::transcript::Stage;
use crate::transcript::compare::stop::StopRule;
use crate::transcript::finding::FindingKind;
use crate::transcript::journal::{Command, Journal, Log, Mark};
use crate::transcript::line::{LineKind, is_command_input, is_deletion, prompt_of, redacted};
use crate::ui::{
    Console, EchoedBy, Input, MissingPassword, NOT_A_PASSWORD, Script, redact_complete_line, report,
};
use protocol::Secret;

/// Wraps a [`Script`], and records each line of input behind the prompt that took it.
pub(crate) struct Recorder<'a> {
    tool: Tool,
    /// Runs the script's directives.
    stage: &'a mut dyn Stage,
    /// Whether a command has left out a prompt that AWS's tool shows, because the input is a script.
    pub(super) has_skipped_prompts: Cell<bool>,
    script: Script<LineReader, Sink>,
    lines: Vec<String>,
    /// The number of lines in the file above `lines`.
    offset: usize,
    /// The numbers of the file's lines that begin a deletion of a key or a user.
    deletions: HashSet<usize>,
    pub(super) stop_rule: StopRule,
    /// Whether the recording stops before a deletion that follows a failed `server` or `exit`.
    pub(super) guards_selection: bool,
    /// The number of the last line that was meant to choose the servers that commands go to.
    last_selection: Option<usize>,
    /// The number of lines that the script has read.
    lines_read: Rc<RefCell<usize>>,
    /// The number of lines that have been recorded or reported as unplayed.
    lines_recorded: usize,
    /// The directives that are recorded, but wait until the current command has ended, with their line numbers.
    postponed: Vec<(usize, String)>,
    /// The place in the output at which a command prompt got no more lines. `finish` drops the output from there on.
    exhausted_at: Option<Mark>,
    journal: Journal,
}

/// What follows the lines that no prompt has taken. This decides when the directives among those lines run.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Below {
    /// A command, or the answer to a prompt. The directives run before that input takes effect.
    Input,
    /// A prompt that gets no answer, so that its command is likely to fail. A deletion waits for the result.
    UnansweredPrompt,
    /// The end of the session. The only directive that runs is `#! file`, which shows a file.
    End,
}

/// The text by which a report names a line that the script has rejected. The line is not quoted, because it may be
/// huge, and may contain a password.
const REJECTED_LINE: &str = "a line that is too long, or is not text";

/// A reader that returns at most one line for each call, so that `lines_read` tells how far the script has got.
struct LineReader {
    lines: Vec<String>,
    lines_read: Rc<RefCell<usize>>,
    /// The end of the current line, which did not fit into the caller's buffer.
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
        let deletions = tool.whole_lines(script).filter(|(_, line)| is_deletion(tool, line));
        let deletions = deletions.map(|(index, _)| offset + index + 1).collect();
        let lines_read = Rc::default();
        let reader =
            LineReader { lines: lines.clone(), lines_read: Rc::clone(&lines_read), rest: Vec::new() };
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
            deletions,
            stop_rule: StopRule::Never,
            guards_selection: false,
            last_selection: None,
            lines_read,
            lines_recorded: 0,
            postponed: Vec::new(),
            exhausted_at: None,
            journal,
        }
    }

    /// Records the lines after the last command.
    pub(crate) fn finish(&mut self) {
        self.journal.discard_last_prompt(self.exhausted_at.unwrap_or(self.journal.mark()));
        for (number, line) in mem::take(&mut self.postponed) {
            self.journal.log().not_played(number, redacted(&line));
        }
        self.note_lines_below_quit();
        self.record_until(self.lines.len(), Below::End);
        self.journal.log().close(String::new(), 0);
    }

    /// If a command such as `quit` has ended the session, notes the first line below it that is left out, which may be a
    /// misspelt command. The first valid command there gets an explanation.
    fn note_lines_below_quit(&self) {
        let mut log = self.journal.log();
        if log.current().is_none_or(|last| last.result.outcome != Outcome::Quit) {
            return;
        }
        let below = || (self.offset + 1..).zip(&self.lines).skip(self.lines_recorded);

        let first = below().find(|(_, line)| self.script.may_be_step(line)).map(|(number, _)| number);
        log.left_out_below_quit = log.left_out_below_quit.or(first);

        log.findings.extend(below().find_map(|(number, line)| {
            // Several tools have commands such as `listUsers`, so prefer the tool that has just ended.
            let tool = if self.tool.accepts(line) { self.tool } else { Tool::intended(line)? };
            Some(FindingKind::BelowQuit(tool.name()).at(number))
        }));
    }

    /// Accounts for the lines before the index `until` that no prompt has taken. Comments are kept, and directives are
    /// run. Blank lines and unneeded answers such as `y` are dropped. Any other line is reported as not played.
    fn record_until(&mut self, until: usize, below: Below) {
        let lines = self.lines.get(self.lines_recorded..until).unwrap_or_default();
        for (number, line) in (self.offset + self.lines_recorded + 1..).zip(lines) {
            let line = line.trim_start();
            let kind = LineKind::of(line);
            if below == Below::End && kind == LineKind::Directive && !Directive::is_file(line) {
                self.journal.log().keep(line);
                self.journal.log().not_played(number, redacted(line));
            } else if self.must_wait(line, below) {
                self.journal.log().keep(line);
                self.postponed.push((number, line.to_owned()));
            } else if kind.is_comment_or_directive() {
                record_comment(&self.journal, self.stop_rule, number, line, self.stage);
            } else if !line.is_empty() && !self.tool.is_answer()(line) {
                self.journal.log().not_played(number, without_secrets(self.tool, line));
            }
        }
        self.lines_recorded = self.lines_recorded.max(until);
    }

    /// Returns whether a line is a directive that must wait for the result of the running command, as it would in a
    /// piped script: a deletion at an unanswered prompt, or a set-up that must not overtake such a deletion.
    fn must_wait(&self, line: &str, below: Below) -> bool {
        if self.postponed.is_empty() {
            below == Below::UnansweredPrompt
                && self.stop_rule.heeds_failures()
                && Directive::is_deletion(line)
        } else {
            Directive::is_deletion(line) || Directive::is_setup(line)
        }
    }

    /// Accounts for the lines that the script has skipped on its way to this input.
    fn record_above(&mut self, given: Input<&str>) {
        let is_in_command = self.journal.log().running.is_some();
        let is_answer = matches!(given, Input::Given(line) if self.script.looks_like_answer(line));
        let below = if is_in_command && !is_answer { Below::UnansweredPrompt } else { Below::Input };
        let lines_taken = usize::from(!matches!(given, Input::Ended));
        let read = *self.lines_read.borrow();
        self.record_until(read.saturating_sub(lines_taken), below);
    }

    /// Records a prompt with the input that the script gave it, after the lines that the script has skipped on the way.
    fn record_input(&mut self, prompt: &str, given: Input<&str>) {
        self.record_above(given);
        self.lines_recorded = *self.lines_read.borrow();
        let typed = match given {
            Input::Given(line) => line,
            Input::Interrupted => {
                self.journal.log().not_played(self.offset + self.lines_recorded, REJECTED_LINE.to_owned());
                "^C"
            }
            Input::Ended => "^D",
        };
        self.journal.log().keep(&format!("{prompt}{typed}"));
    }

    /// Reads the next line for a command prompt, and runs the directives above it. Returns `Input::Ended` if that line
    /// must not run. [`finish`](Self::finish) then reports the line as not played.
    fn next_command_line(&mut self, prompt: &str) -> Input<String> {
        if self.stage.is_cancelled() {
            return Input::Ended;
        }
        if self.journal.log().running.is_none() {
            for (number, line) in mem::take(&mut self.postponed) {
                run_unless_stopped(&self.journal, self.stop_rule, number, &line, self.stage);
            }
        }

        let input = self.script.line(prompt);
        if matches!(input, Input::Ended) {
            return input;
        }
        self.record_above(by_ref(&input));

        let input = self.unless_stopped(input);
        let number = self.offset + *self.lines_read.borrow();
        let is_deletion = matches!(&input, Input::Given(line) if is_command_input(prompt, line))
            && self.deletions.contains(&number);
        if is_deletion && stops_before_deletion(&self.journal, self.stop_rule, number) {
            return Input::Ended;
        }
        if is_deletion && let Some(failed) = self.failed_selection() {
            stop_before(&mut self.journal.log(), number, FindingKind::DeletionBelowFailure(failed));
            return Input::Ended;
        }

        if let Input::Given(line) = &input {
            self.note_selection(number, prompt, line);
        } else if let Some(rejected) = self.script.rejected_line() {
            self.note_selection(number, prompt, rejected.expose());
        }
        input
    }

    fn note_selection(&mut self, number: usize, prompt: &str, line: &str) {
        if !self.guards_selection {
            return;
        }
        let is_global_mode = prompt == prompt_of(self.tool);
        match intended_selection(line, prompt) {
            // In global mode, `exit` fails, but still ends the lines that were meant for one server.
            Some(SelectionCommand::Exit) if is_global_mode && self.tool.accepts(line) => {
                self.last_selection = None;
            }
            // A misspelt `exit` does no harm there, because commands already go to all servers.
            Some(SelectionCommand::Exit) if is_global_mode => {}
            Some(SelectionCommand::Exit | SelectionCommand::Server) => self.last_selection = Some(number),
            None => {}
        }
    }

    /// Returns the number of the last selection's line, unless that line has succeeded.
    fn failed_selection(&self) -> Option<usize> {
        let number = self.last_selection?;
        let log = self.journal.log();
        let command = log.commands.iter().rfind(|command| command.number == number);
        (!command.is_some_and(|command| command.result.outcome.is_success())).then_some(number)
    }

    /// Returns the input, or ends it if a directive has failed, or the recording has stopped before one. Call this
    /// after the directives above the input have run.
    fn unless_stopped<T>(&self, input: Input<T>) -> Input<T> {
        let log = self.journal.log();
        if log.has_stopped || log.has_error() { Input::Ended } else { input }
    }
}

/// Records a comment of a script, and runs it if it is a directive that may run.
pub(super) fn record_comment(
    journal: &Journal,
    rule: StopRule,
    number: usize,
    line: &str,
    stage: &mut dyn Stage,
) {
    journal.log().keep(line);
    run_unless_stopped(journal, rule, number, line, stage);
}

/// Runs a line if it is a directive, unless the recording has stopped or must stop before it. `#! file` always runs,
/// because it only shows a file.
fn run_unless_stopped(journal: &Journal, rule: StopRule, number: usize, line: &str, stage: &mut dyn Stage) {
    let has_stopped = journal.log().has_stopped;
    if let Some(directive) = Directive::in_line(line)
        && !Directive::is_file(line)
        && (has_stopped || (directive.deletes() && stops_before_deletion(journal, rule, number)))
    {
        journal.log().not_played(number, redacted(line));
    } else {
        journal.run_directive(number, line, stage);
    }
}

/// Returns whether the recording must stop before the deletion in the line with this number, and records the reason
/// if so. A script expects no failure, so every failure above the deletion is new.
fn stops_before_deletion(journal: &Journal, rule: StopRule, number: usize) -> bool {
    let mut log = journal.log();
    let reason = if rule.heeds_failures() {
        let failed = log.commands.iter().skip(log.tolerated_commands).find(|it| it.makes_deletions_unsafe());
        let failure = failed.map(|command| FindingKind::DeletionBelowFailure(command.number));
        failure.or(log.unplayed.first().map(|line| FindingKind::DeletionBelowDoubt(line.number)))
    } else if rule == StopRule::AtDoubtfulDeletion {
        log.left_out_below_quit.map(FindingKind::DeletionBelowDoubt)
    } else {
        None
    };

    let Some(reason) = reason else { return false };
    stop_before(&mut log, number, reason);
    true
}

fn stop_before(log: &mut Log, number: usize, reason: FindingKind) {
    log.findings.extend([reason.at(number), FindingKind::Stopped.at(number)]);
    log.has_stopped = true;
}

/// Returns the text by which a report quotes a line that was not played. A command is quoted without its password. Any
/// other line may itself be a password, and so is only described.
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
            let mut read = self.lines_read.borrow_mut();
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
        let input = self.next_command_line(prompt);
        if matches!(input, Input::Ended) {
            self.exhausted_at = Some(self.journal.mark());
            return input;
        }
        self.record_input(prompt, by_ref(&input));
        if let Input::Given(line) = &input
            && is_command_input(prompt, line)
        {
            let number = self.offset + self.lines_recorded;
            let is_deletion = self.deletions.contains(&number);
            self.journal
                .log()
                .begin_command(Command { is_deletion, ..Command::typed(number, self.tool, line) });
        }
        input
    }

    fn answer(&mut self, prompt: &str) -> Input<String> {
        let input = self.script.answer(prompt);
        self.record_input(prompt, by_ref(&input));
        self.unless_stopped(input)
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
        if matches!(input, None | Some(Input::Ended)) {
            self.journal.log().note_unanswered(prompt);
        }
        match &input {
            Some(input) => self.record_input(prompt, by_ref(input)),
            None => self.print(prompt),
        }
        input.map(|input| self.unless_stopped(input))
    }

    fn is_aws_compatible(&self) -> bool {
        self.has_skipped_prompts.set(true);
        self.script.is_aws_compatible()
    }

    fn secret(&mut self, prompt: &str) -> Input<Secret> {
        let input = self.script.secret(prompt);
        if self.script.has_pushed_back() || matches!(input, Input::Ended) {
            self.journal.log().note_unanswered(prompt);
        }
        if self.script.has_pushed_back() {
            // The script's next line is not a password, so the prompt is cancelled. That line, and the directives above
            // it, are recorded when a later prompt takes the line.
            report(&format!("line {}: {NOT_A_PASSWORD}", self.offset + *self.lines_read.borrow() - 1));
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
        self.unless_stopped(input)
    }

    fn print(&mut self, text: &str) {
        self.journal.print(text);
    }

    fn is_lost(&self) -> bool {
        self.script.is_lost()
    }
}
