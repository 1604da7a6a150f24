//! The sessions of a file: each `#! tool` directive begins a new one.

use crate::shell::Tool;
use crate::testbed::{Directive, Site};
use crate::transcript::line::{LineKind, command, tool_of};
use crate::transcript::step::Turn;

/// The lines of one session.
pub(crate) struct Section<'a> {
    /// The number of the file's lines before this section.
    pub(crate) offset: usize,
    lines: &'a [&'a str],
    lead: usize,
    pub(crate) target: (Tool, Option<Site>),
}

/// Splits a transcript or a script into sessions. Without a directive, the prompts or the commands identify the tool.
pub(crate) fn sections<'a>(lines: &'a [&'a str]) -> Vec<Section<'a>> {
    let is_lead = |line: &&str| LineKind::of(line).is_lead();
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
        let own = lines.get(offset..end)?;
        let (lead, body) = own.split_at(own.iter().take_while(|line| is_lead(line)).count());
        let by_prompt = || body.iter().find_map(|line| command(line)).map(|(prompt, _)| tool_of(prompt));
        let inferred = || (by_prompt().unwrap_or_else(|| Tool::of(&body.join("\n"))), None);
        let target = lead.iter().rev().find_map(|line| target(line)).unwrap_or_else(inferred);
        Some(Section { offset, lines: own, lead: lead.len(), target })
    };
    starts.iter().zip(ends).filter_map(section).collect()
}

/// Returns the turns of a transcript, in which each has a session of its own.
pub(crate) fn turns(transcript: &str) -> Vec<Turn> {
    let lines: Vec<&str> = transcript.lines().collect();
    let turn = |section: &Section<'_>| Turn {
        end: section.offset.saturating_add(section.lines.len()),
        target: section.target,
        ends_sessions: true,
        shows_banner: false,
    };
    sections(&lines).iter().map(turn).collect()
}

impl Section<'_> {
    /// Starts a script's body at its first fault, because a tool on a pipe connects before it reads that line.
    pub(crate) fn start_at_first_fault(&mut self) {
        let directives = || self.lead().iter().map(|line| Directive::in_line(line));
        let start = directives().rposition(|it| it.is_some_and(|directive| directive.begins_session()));
        let mut later = directives().enumerate().skip(start.unwrap_or_default());
        self.lead =
            later.find(|(_, it)| matches!(it, Some(Directive::Fault(_)))).map_or(self.lead, |(at, _)| at);
    }

    /// Returns the comments, directives and blank lines before the tool starts.
    pub(crate) fn lead(&self) -> &[&str] {
        self.lines.get(..self.lead).unwrap_or_default()
    }

    pub(crate) fn body(&self) -> String {
        self.lines.iter().skip(self.lead).map(|line| format!("{line}\n")).collect()
    }

    /// Returns the number of the file's lines before the body.
    pub(crate) fn body_offset(&self) -> usize {
        self.offset.saturating_add(self.lead)
    }
}

fn target(line: &str) -> Option<(Tool, Option<Site>)> {
    let Directive::Tool(tool, site) = Directive::in_line(line)? else { return None };
    Some((tool, site))
}
