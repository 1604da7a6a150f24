//! Abridges a command's output as the page does, so that it can be compared like a transcript's.

use std::collections::{HashMap, HashSet};

use super::addresses::readdressed;
use crate::transcript::compare::as_saved;
use crate::transcript::journal::{Entry, Log};
use crate::transcript::line::answer;
use crate::transcript::part::{Part, Strictness, expected_parts, printed_parts};
use crate::transcript::pattern::Bindings;
use crate::transcript::saved_outcome::shows_failure;

/// How far from its own position a printed line looks for its shown form. The limit keeps the search linear.
const NEARBY: usize = 25;

/// Returns the printed text as a page with this expectation should show it. The result is `expected` if they agree.
#[must_use]
pub fn as_shown(expected: &str, printed: &str) -> String {
    as_saved(expected, &Abridger::default().abridged(expected, printed))
}

/// Abridges all output of a run, except that of commands whose failure the page does not show. Returns the line numbers of
/// those commands.
pub(super) fn abridge(log: &mut Log, hsms: Vec<String>) -> HashSet<usize> {
    let unexpected = unexpected_failures(log);
    let mut abridger = Abridger { hsms, ..Abridger::default() };
    for entry in &mut log.entries {
        let Entry::Output { expected, printed, command, .. } = entry else { continue };
        if command.is_some_and(|command| unexpected.contains(&command)) {
            let parts = printed_parts(printed, Strictness::AsSaved);
            *printed = abridger.rendered(&without_unshown_banner(parts, &[]), &shown_parts(expected));
        } else if expected.trim().is_empty() && (command.is_some() || !log.checks_startup) {
            printed.clear();
        } else {
            *printed = abridger.abridged(expected, printed);
        }
    }
    unexpected.into_iter().filter_map(|index| Some(log.commands.get(index)?.number)).collect()
}

/// Returns the indices of the failed commands that the page presents as if they had succeeded.
fn unexpected_failures(log: &Log) -> HashSet<usize> {
    // For each command: whether a line or an answer shows a failure, and whether its last output is shown in full.
    let mut evidence: HashMap<usize, (bool, bool)> = HashMap::new();
    let mut current = None;
    for entry in &log.entries {
        match entry {
            Entry::Output { expected, printed, command: Some(command), .. } => {
                current = Some(*command);
                let (is_named, is_whole) = evidence.entry(*command).or_default();
                *is_named |= shows_failure(expected);
                if !printed.trim().is_empty() {
                    *is_whole = !expected.trim().is_empty() && !expected.lines().any(is_ellipsis);
                }
            }
            Entry::Kept(line) if is_refusal(line) => {
                current.into_iter().for_each(|command| evidence.entry(command).or_default().0 = true);
            }
            Entry::Output { .. } | Entry::Kept(_) => {}
        }
    }
    let is_shown =
        |index: &usize| evidence.get(index).is_some_and(|(is_named, is_whole)| *is_named || *is_whole);
    let failed = log.commands.iter().enumerate().filter(|(_, command)| !command.result.outcome.is_success());
    failed.map(|(index, _)| index).filter(|index| !is_shown(index)).collect()
}

/// Returns whether a line declines a confirmation, or gives up on a server.
fn is_refusal(line: &str) -> bool {
    answer(line).is_some_and(|(prompt, typed)| {
        (prompt.ends_with("(y/n)?") || prompt.starts_with("Retry"))
            && !typed.trim_start().starts_with(['y', 'Y', 'r', 'R'])
    })
}

fn is_ellipsis(line: &str) -> bool {
    matches!(line.trim(), "…" | "...")
}

/// Returns the lines of a page that are compared.
fn shown_parts(expected: &str) -> Vec<Part<'_>> {
    let mut parts = expected_parts(expected, Strictness::AsSaved);
    parts.retain(|part| !part.is_optional() && !part.is_notice());
    parts
}

fn without_unshown_banner<'t>(mut printed: Vec<Part<'t>>, shown: &[Part<'_>]) -> Vec<Part<'t>> {
    let has_banner = shown.iter().any(Part::is_banner);
    printed.retain(|part| has_banner || !part.is_banner());
    printed
}

#[derive(Default)]
struct Abridger {
    /// The names and addresses of the HSMs.
    hsms: Vec<String>,
    /// The values of the page's names so far. They select the right one of similar lines.
    bindings: Bindings,
}

impl Abridger {
    /// Returns the printed lines that correspond to the shown ones, with the page's ellipses between them.
    fn abridged(&mut self, expected: &str, printed: &str) -> String {
        let shown = shown_parts(expected);
        let mut printed = without_unshown_banner(printed_parts(printed, Strictness::AsSaved), &shown);
        if !shown.iter().any(|part| is_ellipsis(part.text)) {
            let text = self.rendered(&printed, &shown);
            printed.retain(|part| !part.is_optional());
            self.fit(&shown, &printed);
            return text;
        }
        printed.retain(|part| !part.is_optional());
        let mut rest = printed.as_slice();
        let mut text = String::new();
        for (number, piece) in shown.split_inclusive(|part| is_ellipsis(part.text)).enumerate() {
            let ellipsis = piece.last().filter(|last| is_ellipsis(last.text));
            let run = piece.get(..piece.len() - usize::from(ellipsis.is_some())).unwrap_or_default();
            let last = rest.len().saturating_sub(run.len());
            let starts = match (number, ellipsis) {
                (0, _) => 0..=0,
                (_, None) => last..=last,
                (_, Some(_)) => 0..=last,
            };
            let from = |start: usize| rest.get(start..).unwrap_or_default();
            let fitting = starts.clone().find(|start| self.fit(run, from(*start)));
            // If no lines match, the most similar ones make the shortest diff.
            let start = fitting.or_else(|| starts.rev().max_by_key(|start| similarity(run, from(*start))));
            let from = from(start.unwrap_or_default());
            let (taken, after) = from.split_at(run.len().min(from.len()));
            text.extend([self.rendered(taken, run).as_str(), ellipsis.map_or("", |part| part.text)]);
            rest = after;
        }
        text
    }

    /// Returns whether the printed lines begin with the shown ones, and binds their names if so.
    fn fit(&mut self, shown: &[Part<'_>], printed: &[Part<'_>]) -> bool {
        let hsms = &self.hsms;
        let all_match = |bindings: &mut Bindings| {
            let mut pairs = shown.iter().zip(printed);
            pairs.all(|(shown, printed)| matching(shown, printed, hsms, bindings).is_some())
        };
        shown.len() <= printed.len() && self.bindings.attempt(all_match)
    }

    /// Returns the printed lines, each with the addresses of the shown line that it matches.
    fn rendered(&self, printed: &[Part<'_>], shown: &[Part<'_>]) -> String {
        let mut position = 0_usize;
        let render = |part: &Part<'_>| {
            let nearby = shown.iter().skip(position.saturating_sub(NEARBY)).take(2 * NEARBY);
            let mut candidates = shown.get(position).into_iter().chain(nearby);
            position += usize::from(!part.is_optional());
            let found =
                candidates.find_map(|shown| matching(shown, part, &self.hsms, &mut Bindings::default()));
            found.unwrap_or_else(|| part.text.to_owned())
        };
        printed.iter().map(render).collect()
    }
}

/// Returns the printed line, with the shown one's addresses if necessary, or `None` if the two differ in more.
fn matching(
    shown: &Part<'_>,
    printed: &Part<'_>,
    hsms: &[String],
    bindings: &mut Bindings,
) -> Option<String> {
    if shown.matches(printed, bindings) {
        return Some(printed.text.to_owned());
    }
    let line = readdressed(printed.text, shown.text, hsms)?;
    let is_match = printed_parts(&line, Strictness::AsSaved).iter().all(|part| shown.matches(part, bindings));
    is_match.then_some(line)
}

/// Counts the characters that corresponding lines share at their beginnings and ends.
fn similarity(shown: &[Part<'_>], printed: &[Part<'_>]) -> usize {
    let shared = |(shown, printed): (&Part<'_>, &Part<'_>)| {
        let is_same = |(one, other): &(u8, u8)| one == other;
        shown.key.bytes().zip(printed.key.bytes()).take_while(is_same).count()
            + shown.key.bytes().rev().zip(printed.key.bytes().rev()).take_while(is_same).count()
    };
    shown.iter().zip(printed).map(shared).sum()
}

#[cfg(test)]
mod tests {
    use super::as_shown;

    #[test]
    fn an_ellipsis_stands_for_any_number_of_lines_and_survives_a_change() {
        let printed = "one\ncount: 2\n\nthree\nfour\n";
        for shown in ["…\n", "one\n…\n", "...\nfour\n", "one\n…\ncount: 2\n…\n…\nfour\n…\n"] {
            assert_eq!(as_shown(shown, printed), shown);
        }
        for (shown, updated) in [
            ("…\ncount: 3\n…\n", "…\ncount: 2\n…\n"),
            ("three\n…\n", "one\n…\n"),
            ("…\nthree\n", "…\nfour\n"),
            ("…\nfour\n…\none\n…\n", "…\nfour\n…\n…\n"),
            ("one\n", printed),
        ] {
            assert_eq!(as_shown(shown, printed), updated);
        }
    }
}
