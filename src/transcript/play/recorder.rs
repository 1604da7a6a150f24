//! A console that runs a script and records its session as a transcript.
//!
//! A [`Script`] decides which line each prompt gets, and silently skips some lines. The recorder follows the script's
//! line number, so that it can account for the skipped lines, too.

use std::cell::Cell;
use std::io::{self, Cursor, Sink};

use crate::runner::{Directive, Director, Runner};
use crate::tools::Tool;
use crate::tools::outcome::Outcome;
use crate::transcript::Stage;
use crate::transcript::finding::FindingKind;
use crate::transcript::journal::{Command, Journal, Mark};
use crate::transcript::line::{LineKind, is_command_input, redacted};
use crate::ui::{
    Audience, Below, Console, ConsoleInput, ConsoleOutput, DirectiveLine, EchoedBy, Event, Input, InputKind,
    InputStatus, Message, MissingPassword, NOT_A_PASSWORD, Place, Progress, Reply, Script,
    redact_complete_line, report,
};

/// Wraps a [`Script`], and records each line of input behind the prompt that took it.
pub(super) struct Recorder<'a> {
    tool: Tool,
    run: RecordedRun<'a>,
    /// Whether a command has left out a prompt that AWS's tool shows, because the input is a script.
    pub(super) has_skipped_prompts: Cell<bool>,
    script: Script<Cursor<&'a str>, Sink>,
    lines: Vec<&'a str>,
    /// The number of lines in the file above `lines`.
    offset: usize,
    /// The number of lines that have been recorded or reported as unplayed.
    lines_recorded: usize,
    /// The line number of the last command in the file.
    command_line: usize,
    /// The place in the output at which a command prompt got no more lines. `finish` drops the output from there on.
    exhausted_at: Option<Mark>,
}

/// Runs the directives of a recording.
#[derive(Clone, Copy)]
pub(super) struct RecordedRun<'a> {
    pub(super) journal: &'a Journal,
    pub(super) runner: &'a Runner,
}

/// The text by which a report names a line that the script has rejected. The line is not quoted, because it may be
/// huge, and may contain a password.
const REJECTED_LINE: &str = "a line that is too long, or is not text";

impl RecordedRun<'_> {
    /// Runs a line if it is a directive, unless the recording has stopped. `#! file` always runs, because it only shows
    /// a file.
    pub(super) fn run_directive(mut self, number: usize, line: &str) {
        let has_stopped = self.journal.log().has_stopped;
        if has_stopped && Directive::in_line(line).is_some() && !Directive::is_file(line) {
            self.journal.log().not_played(number, redacted(line));
        } else {
            self.journal.run_directive(number, line, &mut self.runner);
        }
    }
}

impl Director for RecordedRun<'_> {
    fn direct(&self, directive: &DirectiveLine, _: &mut dyn Console) {
        self.run_directive(directive.place.line, &directive.text);
    }

    fn has_halted(&self) -> bool {
        self.journal.log().has_error() || self.runner.is_cancelled()
    }
}

impl<'a> Recorder<'a> {
    pub(super) fn new(text: &'a str, offset: usize, tool: Tool, run: RecordedRun<'a>) -> Self {
        let mut script = Script::new(Cursor::new(text), io::sink(), tool.redact(), EchoedBy::Console);
        script.notify(Event::SessionBegins(&tool.session_rules(MissingPassword::Fails)));
        Self {
            tool,
            run,
            has_skipped_prompts: Cell::default(),
            script,
            lines: text.lines().collect(),
            offset,
            lines_recorded: 0,
            command_line: 0,
            exhausted_at: None,
        }
    }

    /// Records the lines after the last command.
    pub(super) fn finish(&mut self) {
        let journal = self.run.journal;
        journal.discard_last_prompt(self.exhausted_at.unwrap_or(journal.mark()));
        self.explain_lines_below_quit();
        self.record_until(self.lines.len());
        journal.log().close(String::new(), 0);
    }

    /// If a command such as `quit` has ended the session, gives the first valid command below it an explanation.
    fn explain_lines_below_quit(&self) {
        let mut log = self.run.journal.log();
        if log.current().is_none_or(|last| last.result.outcome != Outcome::Quit) {
            return;
        }
        let mut below = (self.offset + 1..).zip(&self.lines).skip(self.lines_recorded);
        log.findings.extend(below.find_map(|(number, line)| {
            // Several tools have commands such as `listUsers`, so prefer the tool that has just ended.
            let tool = if self.tool.accepts(line) { self.tool } else { Tool::intended(line)? };
            Some(FindingKind::BelowQuit(tool.name()).at(number))
        }));
    }

    /// Accounts for the lines before the index `until` that the script has not returned. Comments are kept, and
    /// `#! file` runs. Lines that do nothing, such as a stray `y`, are dropped. Any other is reported as not played.
    fn record_until(&mut self, until: usize) {
        let journal = self.run.journal;
        let lines = self.lines.get(self.lines_recorded..until).unwrap_or_default();
        for (number, line) in (self.offset + self.lines_recorded + 1..).zip(lines) {
            let line = line.trim_start();
            let kind = LineKind::of(line);
            if kind.is_comment_or_directive() {
                journal.log().keep(line);
            }
            if Directive::is_file(line) {
                self.run.run_directive(number, line);
            } else if kind == LineKind::Directive {
                journal.log().not_played(number, redacted(line));
            } else if self.script.may_be_step(line) {
                journal.log().not_played(number, without_secrets(self.tool, line));
            }
        }
        self.lines_recorded = self.lines_recorded.max(until);
    }

    /// Records the script's line with this number as `text`, after the lines that were skipped on the way to it.
    fn record_line(&mut self, number: usize, text: &str) {
        self.record_until(number.saturating_sub(1).min(self.lines.len()));
        self.lines_recorded = number.min(self.lines.len());
        self.run.journal.log().keep(text);
    }

    /// Records a prompt with the input that the script has just given it.
    fn record_input(&mut self, prompt: &str, input: &Input<String>) {
        let number = self.script.line_number();
        let typed = match input {
            Input::Given(line) => line,
            Input::Interrupted => "^C",
            Input::Ended => "^D",
        };
        self.record_line(number, &format!("{prompt}{typed}"));
        if matches!(input, Input::Interrupted) {
            self.run.journal.log().not_played(self.offset + number, REJECTED_LINE.to_owned());
        }
    }

    /// Records what the script has read at a prompt for a command, or for its next line.
    fn record_command(&mut self, prompt: &str, input: &Input<String>) {
        if matches!(input, Input::Ended) {
            self.exhausted_at = Some(self.run.journal.mark());
            return;
        }
        self.record_input(prompt, input);
        if self.run.journal.log().running.is_none() {
            self.command_line = self.offset + self.lines_recorded;
        }
        if let Input::Given(line) = input
            && is_command_input(prompt, line)
        {
            self.run.journal.log().begin_command(Command::typed(self.command_line, self.tool, line));
        }
    }

    /// Records what the script has read at a prompt within a command.
    fn record_answer(&mut self, prompt: &str, kind: InputKind<'_>, input: &Input<String>) {
        let lacks_password = matches!(kind, InputKind::Password) && self.script.has_pushed_back();
        if lacks_password || (matches!(input, Input::Ended) && !matches!(kind, InputKind::Text)) {
            self.run.journal.log().note_unanswered(prompt);
        }
        if !lacks_password {
            return self.record_input(prompt, input);
        }
        // The script's next line is not a password, so the prompt is cancelled. That line, and the directives above it,
        // are recorded when a later prompt takes the line.
        report(&format!("line {}: {NOT_A_PASSWORD}", self.offset + self.script.line_number() - 1));
        self.run.journal.log().keep(&format!("{prompt}^C"));
    }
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

impl ConsoleInput for Recorder<'_> {
    fn read(&mut self, prompt: &str, kind: InputKind<'_>) -> Reply {
        let is_for_command = matches!(kind, InputKind::Command { .. } | InputKind::Continuation(_));
        let mut reply = self.script.read(prompt, kind);
        match &mut reply {
            // A transcript cannot show the effect of a directive that no command follows.
            Reply::Directive(DirectiveLine { below: Below::End, .. }) if is_for_command => {
                self.record_command(prompt, &Input::Ended);
                return Reply::Input(Input::Ended);
            }
            Reply::Directive(DirectiveLine { text, place, .. }) => {
                self.record_line(place.line, text.trim_start());
                place.line += self.offset;
            }
            Reply::Input(input) if is_for_command => self.record_command(prompt, input),
            Reply::Input(input) => self.record_answer(prompt, kind, input),
            Reply::NoAnswer => {
                self.run.journal.log().note_unanswered(prompt);
                self.print(prompt);
            }
        }
        reply
    }

    fn notify(&mut self, _: Event<'_>) {}

    fn status(&self) -> InputStatus {
        self.script.status()
    }

    fn place(&self) -> Option<Place> {
        Some(Place { source: None, line: self.command_line })
    }

    fn progress(&self) -> Option<&Progress> {
        None
    }

    fn expects_every_prompt(&self) -> bool {
        self.has_skipped_prompts.set(true);
        self.script.expects_every_prompt()
    }
}

impl ConsoleOutput for Recorder<'_> {
    fn show(&mut self, message: Message<'_>) {
        if let Message::Text(text) | Message::List(text) = message {
            self.run.journal.print(text);
        }
    }

    fn audience(&self) -> Audience {
        Audience::default()
    }
}
