//! Finds unresolved merge conflicts in a file before it is played. Otherwise the commands on both sides of a conflict
//! would run.

use std::collections::HashMap;
use std::ops::Range;

use super::layout::Layout;
use crate::transcript::finding::{Finding, FindingKind};
use crate::transcript::line::{LineKind, without_margin};
use crate::transcript::markdown::Page;

/// The length of a marker, unless a setting or the file's own lines make the merge tool choose a longer one.
const DEFAULT_LENGTH: usize = 7;

/// The characters of the markers between a conflict's sides. Git and `patch` use the first two, and jj the others.
const SEPARATORS: [char; 5] = ['=', '|', '+', '-', '%'];

/// jj shows one side of a conflict as a diff. Each of its lines begins with one of these: added, removed or unchanged.
const DIFF_SIGNS: [char; 3] = ['+', '-', ' '];

/// Reports the conflicts in a transcript or, if `page` is given, in a Markdown page.
///
/// A conflict that lies within a command's output is not reported, because `--update` resolves it by rewriting that
/// output. An update cannot resolve a conflict that has a marker in a page's prose, or that contains a step: a line of
/// input or a directive.
pub(crate) fn in_runbook(layout: &Layout, page: Option<&Page>) -> Vec<Finding> {
    let is_step = |index: usize| {
        let Some(line) = layout.lines.get(index) else { return false };
        let may_run = page.is_none_or(|page| page.running_lines.contains(&index));
        line.parsed.kind.is_step()
            || page.is_some_and(|page| page.directive_lines.contains(&index))
            || (may_run && is_step_in_diff(&line.saved))
    };
    let is_prose = |index: usize| page.is_some_and(|page| !page.code_lines.contains(&index));

    // Search the lines as the file has them, and not the parsed lines: Markdown takes the line above `=======` for a
    // heading, and so for prose.
    let lines: Vec<&str> = layout.lines.iter().map(|line| line.saved.as_str()).collect();
    let mut conflicts = find(&lines);
    conflicts.retain(|it| is_prose(it.opening) || is_prose(it.closing) || it.sides().any(is_step));
    conflicts.iter().map(Conflict::finding).collect()
}

/// Returns whether a line is a step behind a diff's sign, such as `-#! clone 1` or `+aws-cloudhsm>listUsers`.
fn is_step_in_diff(line: &str) -> bool {
    let Some(text) = line.strip_prefix(DIFF_SIGNS) else { return false };
    LineKind::of(without_margin(text)).is_step()
}

/// Fails if a script has any conflict. All lines of a script are input, so even the markers would be typed.
pub(crate) fn refuse_conflicts(script: &str) -> Result<(), Vec<Finding>> {
    let lines: Vec<&str> = script.lines().collect();
    let conflicts = find(&lines);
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

/// Returns the conflicts in the order of the file.
fn find(lines: &[&str]) -> Vec<Conflict> {
    let mut found = with_default_markers(lines);
    found.extend(with_separator(lines));
    found.sort_by_key(|conflict| conflict.closing);

    // A conflict that was committed unresolved may lie within a later conflict. Keep only the outer conflict. This also
    // drops the first copy of a conflict that both searches have found.
    let mut conflicts: Vec<Conflict> = Vec::new();
    for conflict in found {
        conflicts.truncate(conflicts.partition_point(|earlier| earlier.opening < conflict.opening));
        conflicts.push(conflict);
    }
    conflicts
}

/// Finds the pairs of git's default markers, such as `<<<<<<< HEAD` and `>>>>>>> topic`, whatever is between them.
fn with_default_markers(lines: &[&str]) -> Vec<Conflict> {
    let mut conflicts = Vec::new();
    let mut openings = Vec::new();
    for (index, line) in lines.iter().enumerate() {
        if line.starts_with("<<<<<<< ") {
            openings.push(index);
        } else if line.starts_with(">>>>>>> ")
            && let Some(opening) = openings.pop()
        {
            conflicts.push(Conflict { opening, closing: index });
        }
    }
    conflicts
}

/// Finds the pairs of markers that may be longer, or lack a label. An author may draw such lines, too, as in
/// `<<<<<<<<<<<< PRODUCTION ONLY`. So a pair counts only if both markers and a separator between them are equally long.
fn with_separator(lines: &[&str]) -> Vec<Conflict> {
    let mut conflicts = Vec::new();
    // Both maps lead from a marker's length to line indices.
    let mut openings: HashMap<usize, Vec<usize>> = HashMap::new();
    let mut last_separators: HashMap<usize, usize> = HashMap::new();

    for (index, line) in lines.iter().enumerate() {
        let Some((character, length)) = leading_run(line) else { continue };
        // A merge tool puts a blank before a marker's label.
        let stands_alone = line.chars().nth(length).is_none_or(char::is_whitespace);
        if character == '<' && stands_alone {
            openings.entry(length).or_default().push(index);
        } else if SEPARATORS.contains(&character) {
            last_separators.insert(length, index);
        } else if character == '>'
            && stands_alone
            && let Some(opening) = openings.get_mut(&length).and_then(Vec::pop)
            && last_separators.get(&length).is_some_and(|separator| *separator > opening)
        {
            conflicts.push(Conflict { opening, closing: index });
        }
    }
    conflicts
}

/// Returns a line's first character, and how often the line repeats it there, if that is enough for a marker. For
/// `|||||||| base`, the result is `('|', 8)`.
fn leading_run(line: &str) -> Option<(char, usize)> {
    let first = line.chars().next()?;
    let length = line.chars().take_while(|character| *character == first).count();
    (length >= DEFAULT_LENGTH).then_some((first, length))
}
