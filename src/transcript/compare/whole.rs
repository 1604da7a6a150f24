//! Compares the whole of a printed text with the expected text, and returns the changes that would make them agree.
//!
//! The texts are compared in [`Part`]s, each of which is a line or the caution banner that the console prints before a
//! change. An expected text may abbreviate that banner as the *shorthand* `[caution]`. An expected line may also have
//! wildcards: `[..]` matches any text, and `[=name]` matches the same text wherever that name occurs.

use std::time::{Duration, Instant};

use similar::{Algorithm, DiffOp, capture_diff_slices_deadline};

use super::part::{Part, SHORTHAND, Strictness, expected_parts, printed_parts, words};
use super::pattern::Bindings;
use super::tolerance::random::with_joined_values;
use crate::tools::outcome::Unstable;

/// The maximum number of expected lines that are tried as a pattern for one printed line. The limit keeps the time for
/// a diff linear.
const LOOK_AHEAD: usize = 50;

/// The time limit of the search for the shortest diff. After that time, the search settles for a longer diff, which is
/// still correct. Whether a file passes never depends on this limit.
const DIFF_TIMEOUT: Duration = Duration::from_millis(500);

/// An edit of some lines, which include their line endings.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Change {
    /// Lines that stay as the transcript has them.
    Same(String),
    /// Lines that were expected but not printed.
    Removed(String),
    /// Lines that were printed but not expected.
    Added(String),
    /// A new line that is not output: a missing `...`, the shorthand for a caution banner, or a comment that stood
    /// inside a command's output and now goes below it.
    AddedNonOutput(String),
}

/// The state for comparing one transcript. Each `[=name]` has a single value in the whole transcript.
pub(crate) struct Comparison {
    pub(crate) strictness: Strictness,
    pub(crate) bindings: Bindings,
    /// Whether a new caution banner is written as its shorthand.
    abbreviates: bool,
}

/// Returns the printed text, but keeps each expected line that matches its printed line under [`Strictness::Exact`], so
/// that the wildcards survive. If the expected text abbreviates the caution banner, so does the result.
#[must_use]
pub fn with_wildcards(expected: &str, printed: &str) -> String {
    new_text(&Comparison::new(expected, Strictness::Exact).changes(expected, printed, &[]))
}

/// Returns the changes for a text that stays as it is.
pub(crate) fn unchanged(text: &str) -> Vec<Change> {
    Vec::from_iter((!text.is_empty()).then(|| Change::Same(text.to_owned())))
}

/// Returns the shortest diff that can be found within the time limit.
pub(crate) fn shortest_diff(old: &[&str], new: &[&str]) -> Vec<DiffOp> {
    capture_diff_slices_deadline(Algorithm::Myers, old, new, Instant::now().checked_add(DIFF_TIMEOUT))
}

/// Returns whether any line is added or removed.
pub(crate) fn differ(changes: &[Change]) -> bool {
    !changes.iter().all(|change| matches!(change, Change::Same(_)))
}

/// Returns the expected lines that were not printed, each with its line number. `number` is the line number at which
/// the changes begin.
pub(crate) fn removed_lines(mut number: usize, changes: &[Change]) -> Vec<(usize, &str)> {
    let mut removed = Vec::new();
    for change in changes {
        let (Change::Same(text) | Change::Removed(text)) = change else { continue };
        if matches!(change, Change::Removed(_)) {
            removed.push((number, text.as_str()));
        }
        number += text.lines().count();
    }
    removed
}

/// Returns the text after the changes.
pub(crate) fn new_text(changes: &[Change]) -> String {
    let mut text = String::new();
    for change in changes {
        let lines = match change {
            Change::Same(lines) | Change::Added(lines) | Change::AddedNonOutput(lines) => lines,
            Change::Removed(_) => continue,
        };
        // The previous line may be a transcript's last one, which can lack its line ending.
        if !text.is_empty() && !text.ends_with(['\n', '\r']) {
            text.push('\n');
        }
        text.push_str(lines);
    }
    text
}

impl Comparison {
    pub(crate) fn new(transcript: &str, strictness: Strictness) -> Self {
        let abbreviates = transcript.lines().any(|line| line.trim() == SHORTHAND.trim());
        Self { strictness, bindings: Bindings::default(), abbreviates }
    }

    /// Returns what must change in the expected text so that it matches the printed text. `unstable` lists the printed
    /// values that may differ from run to run.
    pub(crate) fn changes(&mut self, expected: &str, printed: &str, unstable: &[Unstable]) -> Vec<Change> {
        let old = expected_parts(expected, self.strictness);
        if self.matches(&old, printed) {
            return unchanged(expected);
        }
        let printed = self.as_worded(expected, printed, unstable);
        if self.matches(&old, &printed) { unchanged(expected) } else { self.align(&old, &printed) }
    }

    /// Returns the printed text, rewritten in the form of the expected text where the two mean the same. A random value
    /// of several lines is joined into one line.
    pub(super) fn as_worded(&self, expected: &str, printed: &str, unstable: &[Unstable]) -> String {
        let printed = with_joined_values(expected, printed, unstable);
        match self.strictness {
            // `cloudhsm-cli` wraps its usage to the width of the terminal, so only the words are compared.
            Strictness::AsSaved if printed.contains("\nUsage: ") && words(expected) == words(&printed) => {
                expected.to_owned()
            }
            Strictness::Exact | Strictness::AsSaved => printed,
        }
    }

    /// Returns whether the printed text matches the expected parts, `old`. If it does, each `[=name]` that had no value
    /// yet gets its value.
    pub(crate) fn matches(&mut self, old: &[Part<'_>], printed: &str) -> bool {
        let new = printed_parts(printed, self.strictness);
        let mut all_match = |old: Vec<&Part<'_>>, new: Vec<&Part<'_>>| {
            old.len() == new.len()
                && self
                    .bindings
                    .attempt(|bindings| old.iter().zip(new).all(|(old, new)| old.matches(new, bindings)))
        };
        // A saved file may lack blank lines, and may have notices from standard error, so the second attempt ignores
        // those lines. The first attempt keeps them, because a wildcard may stand for a blank line.
        all_match(old.iter().collect(), new.iter().collect())
            || (self.strictness == Strictness::AsSaved
                && all_match(
                    old.iter().filter(|part| !part.is_optional() && !part.is_notice()).collect(),
                    new.iter().filter(|part| !part.is_optional()).collect(),
                ))
    }

    /// Returns the changes from the expected parts, `old`, to the printed text.
    pub(crate) fn align(&mut self, old: &[Part<'_>], printed: &str) -> Vec<Change> {
        let new = printed_parts(printed, self.strictness);
        let mut changes = Vec::new();
        for operation in shortest_diff(&keys(old), &keys(&new)) {
            let expected = old.get(operation.old_range()).unwrap_or_default();
            match operation {
                DiffOp::Equal { .. } => {
                    changes.extend(expected.iter().map(|part| Change::Same(part.text.to_owned())));
                }
                DiffOp::Delete { .. } | DiffOp::Insert { .. } | DiffOp::Replace { .. } => {
                    self.align_wildcards(
                        expected,
                        new.get(operation.new_range()).unwrap_or_default(),
                        &mut changes,
                    );
                }
            }
        }
        changes
    }

    /// Returns the change that adds a printed part.
    pub(super) fn addition(&self, part: &Part<'_>) -> Change {
        if self.abbreviates && part.is_caution() {
            Change::AddedNonOutput(SHORTHAND.to_owned())
        } else {
            Change::Added(part.text.to_owned())
        }
    }

    /// Appends the changes for a stretch in which the diff has found no equal lines. The diff knows no wildcards, so an
    /// expected line in `old` may still match a printed line in `new`, and then stays.
    fn align_wildcards(&mut self, mut old: &[Part<'_>], new: &[Part<'_>], changes: &mut Vec<Change>) {
        let removed = |part: &Part<'_>| Change::Removed(part.text.to_owned());
        let mut added = Vec::new();
        for part in new {
            let found =
                old.iter().take(LOOK_AHEAD).position(|pattern| pattern.matches(part, &mut self.bindings));
            let Some((skipped, [pattern, rest @ ..])) = found.and_then(|at| old.split_at_checked(at)) else {
                added.push(self.addition(part));
                continue;
            };
            changes.extend(skipped.iter().map(removed));
            changes.append(&mut added);
            changes.push(Change::Same(pattern.text.to_owned()));
            old = rest;
        }
        changes.extend(old.iter().map(removed));
        changes.append(&mut added);
    }
}

/// Returns the normalized text of each part, which is what the diff compares.
fn keys<'p>(parts: &'p [Part<'_>]) -> Vec<&'p str> {
    parts.iter().map(|part| part.key.as_ref()).collect()
}

#[cfg(test)]
mod tests {
    use super::{Comparison, Strictness, new_text, with_wildcards};
    use crate::transcript::compare::part::{CAUTION, SHORTHAND};

    fn as_saved(expected: &str, printed: &str) -> String {
        new_text(&Comparison::new(expected, Strictness::AsSaved).changes(expected, printed, &[]))
    }

    #[test]
    fn a_wildcard_matches_any_text_within_a_line() {
        let expected = "same\n0x[..]\nend\n";
        assert_eq!(with_wildcards(expected, "same\n0xab\nend\n"), expected);
        assert_eq!(with_wildcards(expected, "same\nmore\n0xab\nend\n"), "same\nmore\n0x[..]\nend\n");
        assert_eq!(with_wildcards(expected, "same\nab\nend\n"), "same\nab\nend\n");
        assert_eq!(with_wildcards("[..]", "a\nb\n"), "[..]\nb\n");
    }

    #[test]
    fn a_name_matches_only_one_value() {
        let expected = "a\n0x[=k]\nb\n0x[=k]\n";
        assert_eq!(with_wildcards(expected, "a\n0x12\nb\n0x12\n"), expected);
        assert_eq!(with_wildcards(expected, "a\n0x12\nb\n0x13\n"), "a\n0x[=k]\nb\n0x13\n");
        assert_eq!(with_wildcards("[=k\n", "x\n"), "x\n");
    }

    #[test]
    fn the_shorthand_matches_only_the_exact_banner() {
        let shown = |banner: &str| format!("a\n{banner}Do you?y\nb\n");
        let expected = shown(SHORTHAND);
        assert_eq!(with_wildcards(&expected, &shown(CAUTION)), expected);
        assert_eq!(with_wildcards(&shown(CAUTION), &shown(CAUTION)), shown(CAUTION));
        for wrong in ["", "x\n", &CAUTION.replace("  \n", "\n"), &CAUTION[..CAUTION.len() - 1], &CAUTION[1..]]
        {
            assert_eq!(with_wildcards(&expected, &shown(wrong)), shown(wrong));
        }
        let mixed = [&expected, &shown(CAUTION), &shown(&CAUTION.replace("  \n", "[..]\n")), &expected[..]];
        assert_eq!(with_wildcards(&mixed.concat(), &shown(CAUTION).repeat(4)), mixed.concat());
        // New banners are abbreviated, too.
        let twice = shown(CAUTION).repeat(2);
        assert_eq!(with_wildcards(&expected, &twice), expected.repeat(2));
        assert_eq!(with_wildcards("", &twice), twice);
    }

    #[test]
    fn a_saved_file_is_compared_by_its_words() {
        let printed = format!("a\n{CAUTION}Id\t\tName\t  \n\nKey: 0x12\nend\n");
        let copied = printed.replace('\t', "        ");
        let trimmed: String = printed.lines().map(|line| format!("{}\n", line.trim_end())).collect();
        let short = printed.replace(CAUTION, "[caution] \n").replace("0x12", "[..]");
        for saved in [&printed, &copied, &trimmed, &short] {
            assert_eq!(as_saved(saved, &printed), *saved);
            // Matching lines stay as they were saved, even next to a difference.
            let altered = saved.replace("end", "another end");
            assert_eq!(as_saved(&altered, &printed), *saved);
        }
        assert_eq!(as_saved("a b\n", "ab\n"), "ab\n");
        assert_ne!(with_wildcards(&copied, &printed), copied);
    }

    #[test]
    fn both_forms_of_the_banner_are_kept() {
        let both = format!("a\n{SHORTHAND}b\n{CAUTION}c\n");
        assert_eq!(
            with_wildcards(&both, &format!("a\n{CAUTION}b\n{CAUTION}d\n")),
            both.replace("\nc\n", "\nd\n")
        );
    }

    /// Comparing each line with every other would take minutes.
    #[test]
    fn long_differences_are_compared_in_linear_time() {
        let lines = |name: &str| (0..4_000).map(|at| format!("{name} {at}\n")).collect::<String>();
        assert_eq!(with_wildcards(&lines("a [..]"), &lines("b")), lines("b"));
        assert_eq!(as_saved(&lines("a"), "b\n"), "b\n");
        assert_eq!(as_saved(&"a\n".repeat(4_000), "a\nb\n"), "a\nb\n");
    }
}
