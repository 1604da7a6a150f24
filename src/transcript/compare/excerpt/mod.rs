//! Compares a command's output with the excerpt that a page shows of it.

mod correction;
mod tables;

use std::ops::Range;

use super::align::Fit;
use super::failure_words::shows_failure;
use super::part::{Part, Strictness, expected_parts, printed_parts};
use super::pattern::Bindings;
use super::tolerance::random::Unrepeatable;
use super::tolerance::variation::Variations;
use super::whole::{Change, Comparison, new_text, unchanged};
use crate::outcome::Unstable;
use crate::transcript::banner::OBSOLETE_FLAG;
use crate::transcript::finding::FindingKind;
use crate::transcript::line::{is_ellipsis, is_open_confirmation};

/// The words by which the console reports that one server has done its part.
const SUCCESS: &str = " success on server ";

/// The lines that a page shows of some output.
pub(crate) struct Excerpt<'a> {
    pub(crate) expected: &'a str,
    /// The names and addresses of the HSMs.
    pub(crate) hsms: &'a [String],
    pub(crate) omissions: Omissions,
    pub(crate) unrepeatable: &'a Unrepeatable,
}

/// What an excerpt may leave out, besides blank lines and the caution banner.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Omissions {
    /// Nothing, because the command has failed and the page has to show that.
    None,
    /// The lines for which an ellipsis stands.
    Marked,
    /// Those, and the beginning, as of a tool's banner.
    Beginning,
    /// Those, and all lines about the servers on which the command has succeeded.
    SuccessLines,
}

/// A line of an excerpt that is compared.
#[derive(Clone)]
struct Shown<'a> {
    part: &'a Part<'a>,
    is_ellipsis: bool,
    /// Whether only the table of another server has this row.
    is_misplaced: bool,
    /// What an update does.
    is_removed: bool,
    added_below: Vec<usize>,
    /// Whether it is unknown which printed line this one meant.
    is_unmatched: bool,
}

/// The lines of an excerpt, and the printed ones.
#[derive(Clone)]
struct Alignment<'a> {
    /// The first line is no line of the page. It stands for the beginning of the output.
    shown: Vec<Shown<'a>>,
    printed: Vec<&'a Part<'a>>,
    variations: &'a Variations<'a>,
    /// The indices from the first ellipsis to the last one. The lines between them have no fixed place.
    floating: Range<usize>,
}

/// Returns the printed text as a page with this expectation should show it. The result is `expected` if they agree.
#[must_use]
pub fn as_shown(expected: &str, printed: &str) -> String {
    let excerpt =
        Excerpt { expected, hsms: &[], omissions: Omissions::Marked, unrepeatable: &Unrepeatable::default() };
    new_text(&excerpt.changes(printed, &[], &mut Comparison::new(expected, Strictness::AsSaved)).0)
}

/// Returns whether a page shows as many lines of a banner as the tool has printed.
pub(crate) fn is_whole_banner(expected: &str, printed: &str) -> bool {
    let count = |text: &str| {
        text.lines().filter(|line| !line.trim().is_empty() && !line.starts_with(OBSOLETE_FLAG)).count()
    };
    count(printed) > 0 && count(expected) >= count(printed) && !expected.lines().any(is_ellipsis)
}

impl Excerpt<'_> {
    /// Returns what must change so that the excerpt is true, and what there is to say about some of its lines, by index.
    pub(crate) fn changes(
        &self,
        printed: &str,
        unstable: &[Unstable],
        comparison: &mut Comparison,
    ) -> (Vec<Change>, Vec<(usize, FindingKind)>) {
        let expected = expected_parts(self.expected, Strictness::AsSaved);
        let variations = Variations::new(self.hsms, self.unrepeatable, self.expected, printed);
        let start = Part::default();

        let fits = |printed: &str, comparison: &mut Comparison| {
            let parts = printed_parts(printed, Strictness::AsSaved);
            let mut alignment = self.alignment(&start, &expected, &parts, &variations);
            alignment.mark_misplaced_rows(&mut comparison.bindings);
            comparison.matches(&expected, printed)
                || alignment.fits(&mut comparison.bindings)
                || (self.omit_success_lines(&mut alignment) && alignment.fits(&mut comparison.bindings))
        };
        if fits(printed, comparison) {
            return (unchanged(self.expected), Vec::new());
        }

        let joined = unstable.iter().filter(|value| !self.unrepeatable.is_spelled_out(value, self.expected));
        let printed = comparison.as_worded(self.expected, printed, &joined.cloned().collect::<Vec<_>>());
        if fits(&printed, comparison) {
            return (unchanged(self.expected), Vec::new());
        }

        let parts = printed_parts(&printed, Strictness::AsSaved);
        let mut alignment = self.alignment(&start, &expected, &parts, &variations);
        alignment.mark_misplaced_rows(&mut comparison.bindings);
        self.omit_success_lines(&mut alignment);

        let mut findings = Vec::new();
        // A `...` would hide a failure that no line names.
        let may_end_early = self.omissions != Omissions::Marked || shows_failure(self.expected, "");
        if self.omissions != Omissions::None
            && may_end_early
            && alignment.is_beginning(&mut comparison.bindings)
        {
            let lines: Vec<&str> = self.expected.split_inclusive('\n').collect();
            let (shown, blank) = lines.split_at(self.expected.trim_end().lines().count());
            let last = shown.len().saturating_sub(1);
            findings.push((last, FindingKind::EndsEarly));
            // An update can add the missing lines if the excerpt has no `...`, or if all its lines can stay. Otherwise
            // it is unclear where they belong, so propose a final `...`.
            if self.expected.lines().any(is_ellipsis)
                && !alignment.needs_only_additions(&mut comparison.bindings)
            {
                findings.push((last, FindingKind::Incomplete));
                let ellipsis = vec![Change::Moved("...\n".to_owned())];
                return (
                    [unchanged(&shown.concat()), ellipsis, unchanged(&blank.concat())].concat(),
                    findings,
                );
            }
        }

        if !alignment.correct(&mut comparison.bindings) {
            findings.push((0, FindingKind::TooLongToAlign));
            if alignment.floating.is_empty() {
                return (comparison.align(&expected, &printed), findings);
            }
            alignment.give_up();
        }

        let (changes, unmatched) = alignment.into_changes(&expected, &parts, comparison);
        findings.extend(unmatched.into_iter().map(|index| (index, FindingKind::Unmatched)));
        (changes, findings)
    }

    fn alignment<'a>(
        &self,
        start: &'a Part<'a>,
        expected: &'a [Part<'a>],
        printed: &'a [Part<'a>],
        variations: &'a Variations<'a>,
    ) -> Alignment<'a> {
        let line = |part, is_ellipsis| Shown {
            part,
            is_ellipsis,
            is_misplaced: false,
            is_removed: false,
            added_below: Vec::new(),
            is_unmatched: false,
        };
        let compared = expected.iter().filter(|part| is_compared(part));
        // A tool that fails at startup, although the page shows no banner, has its whole banner added.
        let has_open_start = self.omissions == Omissions::Beginning && compared.clone().next().is_some();
        let mut shown = vec![line(start, has_open_start)];
        shown.extend(
            compared.map(|part| line(part, self.omissions != Omissions::None && is_ellipsis(part.text))),
        );
        let has_caution = expected.iter().any(Part::is_banner);
        let printed = printed.iter().filter(|part| !part.is_optional() && (has_caution || !part.is_banner()));
        let first = shown.iter().position(|line| line.is_ellipsis).unwrap_or_default();
        let end = shown.iter().rposition(|line| line.is_ellipsis).map_or(0, |last| last + 1);
        Alignment { shown, printed: printed.collect(), variations, floating: first..end }
    }

    /// Drops the printed success lines if the excerpt has nothing like them. Returns whether it has done so.
    fn omit_success_lines(&self, alignment: &mut Alignment<'_>) -> bool {
        let Alignment { shown, printed, variations, .. } = alignment;
        let is_success = |part: &Part<'_>| part.key.contains(SUCCESS);
        let is_shown = |part: &&Part<'_>| {
            is_success(part)
                && shown.iter().any(|it| is_success(it.part) || variations.is_near(it.part, part))
        };
        if self.omissions != Omissions::SuccessLines || printed.iter().any(is_shown) {
            return false;
        }
        printed.retain(|part| !is_success(part));
        true
    }
}

fn is_compared(part: &Part<'_>) -> bool {
    !part.is_optional() && !part.is_notice() && !is_open_confirmation(part.text)
}

impl Alignment<'_> {
    /// Returns whether the excerpt is true, and binds its names if so. Each run of lines is taken at its first place.
    fn fits(&self, bindings: &mut Bindings) -> bool {
        let has_open_start = self.shown.first().is_some_and(|start| start.is_ellipsis);
        let shown = self.shown.get(usize::from(!has_open_start)..).unwrap_or_default();
        let runs: Vec<&[Shown<'_>]> = shown.split(|line| line.is_ellipsis).collect();
        bindings.attempt(|bindings| {
            let mut rest = self.printed.as_slice();
            for (index, run) in runs.iter().enumerate() {
                let Some(slack) = rest.len().checked_sub(run.len()) else { return false };
                let first = if index + 1 == runs.len() { slack } else { 0 };
                let last = if index == 0 { 0 } else { slack };
                let begins_at = |start: &usize| {
                    let mut pairs = run.iter().zip(rest.get(*start..).unwrap_or_default());
                    bindings
                        .attempt(|it| pairs.all(|(shown, printed)| self.fit(shown, printed, it).is_some()))
                };
                let Some(start) = (first..=last).find(begins_at) else { return false };
                rest = rest.get(start + run.len()..).unwrap_or_default();
            }
            true
        })
    }

    /// Returns whether the excerpt shows something, and would be true with an ellipsis at its end.
    fn is_beginning(&mut self, bindings: &mut Bindings) -> bool {
        let [_, .., last] = self.shown.as_slice() else { return false };
        self.shown.push(Shown { is_ellipsis: true, added_below: Vec::new(), ..*last });
        let fits = bindings.probe(|bindings| self.fits(bindings).then_some(()));
        self.shown.pop();
        fits.is_some()
    }

    fn fit(&self, shown: &Shown<'_>, printed: &Part<'_>, bindings: &mut Bindings) -> Option<Fit> {
        if shown.is_misplaced { None } else { self.variations.fit(shown.part, printed, bindings) }
    }
}

#[cfg(test)]
mod tests;
