//! Divides a transcript or a script into sessions. Each `#! tool`, `#! clone` or `#! options` begins a new session.
//!
//! The lines of a session consist of a *lead* and a *body*. The lead has the comments, directives and blank lines
//! before the tool starts, and the body has the rest.

use crate::hsms::Site;
use crate::runner::{Action, Directive};
use crate::tools::Tool;
use crate::transcript::line::{LineKind, command, tool_of};
use crate::transcript::parsed::Turn;

/// The lines of one session.
pub(crate) struct Section<'a> {
    /// The number of the file's lines before this section.
    offset: usize,
    lines: &'a [&'a str],
    /// The number of lines in the lead.
    lead_length: usize,
    /// The tool, and the cluster that it connects to if `#! tool` names one.
    pub(crate) target: (Tool, Option<Site>),
}

/// Splits a transcript or a script into sessions. If no directive names a session's tool, its prompts or its commands
/// identify the tool.
pub(crate) fn sections<'a>(lines: &'a [&'a str]) -> Vec<Section<'a>> {
    let is_lead = |line: &&str| LineKind::of(line).is_blank_comment_or_directive();
    // A section does not start at its directive, such as `#! tool`, but at the first of the comments, directives and
    // blank lines around that directive.
    let mut starts = vec![0];
    let mut lead_start = 0;
    for (at, line) in lines.iter().enumerate() {
        if !is_lead(line) {
            lead_start = at.saturating_add(1);
        } else if Directive::is_session_start(line) && starts.last() != Some(&lead_start) {
            starts.push(lead_start);
        }
    }
    let ends = starts.iter().copied().skip(1).chain([lines.len()]);
    let section = |(&offset, end): (&usize, usize)| {
        let section_lines = lines.get(offset..end)?;
        let (lead, body) =
            section_lines.split_at(section_lines.iter().take_while(|line| is_lead(line)).count());
        let by_prompt = || body.iter().find_map(|line| command(line)).map(|(prompt, _)| tool_of(prompt));
        let inferred = || (by_prompt().unwrap_or_else(|| Tool::of(&body.join("\n"))), None);
        let target = lead.iter().rev().find_map(|line| target(line)).unwrap_or_else(inferred);
        Some(Section { offset, lines: section_lines, lead_length: lead.len(), target })
    };
    starts.iter().zip(ends).filter_map(section).collect()
}

/// Returns the turns of a transcript. A turn is a run of lines that one session reads, and in a transcript each session
/// is a single turn.
pub(crate) fn turns(transcript: &str) -> Vec<Turn> {
    let lines: Vec<&str> = transcript.lines().collect();
    let turn = |section: &Section<'_>| Turn {
        end: section.end(),
        target: section.target,
        ends_sessions: true,
        restarts_tool: false,
        shows_banner: false,
    };
    sections(&lines).iter().map(turn).collect()
}

impl Section<'_> {
    /// If the lead of a script injects a fault into the HSMs, moves that directive and the lines below it into the
    /// body. The fault then comes after the tool has connected, as it does when the script is piped into the tool. A
    /// fault above a directive that begins the session, such as `#! tool`, stays in the lead. So does `is back` in a
    /// rehearsal, where the tool cannot start without the copy of a stopped member.
    pub(crate) fn start_at_first_fault(&mut self) {
        let start = self.lead().iter().rposition(|line| Directive::is_session_start(line));
        let mut below = self.lead().iter().enumerate().skip(start.unwrap_or_default());
        let is_fault = |line: &str| matches!(Action::in_line(line), Some(Action::Fault(_)));
        let precedes_start = |line: &str| files::rehearsal::is_active() && Directive::may_precede_start(line);
        let first_fault = below.find(|(_, line)| is_fault(line) && !precedes_start(line));
        if let Some((index, _)) = first_fault {
            self.lead_length = index;
        }
    }

    /// Returns the comments, directives and blank lines before the tool starts.
    fn lead(&self) -> &[&str] {
        self.lines.get(..self.lead_length).unwrap_or_default()
    }

    pub(crate) fn body(&self) -> String {
        self.lines.iter().skip(self.lead_length).map(|line| format!("{line}\n")).collect()
    }

    /// Returns the number of the section's last line.
    pub(crate) fn end(&self) -> usize {
        self.offset.saturating_add(self.lines.len())
    }

    /// Returns the number of the file's lines before the body.
    pub(crate) fn body_offset(&self) -> usize {
        self.offset.saturating_add(self.lead_length)
    }
}

/// Returns the tool and the cluster that a `#! tool` line names, or `None` for any other line.
fn target(line: &str) -> Option<(Tool, Option<Site>)> {
    let Action::Tool(tool, site) = Action::in_line(line)? else { return None };
    Some((tool, site))
}
