//! Divides a page into turns. A new one begins where the prompt changes, or a session ends or begins.

use crate::shell::Tool;
use crate::testbed::{Directive, Site};
use crate::transcript::step::Turn;

/// The turns so far.
#[derive(Default)]
pub(super) struct Turns {
    turns: Vec<Turn>,
    /// The tool whose turn continues at its next prompt.
    open: Option<Tool>,
    /// The tool that was used or selected last.
    pub(super) current: Option<Tool>,
    site: Option<Site>,
    /// The index below the last input or output. The directives from there on belong to the next turn.
    end: usize,
    /// Where the next turn begins, if a directive has ended all sessions.
    restart: Option<usize>,
    /// Whether the last turn has a banner, but no prompt yet.
    pub(super) is_in_banner: bool,
}

impl Turns {
    pub(super) fn command(&mut self, tool: Tool) {
        if self.is_in_banner {
            // The prompt says more than a phrase of the banner.
            if let Some(turn) = self.turns.last_mut() {
                turn.target.0 = tool;
            }
        } else if self.open != Some(tool) {
            self.begin(tool);
        }
        self.is_in_banner = false;
        self.open = Some(tool);
        self.current = Some(tool);
    }

    pub(super) fn banner(&mut self, tool: Tool) {
        self.is_in_banner = true;
        self.begin(tool);
    }

    /// Makes the next command begin a new turn.
    pub(super) fn end_turn(&mut self) {
        self.open = None;
    }

    pub(super) fn directive(&mut self, directive: &Directive<'_>) {
        if directive.begins_session() {
            self.restart.get_or_insert(self.end);
            self.open = None;
            self.is_in_banner = false;
        }
        if let Directive::Tool(tool, site) = directive {
            self.current = Some(*tool);
            self.site = *site;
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
        if self.restart.is_some() && !self.turns.is_empty() {
            self.begin(self.current.unwrap_or(Tool::Console));
        }
        if let Some(last) = self.turns.last_mut() {
            last.end = lines;
        }
        self.turns
    }

    fn begin(&mut self, tool: Tool) {
        if let Some(last) = self.turns.last_mut() {
            last.end = self.restart.unwrap_or(self.end);
        }
        let ends_sessions = self.restart.take().is_some();
        self.turns.push(Turn {
            end: 0,
            target: (tool, self.site),
            ends_sessions,
            shows_banner: self.is_in_banner,
        });
    }
}
