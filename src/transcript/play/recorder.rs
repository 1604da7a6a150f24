//! A console that runs a script and records its session as a transcript.
//!
//! A [`Script`] decides which line each prompt gets, and silently skips some lines. The recorder follows the script's
//! line number, so that it can account for the skipped lines, too.

use std::cell::RefCell;
use std::io::{self, Cursor, Sink};

use crate::runner::{Directive, Runner};
use crate::tools::Tool;
use crate::tools::outcome::Outcome;
use crate::transcript::finding::FindingKind;
use crate::transcript::journal::{Command, Journal, Mark};
use crate::transcript::line::{LineKind, is_command_input, redacted};
use crate::transcript::read::turns::Section;
use crate::ui::{
    Audience, Below, ConsoleInput, ConsoleOutput, DirectiveLine, EchoedBy, Event, Input, InputKind,
    InputStatus, Message, NOT_A_PASSWORD, Place, Progress, Reply, Script, redact_complete_line, report,
};

/// Wraps a [`Script`], and records each line of input behind the prompt that took it.
pub(super) struct Recorder<'a> {
    journal: &'a Journal,
    runner: &'a Runner,
    script: Script<Cursor<&'a str>, Sink>,
    lines: &'a [&'a str],
    sections: &'a [Section<'a>],
    /// The index of the section whose lead or body is being read.
    section: usize,
    /// Whether a command has left out a prompt that AWS's tool shows, because the input is a script.
    has_skipped_prompts: bool,
    /// The number of lines that have been recorded or reported as unplayed.
    lines_recorded: usize,
    /// The line number of the last command.
    command_line: usize,
    /// The place in the output at which a command prompt got no more lines. `end_body` drops the output from there on.
    exhausted_at: Option<Mark>,
    /// Set if the last session has ended before its lines did, as at `quit`, until another session is asked for.
    has_ended_early: bool,
}

/// The text by which a report names a line that the script has rejected. The line is not quoted, because it may be
/// huge, and may contain a password.
const REJECTED_LINE: &str = "a line that is too long, or is not text";

impl<'a> Recorder<'a> {
    /// `lines` and `sections` are those of `text`.
    pub(super) fn new(
        text: &'a str,
        lines: &'a [&'a str],
        sections: &'a [Section<'a>],
        journal: &'a Journal,
        runner: &'a Runner,
    ) -> Self {
        let mut script = Script::new(Cursor::new(text), io::sink(), Tool::Cmu.redact(), EchoedBy::Console);
        script.read_until(sections.first().map_or(0, Section::body_offset));
        Self {
            journal,
            runner,
            script,
            lines,
            sections,
            section: 0,
            has_skipped_prompts: false,
            lines_recorded: 0,
            command_line: 0,
            exhausted_at: None,
            has_ended_early: false,
        }
    }

    /// Lets the script go on to the end of the section whose lead has been read, and returns that section.
    pub(super) fn begin_body(&mut self) -> Option<&'a Section<'a>> {
        let section = self.sections.get(self.section)?;
        self.record_until(section.body_offset());
        self.journal.log().begin_session();
        self.script.read_until(section.end());
        Some(section)
    }

    /// Records the lines after the session's last command, and lets the script go on to the next section's lead.
    pub(super) fn end_body(&mut self) {
        let Some(section) = self.sections.get(self.section) else { return };
        let exhausted_at = self.exhausted_at.take();
        self.has_ended_early = exhausted_at.is_none();
        self.journal.discard_last_prompt(exhausted_at.unwrap_or(self.journal.mark()));
        self.explain_lines_below_quit(section);
        self.record_until(section.end());
        self.journal.log().close(String::new(), 0);
        self.journal.log().current = None;

        if let Some(next) = self.sections.get(self.section + 1) {
            self.script.read_until(next.body_offset());
            self.section += 1;
        }
    }

    /// Accounts for the sections that have not run. Returns whether a command has skipped a prompt.
    pub(super) fn finish(mut self) -> bool {
        for (index, section) in self.sections.iter().enumerate().skip(self.section) {
            self.section = index;
            self.record_until(section.end());
        }
        self.journal.log().close(String::new(), 0);
        self.has_skipped_prompts
    }

    fn tool(&self) -> Tool {
        self.sections.get(self.section).map_or(Tool::Cmu, |section| section.target.0)
    }

    /// Returns whether the line with this number is in the current section's lead.
    fn is_in_lead(&self, number: usize) -> bool {
        self.sections.get(self.section).is_some_and(|section| number <= section.body_offset())
    }

    /// If a command such as `quit` has ended the session, gives the first valid command below it an explanation.
    fn explain_lines_below_quit(&self, section: &Section<'_>) {
        let mut log = self.journal.log();
        if log.current().is_none_or(|last| last.result.outcome != Outcome::Quit) {
            return;
        }
        let mut below = (1..=section.end()).zip(self.lines).skip(self.lines_recorded);
        log.findings.extend(below.find_map(|(number, line)| {
            // Several tools have commands such as `listUsers`, so prefer the tool that has just ended.
            let tool = if self.tool().accepts(line) { self.tool() } else { Tool::intended(line)? };
            Some(FindingKind::BelowQuit(tool.name()).at(number))
        }));
    }

    /// Accounts for the lines before the index `until` that the script has not returned. Comments are kept, and
    /// `#! file` runs. Lines that do nothing, such as a stray `y`, are dropped. Any other is reported as not played.
    fn record_until(&mut self, until: usize) {
        let journal = self.journal;
        let lines = self.lines.get(self.lines_recorded..until).unwrap_or_default();
        for (number, &line) in (self.lines_recorded + 1..).zip(lines) {
            let line = if self.is_in_lead(number) { line } else { line.trim_start() };
            let kind = LineKind::of(line);
            if kind.is_comment_or_directive() || self.is_in_lead(number) {
                journal.log().keep(line);
            }
            if Directive::is_file(line) {
                journal.run_directive(number, line, &mut self.runner);
            } else if kind == LineKind::Directive {
                journal.log().not_played(number, redacted(line));
            } else if self.script.may_be_step(line) {
                journal.log().not_played(number, without_secrets(self.tool(), line));
            }
        }
        self.lines_recorded = self.lines_recorded.max(until);
    }

    /// Records the script's line with this number as `text`, after the lines that were skipped on the way to it.
    fn record_line(&mut self, number: usize, text: &str) {
        self.record_until(number.saturating_sub(1));
        self.lines_recorded = number;
        self.journal.log().keep(text);
    }

    /// Records a prompt with the input that the script has just given it.
    fn record_input(&mut self, prompt: &str, input: &Input<String>) {
        let number = self.script.line_number();
        match input {
            Input::Given(line) => self.record_line(number, &format!("{prompt}{line}")),
            Input::Interrupted => {
                self.record_line(number, &format!("{prompt}^C"));
                self.journal.log().not_played(number, REJECTED_LINE.to_owned());
            }
            Input::Ended => {
                self.record_until(number);
                self.journal.log().keep(&format!("{prompt}^D"));
            }
        }
    }

    /// Reads the next directive of the lead. Below `quit`, the script itself decides whether another session runs.
    fn read_lead(&mut self) -> Reply {
        if self.has_ended_early {
            return self.script.read("", InputKind::NextSession);
        }
        loop {
            match self.script.read("", InputKind::BARE_COMMAND) {
                Reply::Input(Input::Given(_) | Input::Interrupted) => {}
                reply => return reply,
            }
        }
    }

    /// Records what the script has read at a prompt for a command, or for its next line.
    fn record_command(&mut self, prompt: &str, input: &Input<String>) {
        if matches!(input, Input::Ended) {
            self.exhausted_at = Some(self.journal.mark());
            return;
        }
        self.record_input(prompt, input);
        if self.journal.log().running.is_none() {
            self.command_line = self.lines_recorded;
        }
        if let Input::Given(line) = input
            && is_command_input(prompt, line)
        {
            self.journal.log().begin_command(Command::typed(self.command_line, self.tool(), line));
        }
    }

    /// Records what the script has read at a prompt within a command.
    fn record_answer(&mut self, prompt: &str, kind: InputKind<'_>, input: &Input<String>) {
        let lacks_password = matches!(kind, InputKind::Password) && self.script.has_pushed_back();
        if lacks_password || (matches!(input, Input::Ended) && !matches!(kind, InputKind::Text)) {
            self.journal.log().note_unanswered(prompt);
        }
        if !lacks_password {
            return self.record_input(prompt, input);
        }
        // The script's next line is not a password, so the prompt is cancelled. That line, and the directives above it,
        // are recorded when a later prompt takes the line.
        report(&format!("line {}: {NOT_A_PASSWORD}", self.script.line_number() - 1));
        self.journal.log().keep(&format!("{prompt}^C"));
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

impl ConsoleInput for &RefCell<Recorder<'_>> {
    fn read(&mut self, prompt: &str, kind: InputKind<'_>) -> Reply {
        let recorder = &mut *self.borrow_mut();
        let is_lead = matches!(kind, InputKind::NextSession);
        let is_for_command = matches!(kind, InputKind::Command { .. } | InputKind::Continuation(_));
        let reply = if is_lead { recorder.read_lead() } else { recorder.script.read(prompt, kind) };
        match &reply {
            // A transcript cannot show the effect of directives that no command follows, so none of them runs.
            Reply::Directive(DirectiveLine { below: Below::End, .. }) if is_for_command => {
                while let Reply::Directive(_) = recorder.script.read(prompt, kind) {}
                recorder.record_command(prompt, &Input::Ended);
                return Reply::Input(Input::Ended);
            }
            Reply::Directive(DirectiveLine { text, place, .. }) => {
                recorder.record_line(place.line, if is_lead { text } else { text.trim_start() });
            }
            Reply::Input(_) if is_lead => {}
            Reply::Input(input) if is_for_command => recorder.record_command(prompt, input),
            Reply::Input(input) => recorder.record_answer(prompt, kind, input),
            Reply::NoAnswer => {
                recorder.journal.log().note_unanswered(prompt);
                recorder.journal.print(prompt);
            }
        }
        reply
    }

    fn notify(&mut self, event: Event<'_>) {
        let recorder = &mut *self.borrow_mut();
        if matches!(event, Event::Halted) {
            recorder.has_ended_early = false;
        }
        recorder.script.notify(event);
    }

    fn status(&self) -> InputStatus {
        self.borrow().script.status()
    }

    fn place(&self) -> Option<Place> {
        Some(Place { source: None, line: self.borrow().command_line })
    }

    fn progress(&self) -> Option<&Progress> {
        None
    }

    fn expects_every_prompt(&self) -> bool {
        self.borrow_mut().has_skipped_prompts = true;
        self.borrow().script.expects_every_prompt()
    }
}

impl ConsoleOutput for &RefCell<Recorder<'_>> {
    fn show(&mut self, message: Message<'_>) {
        if let Message::Text(text) | Message::List(text) = message {
            self.borrow().journal.print(text);
        }
    }

    fn audience(&self) -> Audience {
        Audience::default()
    }
}
