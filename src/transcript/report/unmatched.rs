//! Shows what a command has printed if the diff does not. A Markdown page may expect a line between two `...` lines.
//! If no printed line can replace that line, the diff has only the expected line, and the line is *unmatched*.

use std::collections::BTreeSet;

use super::mask::Mask;
use super::stabilize::Wildcards;
use crate::outcome::Unstable;
use crate::plural::counted;
use crate::transcript::compare::tolerance::random::with_joined_values;
use crate::transcript::finding::{Finding, FindingKind};
use crate::transcript::journal::{Entry, Log, Output};

/// The most lines that a report shows of one output.
const MAX_LINES: usize = 100;

/// The beginning of an output for which the page has an unmatched line.
pub(crate) struct UnmatchedOutput {
    /// The line number at which the page's excerpt of the output begins.
    pub(super) number: usize,
    /// The printed lines, with wildcards as in the new lines of an update.
    pub(super) lines: Vec<String>,
    /// The number of printed lines that follow `lines`.
    omitted: usize,
}

impl UnmatchedOutput {
    /// Returns each output of the log that has an unmatched line according to the findings.
    pub(super) fn all(log: &Log, findings: &[Finding], wildcards: &mut Wildcards) -> Vec<Self> {
        let unmatched: BTreeSet<usize> =
            findings.iter().filter(|it| it.kind == FindingKind::Unmatched).filter_map(|it| it.line).collect();
        let mut outputs = Vec::new();
        for entry in &log.entries {
            let Entry::Output(output) = entry else { continue };
            let excerpt = output.number..output.number + output.expected.lines().count();
            if unmatched.range(excerpt).next().is_some() {
                let command = output.command.and_then(|index| log.commands.get(index));
                let unstable = command.map(|it| it.result.unstable.as_slice()).unwrap_or_default();
                outputs.push(Self::of(output, unstable, wildcards));
            }
        }
        outputs
    }

    fn of(output: &Output, unstable: &[Unstable], wildcards: &mut Wildcards) -> Self {
        wildcards.begin(unstable);
        let printed = with_joined_values(&output.expected, &output.printed, unstable);
        let mut printed = printed.trim_end().lines();
        let lines = printed.by_ref().take(MAX_LINES).map(|line| wildcards.expected(line)).collect();
        Self { number: output.number, lines, omitted: printed.count() }
    }

    /// Returns the text for the report on the file with this name. The lines are indented, so that none looks like a
    /// line that the diff adds or removes.
    pub(super) fn render(&self, name: &str, mask: &Mask) -> String {
        let mut text = format!("{name}:{}: this run printed:\n", self.number);
        for line in &self.lines {
            text.push_str(format!("    {}", mask.line(line)).trim_end());
            text.push('\n');
        }
        if self.omitted > 0 {
            text.push_str(&format!("    ({})\n", counted(self.omitted, "more line")));
        }
        text
    }
}
