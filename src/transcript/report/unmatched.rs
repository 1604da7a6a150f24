//! Shows what a command has printed if the diff does not. A Markdown page may expect a line between two `...` lines.
//! If no printed line can replace that line, the diff has only the expected line, and the line is *unmatched*.

use std::collections::{BTreeSet, HashMap};

use super::mask::Mask;
use super::stabilize::Wildcards;
use crate::tools::outcome::Unstable;
use crate::transcript::compare::tolerance::random::with_joined_values;
use crate::transcript::finding::{Finding, FindingKind};
use crate::transcript::journal::{Entry, Log, Output};
use crate::ui::plural::counted;

/// The most lines that a report shows of one output.
const MAX_LINES: usize = 100;
/// How many of those lines are above the last line that matched.
const CONTEXT_LINES: usize = 10;
/// How many of those lines are the end of the output, where a total or an error stands.
const END_LINES: usize = 20;

/// An output for which the page has an unmatched line.
pub(crate) struct UnmatchedOutput {
    /// The line number at which the page's excerpt of the output begins.
    pub(super) number: usize,
    /// The printed lines, with wildcards as in the new lines of an update. A count stands for omitted lines.
    pub(super) lines: Vec<String>,
}

impl UnmatchedOutput {
    /// Returns each output of the log that has an unmatched line according to the findings.
    pub(super) fn all(
        log: &Log,
        findings: &[Finding],
        last_matches: &HashMap<usize, usize>,
        wildcards: &mut Wildcards,
    ) -> Vec<Self> {
        let unmatched: BTreeSet<usize> =
            findings.iter().filter(|it| it.kind == FindingKind::Unmatched).filter_map(|it| it.line).collect();
        let mut outputs = Vec::new();
        for entry in &log.entries {
            let Entry::Output(output) = entry else { continue };
            let excerpt = output.number..output.number + output.expected.lines().count();
            if unmatched.range(excerpt).next().is_some() {
                let command = output.command.and_then(|index| log.commands.get(index));
                let unstable = command.map(|it| it.result.unstable.as_slice()).unwrap_or_default();
                let last_match = last_matches.get(&output.number).copied().unwrap_or(0);
                outputs.push(Self::of(output, last_match, unstable, wildcards));
            }
        }
        outputs
    }

    /// `last_match` is the index of the last printed line that the page has matched.
    fn of(output: &Output, last_match: usize, unstable: &[Unstable], wildcards: &mut Wildcards) -> Self {
        wildcards.begin(unstable);
        let printed = with_joined_values(&output.expected, &output.printed, unstable);
        let printed = printed.trim_end().lines();

        // The surplus lines are omitted at the top, as far as the context allows, and otherwise above the end.
        let surplus = printed.clone().count().saturating_sub(MAX_LINES);
        let omitted_at_top = last_match.saturating_sub(CONTEXT_LINES).min(surplus);
        let omitted_above_end = surplus - omitted_at_top;

        let mut lines = Vec::new();
        if omitted_at_top > 0 {
            lines.push(format!("({})", counted(omitted_at_top, "earlier line")));
        }
        let mut rest = printed.skip(omitted_at_top);
        lines.extend(rest.by_ref().take(MAX_LINES - END_LINES).map(|line| wildcards.expected(line)));
        if omitted_above_end > 0 {
            lines.push(format!("({})", counted(omitted_above_end, "more line")));
        }
        lines.extend(rest.skip(omitted_above_end).map(|line| wildcards.expected(line)));
        Self { number: output.number, lines }
    }

    /// Returns the text for the report on the file with this name. The lines are indented, so that none looks like a
    /// line that the diff adds or removes.
    pub(super) fn render(&self, name: &str, mask: &Mask) -> String {
        let mut text = format!("{name}:{}: this run printed:\n", self.number);
        for line in &self.lines {
            text.push_str(format!("    {}", mask.line(line)).trim_end());
            text.push('\n');
        }
        text
    }
}
