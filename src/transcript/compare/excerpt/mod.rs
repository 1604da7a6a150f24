//! Compares a command's output with the excerpt that a Markdown page shows of it.
//!
//! A *shown* line is a line of the page, and a *printed* line is a line of this run's output. An ellipsis, `...` on a
//! line of its own, stands for any number of printed lines. The excerpt *fits* if the shown lines match the printed
//! lines in order, and omit only what [`Omissions`] allows. If the excerpt does not fit, `correction` decides how
//! `check --update` rewrites it.
//!
//! For example, if a command prints the four lines `a b c d`, the excerpts `a ... d` and `... c ...` fit. The excerpt
//! `a b` does not, because it lacks a final ellipsis.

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
use crate::tools::outcome::Unstable;
use crate::transcript::banner::OBSOLETE_FLAG;
use crate::transcript::finding::FindingKind;
use crate::transcript::line::{is_ellipsis, is_open_confirmation};

/// The words by which the console reports that one server has done its part.
const SUCCESS: &str = " success on server ";

/// The lines that a page shows of some output.
pub(crate) struct Excerpt<'a> {
    pub(crate) expected: &'a str,
    /// The names and addresses of this run's HSMs, for which the page may show others.
    pub(crate) hsms: &'a [String],
    pub(crate) omissions: Omissions,
    /// The printed values for which the page may show others, such as the check value of a generated key.
    pub(crate) unrepeatable: &'a Unrepeatable,
}

/// The result of comparing an excerpt with the printed text.
#[derive(Default)]
pub(crate) struct Compared {
    /// What must change so that the excerpt fits.
    pub(crate) changes: Vec<Change>,
    /// The findings about single lines, each with the index of its line in the excerpt.
    pub(crate) findings: Vec<(usize, FindingKind)>,
    /// If the author has to correct a line by hand, the index of the printed line up to which the excerpt matches.
    pub(crate) last_match: Option<usize>,
}

/// What an excerpt may leave out, besides blank lines and the caution banner.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Omissions {
    /// Nothing, not even at an ellipsis. The command has failed, and the page does not show the failure yet.
    None,
    /// The lines for which an ellipsis stands.
    Marked,
    /// The lines for which an ellipsis stands, and the first lines of the output. This is for a tool's startup banner.
    Beginning,
    /// The lines for which an ellipsis stands, and all lines that report success on a server.
    SuccessLines,
}

/// A line of an excerpt that takes part in the comparison, and what an update does with the line.
#[derive(Clone)]
struct Shown<'a> {
    part: &'a Part<'a>,
    is_ellipsis: bool,
    /// Whether the page shows this row in one server's table, although only another server's table has the row.
    is_misplaced: bool,
    /// Whether an update removes this line.
    is_removed: bool,
    /// The printed lines that an update adds below this line, as indices into `Alignment::printed`.
    added_below: Vec<usize>,
    /// Whether it is unknown which printed line should replace this line. The author then has to correct the page by
    /// hand.
    is_unmatched: bool,
}

/// The shown lines and the printed lines that are compared with each other.
#[derive(Clone)]
struct Alignment<'a> {
    /// The shown lines, after an extra first entry that stands for the beginning of the output. That entry counts as an
    /// ellipsis if the page may omit the beginning.
    shown: Vec<Shown<'a>>,
    printed: Vec<&'a Part<'a>>,
    variations: &'a Variations<'a>,
    /// The indices in `shown` from the first ellipsis through the last. These lines *float*: they have no fixed
    /// distance from the beginning or the end of the output. The range is empty if there is no ellipsis.
    floating: Range<usize>,
}

/// Returns what a page that now shows `expected` should show of the printed text. If `expected` is a correct excerpt,
/// the result is `expected`.
#[must_use]
pub fn as_shown(expected: &str, printed: &str) -> String {
    let excerpt =
        Excerpt { expected, hsms: &[], omissions: Omissions::Marked, unrepeatable: &Unrepeatable::default() };
    let Compared { changes, .. } =
        excerpt.compare(printed, &[], &mut Comparison::new(expected, Strictness::AsSaved));
    new_text(&changes)
}

/// Returns whether a page shows a tool's whole startup banner: at least as many lines as were printed, and no ellipsis.
/// Blank lines and the notice about an obsolete flag do not count.
pub(crate) fn is_whole_banner(expected: &str, printed: &str) -> bool {
    let count = |text: &str| {
        text.lines().filter(|line| !line.trim().is_empty() && !line.starts_with(OBSOLETE_FLAG)).count()
    };
    count(printed) > 0 && count(expected) >= count(printed) && !expected.lines().any(is_ellipsis)
}

impl Excerpt<'_> {
    pub(crate) fn compare(
        &self,
        printed: &str,
        unstable: &[Unstable],
        comparison: &mut Comparison,
    ) -> Compared {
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
            return Compared { changes: unchanged(self.expected), ..Compared::default() };
        }

        // Try again with the printed text in the page's wording. That also joins each random value of several lines
        // into one line, so exempt the values that the page itself shows line by line.
        let to_join = unstable.iter().filter(|value| !self.unrepeatable.is_spelled_out(value, self.expected));
        let printed = comparison.as_worded(self.expected, printed, &to_join.cloned().collect::<Vec<_>>());
        if fits(&printed, comparison) {
            return Compared { changes: unchanged(self.expected), ..Compared::default() };
        }

        let parts = printed_parts(&printed, Strictness::AsSaved);
        let mut alignment = self.alignment(&start, &expected, &parts, &variations);
        alignment.mark_misplaced_rows(&mut comparison.bindings);
        self.omit_success_lines(&mut alignment);

        let mut findings = Vec::new();
        // The excerpt does not fit, but perhaps it only lacks a `...` at its end.
        let may_end_early = match self.omissions {
            Omissions::None => false,
            // The command has failed. Unless a shown line says so, a final `...` would hide the failure.
            Omissions::Marked => shows_failure(self.expected, ""),
            Omissions::Beginning | Omissions::SuccessLines => true,
        };
        if may_end_early && alignment.fits_with_final_ellipsis(&mut comparison.bindings) {
            let lines: Vec<&str> = self.expected.split_inclusive('\n').collect();
            let (shown, trailing_blanks) = lines.split_at(self.expected.trim_end().lines().count());
            let last = shown.len().saturating_sub(1);
            findings.push((last, FindingKind::EndsEarly));
            // An update can add the missing lines if the excerpt has no `...`, or if all its lines can stay. Otherwise
            // it is unclear where the missing lines belong, so propose a final `...`.
            if self.expected.lines().any(is_ellipsis)
                && !alignment.needs_only_additions(&mut comparison.bindings)
            {
                findings.push((last, FindingKind::Incomplete));
                let ellipsis = vec![Change::AddedNonOutput("...\n".to_owned())];
                let changes = [unchanged(&shown.concat()), ellipsis, unchanged(&trailing_blanks.concat())];
                return Compared { changes: changes.concat(), findings, last_match: None };
            }
        }

        if !alignment.correct(&mut comparison.bindings) {
            findings.push((0, FindingKind::TooLongToAlign));
            // Without an ellipsis, an ordinary diff can take the place of the alignment.
            if alignment.floating.is_empty() {
                let changes = comparison.align(&expected, &printed);
                return Compared { changes, findings, last_match: None };
            }
            alignment.give_up();
        }

        let last_match = alignment.last_match(&parts, &mut comparison.bindings);
        let (changes, unmatched) = alignment.into_changes(&expected, &parts, comparison);
        findings.extend(unmatched.into_iter().map(|index| (index, FindingKind::Unmatched)));
        Compared { changes, findings, last_match }
    }

    /// Selects the shown and the printed lines that are compared. `start` is an empty part for the extra first entry.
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
        // A page may omit the beginning of a startup banner only if it shows some of the banner. If the page shows
        // none, and the tool fails at startup, the whole banner thus counts as a difference.
        let has_open_start = self.omissions == Omissions::Beginning && compared.clone().next().is_some();
        let mut shown = vec![line(start, has_open_start)];
        shown.extend(
            compared.map(|part| line(part, self.omissions != Omissions::None && is_ellipsis(part.text))),
        );
        // The caution banner is compared only if the page shows it.
        let has_caution = expected.iter().any(Part::is_caution);
        let printed =
            printed.iter().filter(|part| !part.is_optional() && (has_caution || !part.is_caution()));
        let first = shown.iter().position(|line| line.is_ellipsis).unwrap_or_default();
        let end = shown.iter().rposition(|line| line.is_ellipsis).map_or(0, |last| last + 1);
        Alignment { shown, printed: printed.collect(), variations, floating: first..end }
    }

    /// A page may omit the lines that report success on a server, but only all of them. If that rule applies, and the
    /// page shows neither a success line nor a near miss of one, this drops the printed success lines and returns
    /// `true`.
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

/// Returns whether a line of the page takes part in the comparison. A blank line does not, nor does a notice from
/// standard error, or a confirmation prompt without its answer.
fn is_compared(part: &Part<'_>) -> bool {
    !part.is_optional() && !part.is_notice() && !is_open_confirmation(part.text)
}

impl Alignment<'_> {
    /// Returns whether the excerpt fits. If it does, each `[=name]` that had no value yet gets its value.
    ///
    /// The ellipses divide the shown lines into runs. Each run is matched at the earliest possible place after the
    /// previous run.
    fn fits(&self, bindings: &mut Bindings) -> bool {
        let has_open_start = self.shown.first().is_some_and(|start| start.is_ellipsis);
        // Skip the extra first entry, unless it is an ellipsis.
        let shown =
            if has_open_start { self.shown.as_slice() } else { self.shown.get(1..).unwrap_or_default() };
        let runs: Vec<&[Shown<'_>]> = shown.split(|line| line.is_ellipsis).collect();
        bindings.attempt(|bindings| {
            let mut rest = self.printed.as_slice();
            for (index, run) in runs.iter().enumerate() {
                let Some(slack) = rest.len().checked_sub(run.len()) else { return false };
                // The last run must end where the output ends, and the first run must begin where the output begins.
                let earliest = if index + 1 == runs.len() { slack } else { 0 };
                let latest = if index == 0 { 0 } else { slack };
                let begins_at = |start: &usize| {
                    let mut pairs = run.iter().zip(rest.get(*start..).unwrap_or_default());
                    bindings
                        .attempt(|it| pairs.all(|(shown, printed)| self.fit(shown, printed, it).is_some()))
                };
                let Some(start) = (earliest..=latest).find(begins_at) else { return false };
                rest = rest.get(start + run.len()..).unwrap_or_default();
            }
            true
        })
    }

    /// Returns whether the excerpt has at least one line, and would fit with an ellipsis at its end.
    fn fits_with_final_ellipsis(&mut self, bindings: &mut Bindings) -> bool {
        let [_, .., last] = self.shown.as_slice() else { return false };
        self.shown.push(Shown { is_ellipsis: true, added_below: Vec::new(), ..*last });
        let fits = bindings.probe(|bindings| self.fits(bindings).then_some(()));
        self.shown.pop();
        fits.is_some()
    }

    /// Returns how well one shown line matches one printed line, or `None` if the lines do not match.
    fn fit(&self, shown: &Shown<'_>, printed: &Part<'_>, bindings: &mut Bindings) -> Option<Fit> {
        if shown.is_misplaced { None } else { self.variations.fit(shown.part, printed, bindings) }
    }
}

#[cfg(test)]
mod tests;
