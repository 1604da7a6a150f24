//! Unresolved merge conflicts, of which both sides would run.

use std::ops::Range;

use super::layout::Layout;
use crate::transcript::finding::{Finding, FindingKind};
use crate::transcript::markdown::Page;

/// Reports the conflicts that an update cannot resolve, which are all but those within a command's output.
pub(crate) fn in_runbook(layout: &Layout, page: Option<&Page>) -> Vec<Finding> {
    let is_step = |index: usize| {
        layout.lines.get(index).is_some_and(|line| line.step.kind.is_step())
            || page.is_some_and(|page| page.directive_lines.contains(&index))
    };
    let is_prose = |index: usize| page.is_some_and(|page| !page.code_lines.contains(&index));

    // Search the text as it was saved: Markdown takes a step above `=======` for a heading.
    let mut conflicts = find(layout.lines.iter().map(|line| line.saved.as_str()));
    conflicts.retain(|it| is_prose(it.opening) || is_prose(it.closing) || it.sides().any(is_step));
    conflicts.iter().map(Conflict::finding).collect()
}

/// Fails if a script has a conflict. It has no output, so even the markers would be typed.
pub(crate) fn refuse_conflicts(script: &str) -> Result<(), Vec<Finding>> {
    let conflicts = find(script.lines());
    if conflicts.is_empty() { Ok(()) } else { Err(conflicts.iter().map(Conflict::finding).collect()) }
}

/// The line indices of a conflict's outer markers.
struct Conflict {
    opening: usize,
    closing: usize,
}

impl Conflict {
    fn sides(&self) -> Range<usize> {
        self.opening + 1..self.closing
    }

    fn finding(&self) -> Finding {
        FindingKind::MergeConflict(self.closing + 1).at(self.opening + 1)
    }
}

fn find<'l>(lines: impl Iterator<Item = &'l str>) -> Vec<Conflict> {
    let mut conflicts: Vec<Conflict> = Vec::new();
    let mut openings = Vec::new();
    for (index, line) in lines.enumerate() {
        if line.starts_with("<<<<<<< ") {
            openings.push(index);
        } else if line.starts_with(">>>>>>> ")
            && let Some(opening) = openings.pop()
        {
            // A conflict that was committed may lie within a later one, which then stands for both.
            conflicts.truncate(conflicts.partition_point(|earlier| earlier.opening < opening));
            conflicts.push(Conflict { opening, closing: index });
        }
    }
    conflicts
}
