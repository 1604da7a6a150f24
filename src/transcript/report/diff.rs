//! Renders the differences between a transcript and its replay as a unified diff. The header of a hunk also names the
//! command whose output differs.

use std::collections::{HashMap, HashSet};
use std::ops::Range;

use similar::ChangeTag;

use crate::transcript::compare::part::words;
use crate::transcript::compare::whole::{Change, differ, shortest_diff};
use crate::transcript::journal::Entry;
use crate::transcript::line::begins_output;

/// The legend after the header of a hunk in which whitespace is made visible.
const LEGEND: &str = "\u{b7} is a blank, \u{2192} a tab";

/// The number of unchanged lines around a change.
const CONTEXT: usize = 3;

/// The numbers of a file's lines at which a new output begins. The diff uses them to name the command to which a change
/// belongs. A search for prompts would not find these lines: a command below `#! run` has no prompt, whereas a line
/// with a prompt may be skipped, or be part of an output.
#[derive(Default)]
pub(crate) struct OutputStarts {
    commands: HashSet<usize>,
    /// The startup banners that differ. A banner belongs to no command.
    banners: HashSet<usize>,
}

impl OutputStarts {
    /// Finds the lines in a journal, whose entries cover the file's lines in order. `compared` has each entry's changes.
    pub(super) fn of(entries: &[Entry], compared: &[Vec<Change>]) -> Self {
        let mut starts = Self::default();
        let mut number = 1;
        for (entry, changes) in entries.iter().zip(compared) {
            match entry {
                Entry::Kept(line) => {
                    if begins_output(line) {
                        starts.commands.insert(number);
                    }
                    number += 1;
                }
                Entry::Output(output) => {
                    if output.command.is_none() && differ(changes) {
                        starts.banners.insert(number);
                    }
                    number += output.expected.lines().count();
                }
            }
        }
        starts
    }
}

/// One line of a diff, with its line ending.
struct DiffLine<'a> {
    tag: ChangeTag,
    text: &'a str,
    /// The number of lines above this line in the old text.
    old_offset: usize,
    /// The number of lines above this line in the new text.
    new_offset: usize,
    /// The line number and the text of the command to which this line belongs.
    command: Option<(usize, &'a str)>,
}

/// Returns a unified diff, which is empty if the texts are equal. Lines that differ only in whitespace show it.
#[must_use]
pub fn diff(expected: &str, printed: &str, name: &str) -> String {
    let [old, new] = [expected, printed].map(|text| Vec::from_iter(text.split_inclusive('\n')));
    let operations = shortest_diff(&old, &new);
    let change = |change: similar::Change<&str>| match change.tag() {
        ChangeTag::Equal => Change::Same(change.value().to_owned()),
        ChangeTag::Delete => Change::Removed(change.value().to_owned()),
        ChangeTag::Insert => Change::Added(change.value().to_owned()),
    };
    let changes = operations.iter().flat_map(|operation| operation.iter_changes(&old, &new));
    unified(&Vec::from_iter(changes.map(change)), None, name, str::to_owned)
}

/// Returns the unified diff of known changes, in linear time. Each line is passed through `mask`, which hides
/// passwords.
pub(super) fn unified(
    changes: &[Change],
    starts: Option<&OutputStarts>,
    name: &str,
    mask: impl Fn(&str) -> String,
) -> String {
    let lines = lines(changes, starts);
    let mut masked_lines = HashMap::new();
    let mut text = String::new();

    for hunk in hunks(&lines).into_iter().filter_map(|hunk| lines.get(hunk)) {
        if text.is_empty() {
            text = format!("--- {name}\n+++ {name} as played\n");
        }
        let whitespace_changes = whitespace_changes(hunk);
        let command = hunk.iter().find(|line| line.tag != ChangeTag::Equal).and_then(|line| line.command);
        let heading = command.map(|(number, line)| format!(" {name}:{number}: {}", mask(line).trim()));
        let legend = match (&heading, whitespace_changes.is_empty()) {
            (_, true) => String::new(),
            (None, false) => format!(" {LEGEND}"),
            (Some(_), false) => format!(" ({LEGEND})"),
        };
        text.extend([header(hunk), heading.unwrap_or_default(), legend, "\n".to_owned()]);

        for line in hunk {
            let shown = masked_lines
                .entry(line.text)
                .or_insert_with(|| mask(line.text.trim_end_matches('\n')))
                .clone();
            let shown = if whitespace_changes.contains(&words(line.text)) {
                with_visible_whitespace(&shown)
            } else {
                shown
            };
            text.push_str(&format!("{}{shown}\n", line.tag));
            if !line.text.ends_with('\n') {
                text.push_str("\\ No newline at end of file\n");
            }
        }
    }
    text
}

/// Returns the line number and the text of the command whose output has the first change. If that change belongs to no
/// command, returns those of the changed line.
pub(crate) fn first_difference<'c>(
    changes: &'c [Change],
    starts: Option<&OutputStarts>,
) -> Option<(usize, &'c str)> {
    let line = lines(changes, starts).into_iter().find(|line| line.tag != ChangeTag::Equal)?;
    Some(line.command.unwrap_or((line.old_offset + 1, line.text.trim_end())))
}

/// Returns the line number of the first command whose output has a change.
pub(super) fn first_changed_command(changes: &[Change], starts: Option<&OutputStarts>) -> Option<usize> {
    let mut changed = lines(changes, starts).into_iter().filter(|line| line.tag != ChangeTag::Equal);
    changed.find_map(|line| line.command).map(|(number, _)| number)
}

/// Splits the changes into lines. Without `starts`, commands are recognized by their prompts.
fn lines<'c>(changes: &'c [Change], starts: Option<&OutputStarts>) -> Vec<DiffLine<'c>> {
    let mut lines = Vec::new();
    let mut old_offset = 0;
    let mut new_offset = 0;
    let mut command = None;
    for change in changes {
        let (tag, text) = match change {
            Change::Same(text) => (ChangeTag::Equal, text.as_str()),
            Change::Removed(text) => (ChangeTag::Delete, text.as_str()),
            Change::Added(text) | Change::AddedNonOutput(text) => (ChangeTag::Insert, text.as_str()),
        };
        for text in text.split_inclusive('\n') {
            let number = old_offset + 1;
            let is_command = match starts {
                Some(starts) => tag != ChangeTag::Insert && starts.commands.contains(&number),
                None => begins_output(text),
            };
            if is_command {
                command = Some((number, text.trim_end()));
            } else if starts.is_some_and(|starts| starts.banners.contains(&number)) {
                command = None;
            }
            lines.push(DiffLine { tag, text, old_offset, new_offset, command });
            old_offset += usize::from(tag != ChangeTag::Insert);
            new_offset += usize::from(tag != ChangeTag::Delete);
        }
    }
    lines
}

/// Returns the changed lines with their context, joined where they touch.
fn hunks(lines: &[DiffLine<'_>]) -> Vec<Range<usize>> {
    let mut hunks: Vec<Range<usize>> = Vec::new();
    for (at, _) in lines.iter().enumerate().filter(|(_, line)| line.tag != ChangeTag::Equal) {
        let start = at.saturating_sub(CONTEXT);
        let end = at.saturating_add(CONTEXT + 1).min(lines.len());
        match hunks.last_mut().filter(|last| last.end >= start) {
            Some(last) => last.end = end,
            None => hunks.push(start..end),
        }
    }
    hunks
}

/// Returns the line ranges of a hunk, as in `@@ -3,7 +3,6 @@`.
fn header(hunk: &[DiffLine<'_>]) -> String {
    let (old, new) = hunk.first().map(|line| (line.old_offset, line.new_offset)).unwrap_or_default();
    // `absent` is the tag of the lines that this side of the diff does not have.
    let range = |offset: usize, absent| match hunk.iter().filter(|line| line.tag != absent).count() {
        0 => format!("{offset},0"),
        1 => format!("{}", offset + 1),
        count => format!("{},{count}", offset + 1),
    };
    format!("@@ -{} +{} @@", range(old, ChangeTag::Insert), range(new, ChangeTag::Delete))
}

/// Finds the lines of a hunk in which only whitespace has changed. Each is returned as its [`words`], which are the
/// same in the old and the new line.
fn whitespace_changes(hunk: &[DiffLine<'_>]) -> HashSet<String> {
    let with = |tag| hunk.iter().filter(move |line| line.tag == tag).map(|line| line.text);
    let before: HashMap<String, &str> = with(ChangeTag::Delete).map(|line| (words(line), line)).collect();
    let after = with(ChangeTag::Insert).map(|line| (words(line), line));
    after
        .filter(|(words, line)| before.get(words).is_some_and(|old| old != line))
        .map(|(words, _)| words)
        .collect()
}

fn with_visible_whitespace(line: &str) -> String {
    let mut text = String::with_capacity(line.len());
    for character in line.chars() {
        match character {
            ' ' => text.push('\u{b7}'),
            '\t' => text.push('\u{2192}'),
            odd if odd.is_whitespace() || odd.is_control() => text.extend(odd.escape_default()),
            other => text.push(other),
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::diff;

    #[test]
    fn whitespace_is_shown_where_nothing_else_differs() {
        assert_eq!(diff("a b\n", "a b\n", "x"), "");
        assert_eq!(
            diff("a b\nc\n", "a\tb \nd\n", "x"),
            "--- x\n+++ x as played\n@@ -1,2 +1,2 @@ \u{b7} is a blank, \u{2192} a tab\n-a\u{b7}b\n-c\n+a\u{2192}b\u{b7}\n+d\n"
        );
        assert_eq!(
            diff("a b\nc \n", "a b\nd \n", "x"),
            "--- x\n+++ x as played\n@@ -1,2 +1,2 @@\n a b\n-c \n+d \n"
        );
        assert!(
            diff("a b", "a b\n", "x").ends_with("\n-a\u{b7}b\n\\ No newline at end of file\n+a\u{b7}b\n")
        );
    }
}
