//! What is known of a file before it runs: the kind of each line, and the turns of its sessions.

use protocol::Secret;

use super::line::{AS_SCRIPT, CONTINUATION_PROMPT, LineKind, is_continued};
use crate::shell::Tool;
use crate::testbed::Site;

/// What a line is, and what the player needs to know beyond its text.
#[derive(Clone)]
pub(crate) struct Step {
    pub(super) kind: LineKind,
    pub(super) source: Source,
    /// For a command of a page, the answer to the password prompts that the page leaves unanswered.
    pub(super) password: Option<Secret>,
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

/// The kind of text that is played.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Form {
    /// A whole session with the prompts of AWS's tool.
    Session,
    /// A whole session with the fewer prompts of a script.
    Script,
    /// The parts of a session that a Markdown page shows.
    Page,
}

/// Whether a cluster may be prepared and broken on purpose.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum ClusterKind {
    Test,
    /// A cluster whose users and keys last.
    Other,
}

impl Step {
    pub(super) fn new(kind: LineKind) -> Self {
        Self { kind, source: Source::Prompted, password: None }
    }

    /// Classifies the lines of a transcript.
    pub(super) fn of_lines<'l>(lines: impl Iterator<Item = &'l str>) -> Vec<Self> {
        let mut steps = Vec::new();
        let mut is_due = false;
        for line in lines {
            let continues = is_due && line.starts_with(CONTINUATION_PROMPT.trim_end());
            let kind = if continues { LineKind::Continuation } else { LineKind::of(line) };
            is_due = is_continued(kind, line) || is_due && kind.is_lead();
            steps.push(Self::new(kind));
        }
        steps
    }
}

impl Turn {
    /// Returns whether an open session of this tool ends before the turn.
    pub(super) fn ends(&self, tool: Tool) -> bool {
        self.ends_sessions || self.shows_banner && self.target.0 == tool
    }
}

impl Form {
    pub(super) fn of(transcript: &str) -> Self {
        if transcript.lines().any(|line| line.trim() == AS_SCRIPT) { Self::Script } else { Self::Session }
    }
}
