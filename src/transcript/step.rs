//! What is known of a file before it runs: what each line is, and the turns of its sessions.

use protocol::Secret;

use super::line::{
    CONTINUATION_PROMPT, LineKind, answer, command, is_continued, is_password_prompt, is_spaced_comment,
    prompt_of,
};
use crate::shell::Tool;
use crate::testbed::{Directive, Site};

/// A line as the player sees it. Questions about input go to its methods, which never answer for a line of output.
#[derive(Clone)]
pub(crate) struct Step {
    /// The line without its margin, and with its prompt. Prose is blank.
    pub(super) text: String,
    pub(super) kind: LineKind,
    pub(super) source: Source,
    /// For a command of a page, the answer to the password prompts that the page leaves unanswered.
    pub(super) password: Option<Secret>,
    /// For a single command of `cloudhsm-cli`, the login variables that the page has set.
    pub(super) variables: Vec<Assignment>,
}

/// A value that a page gives to a placeholder, or to a variable of the shell.
#[derive(Clone)]
pub(crate) struct Assignment {
    /// The index of the line that gives it.
    pub(super) index: usize,
    pub(super) name: String,
    pub(super) value: String,
}

/// How a file gives a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Source {
    /// After its prompt, which must be the one that the tool shows.
    Prompted,
    /// In the block below `#! run`, which has no prompts and no output.
    Script,
    /// In `#! run COMMAND`, which readers do not see.
    Hidden,
}

/// Consecutive lines that one session reads, with the directives above them.
pub(crate) struct Turn {
    /// The index below the last line.
    pub(super) end: usize,
    pub(super) target: (Tool, Option<Site>),
    /// Whether all sessions end before this turn, as they do at `#! tool`.
    pub(super) ends_sessions: bool,
    /// Whether a page shows the tool's banner, so that an earlier session of the tool has ended.
    pub(super) shows_banner: bool,
}

/// Whether a cluster may be prepared and broken on purpose.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum ClusterKind {
    Test,
    /// A cluster whose users and keys last.
    Other,
}

impl Step {
    pub(super) fn new(kind: LineKind, text: impl Into<String>) -> Self {
        Self { text: text.into(), kind, source: Source::Prompted, password: None, variables: Vec::new() }
    }

    /// Classifies the lines of a transcript.
    pub(super) fn of_lines<'l>(lines: impl Iterator<Item = &'l str>) -> Vec<Self> {
        let mut steps = Vec::new();
        let mut is_due = false;
        for line in lines {
            let continues = is_due && line.starts_with(CONTINUATION_PROMPT.trim_end());
            let kind = if continues { LineKind::Continuation } else { LineKind::of(line) };
            is_due = is_continued(kind, line) || (is_due && kind.is_lead());
            steps.push(Self::new(kind, line));
        }
        steps
    }

    /// Classifies the lines of a tool's script, which has neither prompts nor output.
    pub(super) fn of_script(tool: Tool, script: &str) -> Vec<Self> {
        let step = |line: &str| match LineKind::of(line) {
            kind @ (LineKind::Blank | LineKind::Directive) => Self::new(kind, line),
            _ if is_spaced_comment(line) => Self::new(LineKind::Comment, line),
            _ if Tool::intended(line).is_none() => Self::new(LineKind::Input, line),
            _ => Self::new(LineKind::Command(tool), format!("{}{line}", prompt_of(tool))),
        };
        script.lines().map(step).collect()
    }

    /// Returns a command's prompt, and what was typed there.
    pub(super) fn prompted(&self) -> Option<(&str, &str)> {
        if matches!(self.kind, LineKind::Command(_)) { command(&self.text) } else { None }
    }

    /// Returns a command's tool, and what was typed in this line.
    pub(super) fn command(&self) -> Option<(Tool, &str)> {
        let LineKind::Command(tool) = self.kind else { return None };
        Some((tool, self.prompted()?.1))
    }

    /// Returns a command's tool, and what was typed in this line and in those `below` that continue it.
    pub(super) fn whole_command<'s>(
        &self,
        below: impl IntoIterator<Item = &'s Self>,
    ) -> Option<(Tool, String)> {
        let (tool, typed) = self.command()?;
        let mut whole = typed.trim_end_matches('\\').to_owned();
        for step in
            below.into_iter().take_while(|step| step.kind == LineKind::Continuation || step.kind.is_lead())
        {
            if step.kind == LineKind::Continuation {
                whole.push_str(step.text.trim_start_matches('>').trim_end_matches('\\'));
            }
        }
        Some((tool, whole))
    }

    /// Returns whether this is a command that deletes a key or a user.
    pub(super) fn deletes<'s>(&self, below: impl IntoIterator<Item = &'s Self>) -> bool {
        match self.whole_command(below) {
            Some((Tool::Cli, typed)) => {
                let words: Vec<&str> =
                    typed.split_whitespace().map(|word| word.trim_matches(['"', '\''])).collect();
                words.windows(2).any(|pair| matches!(pair, ["key" | "user", "delete"]))
            }
            Some((tool, typed)) => matches!(tool.command(&typed), Some("deleteKey" | "deleteUser")),
            None => false,
        }
    }

    /// Returns the prompt of a running command, and the text after it.
    pub(super) fn answer(&self) -> Option<(&'static str, &str)> {
        if matches!(self.kind, LineKind::Answer | LineKind::Unanswered) { answer(&self.text) } else { None }
    }

    /// Returns a valid directive, on its own line or typed at a prompt.
    pub(super) fn directive(&self) -> Option<Directive<'_>> {
        match self.prompted().or(self.answer()) {
            Some((_, typed)) => Directive::in_line(typed),
            None if self.kind == LineKind::Directive => Directive::in_line(&self.text),
            None => None,
        }
    }

    /// Returns whether the line is `#! file`, whose output follows it.
    pub(super) fn compares_file(&self) -> bool {
        self.kind == LineKind::Directive && Directive::is_file(&self.text)
    }

    pub(super) fn leaves_password_open(&self) -> bool {
        self.kind == LineKind::Unanswered
            && self.answer().is_some_and(|(prompt, _)| is_password_prompt(prompt))
    }
}

impl Turn {
    /// Returns whether an open session of this tool ends before the turn.
    pub(super) fn ends(&self, tool: Tool) -> bool {
        self.ends_sessions || (self.shows_banner && self.target.0 == tool)
    }
}
