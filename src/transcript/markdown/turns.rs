//! Divides a page into *turns*. A turn is a run of consecutive lines that one tool's session reads, with the directives
//! above them. A new turn begins where another tool's prompt appears, or where a session ends or begins.

use crate::hsms::Site;
use crate::runner::{Action, Directive, Impact};
use crate::tools::Tool;
use crate::transcript::parsed::Turn;

/// The turns so far.
#[derive(Default)]
pub(super) struct Turns {
    turns: Vec<Turn>,
    /// The tool whose turn continues at its next prompt.
    open: Option<Tool>,
    /// The tool that was used or selected last.
    pub(super) current: Option<Tool>,
    /// The cluster that the last `#! tool` has named, if any: the original or its clone.
    site: Option<Site>,
    /// The index below the last input or output. The directives from there on belong to the next turn.
    end: usize,
    /// The index at which the next turn begins, if a directive such as `#! tool` has ended all sessions.
    restart: Option<usize>,
    /// The tools that the page has started since their last command.
    started: Vec<Tool>,
    /// Whether the last turn has begun with a banner, which a tool prints at its start, and has no prompt yet.
    pub(super) is_in_banner: bool,
}

impl Turns {
    /// Records a command for this tool, which may begin a new turn.
    pub(super) fn command(&mut self, tool: Tool) {
        let is_started = self.started.contains(&tool);
        self.started.retain(|started| *started != tool);
        if self.is_in_banner {
            // The turn's tool was guessed from a phrase of the banner. The prompt is more reliable.
            if let Some(turn) = self.turns.last_mut() {
                let (guessed_tool, _) = &mut turn.target;
                *guessed_tool = tool;
            }
        } else if self.open != Some(tool) || is_started {
            self.begin(tool, is_started);
        }
        self.is_in_banner = false;
        self.open = Some(tool);
        self.current = Some(tool);
    }

    /// Begins a new turn at the banner of this tool.
    pub(super) fn banner(&mut self, tool: Tool) {
        self.is_in_banner = true;
        self.begin(tool, true);
    }

    /// Notes that a line for a shell starts this tool, so that its next command has no earlier login.
    pub(super) fn start(&mut self, tool: Tool) {
        self.started.push(tool);
    }

    /// Makes the next command begin a new turn.
    pub(super) fn end_turn(&mut self) {
        self.open = None;
    }

    /// Records a directive for the runner, which may end all sessions and select a tool.
    pub(super) fn directive(&mut self, directive: &Directive<'_>) {
        if directive.impact == Impact::BeginsSession {
            self.restart.get_or_insert(self.end);
            self.open = None;
            self.is_in_banner = false;
        }
        if let Action::Tool(tool, site) = directive.action {
            self.current = Some(tool);
            self.site = site;
        }
    }

    /// Notes that the line with this index is input or output.
    pub(super) fn include(&mut self, index: usize) {
        self.end = index + 1;
    }

    pub(super) fn is_empty(&self) -> bool {
        self.turns.is_empty()
    }

    /// Returns the turns of a page with this many lines.
    pub(super) fn finish(mut self, lines: usize) -> Vec<Turn> {
        // If a directive below the last command has ended all sessions, the remaining lines get a turn of their own.
        if self.restart.is_some() && !self.turns.is_empty() {
            self.begin(self.current.unwrap_or(Tool::Cmu), false);
        }
        if let Some(last) = self.turns.last_mut() {
            last.end = lines;
        }
        self.turns
    }

    /// Ends the last turn, and adds a turn for this tool. The new turn's `end` is set later, by the next call or by
    /// `finish`.
    fn begin(&mut self, tool: Tool, restarts_tool: bool) {
        if let Some(last) = self.turns.last_mut() {
            last.end = self.restart.unwrap_or(self.end);
        }
        let ends_sessions = self.restart.take().is_some();
        self.turns.push(Turn {
            end: 0,
            target: (tool, self.site),
            ends_sessions,
            restarts_tool,
            shows_banner: self.is_in_banner,
        });
    }
}
