//! What is known of a transcript or a Markdown page before it runs. Each line becomes a [`ParsedLine`], and the lines
//! are divided into [`Turn`]s. See the [example](crate::transcript#an-example).

use protocol::Secret;

use super::line::{
    CONTINUATION_PROMPT, LineKind, answer, command, is_continued, is_password_prompt, prompt_of,
};
use crate::hsms::Site;
use crate::runner::Directive;
use crate::tools::Tool;
use crate::ui::is_spaced_comment;

/// A line of the file, as the player sees it. Use the methods to find out what the line types. They go by `kind`, and
/// so never take a line of output for input, even if the line looks like input.
#[derive(Clone)]
pub(crate) struct ParsedLine {
    /// The line with its prompt, but without the margin of its block, such as indentation or the `>` of a block quote.
    /// For a line of prose, the text is empty.
    pub(super) text: String,
    pub(super) kind: LineKind,
    pub(super) source: Source,
    /// For a command of a page, the answer to the password prompts that the page leaves unanswered.
    pub(super) password: Option<Secret>,
    /// For a command of `cloudhsm-cli` that runs as a program of its own, outside an interactive session: the login
    /// variables that the page has set, such as `CLOUDHSM_PIN`.
    pub(super) variables: Vec<Assignment>,
}

/// A value that a page gives to a placeholder, or to a variable of the shell.
#[derive(Clone)]
pub(crate) struct Assignment {
    /// The index of the line that gives the value.
    pub(super) index: usize,
    pub(super) name: String,
    pub(super) value: String,
}

/// How a file gives a command.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Source {
    /// After its prompt, which must be the one that the tool shows.
    #[default]
    Prompted,
    /// In the block below `#! run`, which has no prompts and no output.
    RunBlock,
    /// In `#! run COMMAND`, which readers do not see.
    Hidden,
}

/// Consecutive lines that one session reads, with the directives above them.
pub(crate) struct Turn {
    /// The index just past the turn's last line.
    pub(super) end: usize,
    /// The session's tool, and its cluster if `#! tool` names one: the original or the clone.
    pub(super) target: (Tool, Option<Site>),
    /// Whether all sessions end before this turn, as they do at `#! tool`.
    pub(super) ends_sessions: bool,
    /// Whether a page starts the tool here, so that any earlier session of the tool has ended.
    pub(super) restarts_tool: bool,
    /// Whether a page shows the tool's startup banner here.
    pub(super) shows_banner: bool,
}

impl ParsedLine {
    pub(super) fn new(kind: LineKind, text: impl Into<String>) -> Self {
        Self { text: text.into(), kind, source: Source::Prompted, password: None, variables: Vec::new() }
    }

    /// Classifies the lines of a transcript.
    pub(super) fn of_lines<'l>(lines: impl Iterator<Item = &'l str>) -> Vec<Self> {
        let mut parsed_lines = Vec::new();
        let mut expects_continuation = false;
        for line in lines {
            let continues = expects_continuation && line.starts_with(CONTINUATION_PROMPT.trim_end());
            let kind = if continues { LineKind::Continuation } else { LineKind::of(line) };
            // Blank lines, comments and directives may stand between a line that ends with a backslash and its
            // continuation.
            expects_continuation =
                is_continued(kind, line) || (expects_continuation && kind.is_blank_comment_or_directive());
            parsed_lines.push(Self::new(kind, line));
        }
        parsed_lines
    }

    /// Classifies the lines of a tool's script, which has neither prompts nor output. A continued command is joined
    /// into one line.
    pub(super) fn of_script(tool: Tool, script: &str) -> Vec<Self> {
        let parse = |line: &str| match LineKind::of(line) {
            kind @ (LineKind::Blank | LineKind::Directive) => Self::new(kind, line),
            _ if is_spaced_comment(line) => Self::new(LineKind::Comment, line),
            _ if Tool::intended(line).is_none() => Self::new(LineKind::Input, line),
            _ => Self::new(LineKind::Command(tool), format!("{}{line}", prompt_of(tool))),
        };
        tool.whole_lines(script).map(|(_, line)| parse(&line)).collect()
    }

    /// Returns a command's prompt, and what was typed there.
    pub(super) fn prompted(&self) -> Option<(&str, &str)> {
        if matches!(self.kind, LineKind::Command(_)) { command(&self.text) } else { None }
    }

    /// Returns a command's tool, and what was typed in this line.
    pub(super) fn command(&self) -> Option<(Tool, &str)> {
        let LineKind::Command(tool) = self.kind else { return None };
        let (_, typed) = self.prompted()?;
        Some((tool, typed))
    }

    /// Returns a command's tool, and what was typed in this line and in those `below` that continue it.
    pub(super) fn whole_command<'s>(
        &self,
        below: impl IntoIterator<Item = &'s Self>,
    ) -> Option<(Tool, String)> {
        let (tool, typed) = self.command()?;
        let mut whole = typed.trim_end_matches('\\').to_owned();
        for parsed in below.into_iter().take_while(|parsed| {
            parsed.kind == LineKind::Continuation || parsed.kind.is_blank_comment_or_directive()
        }) {
            if parsed.kind == LineKind::Continuation {
                whole.push_str(parsed.text.trim_start_matches('>').trim_end_matches('\\'));
            }
        }
        Some((tool, whole))
    }

    /// If this line is a prompt that a running command shows, such as `Enter password:`, returns that prompt and the
    /// text after it.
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

    /// Returns whether the line is a password prompt whose answer a page leaves to its reader.
    pub(super) fn leaves_password_open(&self) -> bool {
        self.kind == LineKind::Unanswered
            && self.answer().is_some_and(|(prompt, _)| is_password_prompt(prompt))
    }
}

impl Turn {
    /// Returns whether an open session of this tool ends before the turn.
    pub(super) fn ends(&self, tool: Tool) -> bool {
        let (own_tool, _) = self.target;
        self.ends_sessions || (self.restarts_tool && own_tool == tool)
    }
}
