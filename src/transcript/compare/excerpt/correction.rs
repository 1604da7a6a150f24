//! Decides how `check --update` corrects the excerpt on a Markdown page if the excerpt does not fit the output.
//!
//! First, as many of the page's *shown* lines as possible are paired with *printed* lines. Then the unpaired lines
//! between each two pairs are corrected. The page's ellipses stay.
//!
//! For example, a page shows the four lines `a x ... e`, and the command prints `a b c d e`. The lines `a` and `e` are
//! paired. The line `x` is *stale*, because it has no partner. It is replaced by `b`, and the ellipsis covers `c d`.

use std::collections::HashMap;
use std::ops::Range;
use std::rc::Rc;

use super::{Alignment, Shown, is_compared};
use crate::transcript::compare::align::{Fits, Weight, align};
use crate::transcript::compare::part::Part;
use crate::transcript::compare::pattern::Bindings;
use crate::transcript::compare::whole::{Change, Comparison};

impl Alignment<'_> {
    /// Decides which lines an update removes and adds. Returns `false` if there are too many to align.
    pub(super) fn correct(&mut self, bindings: &mut Bindings) -> bool {
        let weights: Vec<Weight> = self.shown.iter().map(Shown::weight).collect();
        let fit = |shown: usize, printed: usize, bindings: &mut Bindings| {
            self.fit(self.shown.get(shown)?, self.printed.get(printed)?, bindings)
        };

        // A listing repeats most of its lines, so try each distinct shown line against the printed lines only once.
        let mut fits_by_line: HashMap<_, Fits> = HashMap::new();
        let pairs = align(&weights, self.printed.len(), |shown| {
            let Some(line) = self.shown.get(shown) else { return Fits::default() };
            let fits = self.printed.iter().map(|printed| bindings.probe(|it| self.fit(line, printed, it)));
            Rc::clone(
                fits_by_line.entry((line.part.text, line.is_misplaced)).or_insert_with(|| fits.collect()),
            )
        });
        let Some(mut pairs) = pairs else { return false };

        // Each pair was tried alone, so two pairs may need different values for the same `[=name]`. Match the pairs
        // again in order, keep the values this time, and drop the pairs that conflict.
        pairs.retain(|(shown, printed)| fit(*shown, *printed, bindings).is_some());
        // The loop corrects the lines above each pair. An extra pair beyond the end makes it reach the last lines, too.
        pairs.push((self.shown.len(), self.printed.len()));
        let mut next_shown = 0;
        let mut next_printed = 0;
        for (shown, printed) in pairs {
            self.correct_unpaired(next_shown..shown, next_printed..printed);
            next_shown = shown + 1;
            next_printed = printed + 1;
        }

        // A row below the wrong server's heading must not be "corrected" by adding that same row again.
        for line in self.shown.iter_mut().filter(|line| line.is_misplaced) {
            line.is_unmatched = true;
            line.added_below
                .retain(|at| self.printed.get(*at).is_some_and(|printed| printed.key != line.part.key));
        }
        true
    }

    /// Returns whether [`correct`](Self::correct) would remove no shown line.
    pub(super) fn needs_only_additions(&self, bindings: &mut Bindings) -> bool {
        let mut trial = self.clone();
        let is_aligned = bindings.probe(|bindings| trial.correct(bindings).then_some(())).is_some();
        is_aligned && !trial.shown.iter().any(|line| line.is_removed)
    }

    /// Corrects the unpaired lines between two pairs. The ranges are indices into `self.shown` and `self.printed`.
    fn correct_unpaired(&mut self, shown: Range<usize>, mut printed: Range<usize>) {
        let is_ellipsis = |at: &usize| self.shown.get(*at).is_some_and(|line| line.is_ellipsis);
        // Entry 0 only stands for the beginning of the output, and is no line of the page.
        let stale: Vec<usize> = shown.clone().filter(|at| *at > 0 && !is_ellipsis(at)).collect();
        // If none of these shown lines is an ellipsis, the printed lines replace all of them.
        if !shown.clone().any(|at| is_ellipsis(&at)) {
            for at in stale {
                self.replace(at, None);
            }
            if let Some(above) = self.shown.get_mut(shown.end.saturating_sub(1)) {
                above.added_below.extend(printed);
            }
            return;
        }

        // An ellipsis covers the printed lines that are left over, so each stale line gets at most one replacement. A
        // line above the first ellipsis has a fixed place, and gets the line that was printed there.
        let Range { start: first, end } = self.floating;
        for at in stale.iter().copied().filter(|at| *at < first) {
            self.replace(at, printed.next());
        }

        // A line below the last ellipsis has a fixed place, too, counted from the end.
        for at in stale.iter().copied().rev().filter(|at| *at >= end) {
            // The author may have meant a line further up, and only forgotten a final ellipsis. So the line at that
            // place must also resemble the stale line.
            let last = printed.next_back();
            self.replace_or_refuse(at, last.filter(|last| self.resembles(at, *last)));
        }

        // A line between two ellipses has no fixed place, so search the remaining printed lines for its replacement.
        for at in stale.into_iter().filter(|at| (first..end).contains(at)) {
            let replacement = self.find_replacement(at, printed.clone());
            self.replace_or_refuse(at, replacement);
            printed.start = replacement.map_or(printed.start, |replacement| replacement + 1);
        }
    }

    /// Returns whether two lines begin with the same word, or differ in at most one word.
    fn resembles(&self, shown: usize, printed: usize) -> bool {
        let (Some(Shown { part, .. }), Some(printed)) = (self.shown.get(shown), self.printed.get(printed))
        else {
            return false;
        };
        part.key.split(' ').next() == printed.key.split(' ').next() || self.variations.is_near(part, printed)
    }

    /// Replaces a shown line. If there is no printed line to replace it, marks the line so that the update is refused.
    fn replace_or_refuse(&mut self, shown: usize, printed: Option<usize>) {
        self.replace(shown, printed);
        if let Some(line) = self.shown.get_mut(shown) {
            line.is_unmatched = printed.is_none();
        }
    }

    /// Returns the index of the first printed line in the range that differs from the shown line in at most one word.
    /// Returns `None` if there is no such line, or if there are several with different texts.
    fn find_replacement(&self, shown: usize, printed: Range<usize>) -> Option<usize> {
        let shown = self.shown.get(shown)?.part;
        let lines = printed.filter_map(|at| Some((at, *self.printed.get(at)?)));
        let mut near = lines.filter(|(_, printed)| self.variations.is_near(shown, printed));
        let (at, first) = near.next()?;
        near.all(|(_, other)| other.key == first.key).then_some(at)
    }

    /// Removes a shown line, and puts the printed line in its place, if one is given.
    fn replace(&mut self, shown: usize, printed: Option<usize>) {
        if let Some(line) = self.shown.get_mut(shown) {
            line.is_removed = true;
            line.added_below.extend(printed);
        }
    }

    /// Marks all lines as differing, and leaves their correction to the author.
    pub(super) fn give_up(&mut self) {
        for line in self.shown.iter_mut().skip(1).filter(|line| !line.is_ellipsis) {
            line.is_removed = true;
            line.is_unmatched = true;
        }
    }

    /// Follows the shown lines through the output, down to the first unmatched line. Returns the index of the last line
    /// of the output that matches on the way. `printed` is the whole output, with the lines that were not compared.
    pub(super) fn last_match(&self, printed: &[Part<'_>], bindings: &mut Bindings) -> Option<usize> {
        let unmatched = self.shown.iter().position(|line| line.is_unmatched)?;
        // A page may show a key's label, an ellipsis, and an attribute that only an earlier key has. The unmatched line
        // may then be the label, although it was printed. So an unmatched line below an ellipsis is sought, too.
        let is_below_ellipsis = self.shown.get(unmatched.checked_sub(1)?)?.is_ellipsis;
        let end = if is_below_ellipsis { unmatched + 1 } else { unmatched };

        let mut last = None;
        for line in self.shown.get(1..end)?.iter().filter(|line| !line.is_ellipsis) {
            // A line that an update replaces may match much further down, by chance.
            if line.is_removed && !line.is_unmatched {
                continue;
            }
            let mut rest = printed.iter().enumerate().skip(last.map_or(0, |last| last + 1));
            if let Some((at, _)) =
                rest.find(|(_, part)| bindings.probe(|it| self.fit(line, part, it)).is_some())
            {
                last = Some(at);
            }
        }
        Some(printed.get(..last?)?.iter().map(|part| part.text.lines().count()).sum())
    }

    /// Returns the changes to the excerpt, and the indices of the excerpt's lines that the author has to correct by
    /// hand. `expected` and `printed` are the whole texts, including the lines that were not compared.
    pub(super) fn into_changes(
        self,
        expected: &[Part<'_>],
        printed: &[Part<'_>],
        comparison: &Comparison,
    ) -> (Vec<Change>, Vec<usize>) {
        let additions = |line: &Shown<'_>| {
            let parts = line.added_below.iter().filter_map(|at| self.printed.get(*at));
            with_blank_lines(parts.copied(), printed).into_iter().map(|part| comparison.addition(part))
        };

        let mut shown = self.shown.iter();
        let mut changes: Vec<Change> = Vec::new();
        // The extra first entry of `shown` has the lines that are added at the beginning. They go right above the first
        // compared line of the page, or at the very top if the page has no such line.
        let mut leading: Vec<Change> = shown.next().into_iter().flat_map(additions).collect();
        if self.shown.len() == 1 {
            changes.append(&mut leading);
        }

        let mut unmatched = Vec::new();
        let mut index = 0;
        for part in expected {
            let line = if is_compared(part) { shown.next() } else { None };
            if let Some(line) = line {
                changes.append(&mut leading);
                let text = part.text.to_owned();
                changes.push(if line.is_removed { Change::Removed(text) } else { Change::Same(text) });
                changes.extend(additions(line));
                if line.is_unmatched {
                    unmatched.push(index);
                }
            } else {
                changes.push(Change::Same(part.text.to_owned()));
            }
            index += part.text.lines().count();
        }
        (changes, unmatched)
    }
}

impl Shown<'_> {
    fn weight(&self) -> Weight {
        if self.is_ellipsis {
            Weight::Ellipsis
        } else if self.part.key.contains(" on server ") && self.part.key.ends_with(':') {
            Weight::Heading
        } else {
            Weight::Ordinary
        }
    }
}

/// Returns `parts`, which are selected from `printed`, together with the blank lines that `printed` has between the
/// first and the last of them.
fn with_blank_lines<'a>(
    parts: impl Iterator<Item = &'a Part<'a>>,
    printed: &'a [Part<'a>],
) -> Vec<&'a Part<'a>> {
    let mut parts = parts.peekable();
    let mut found = Vec::new();
    for part in printed {
        if parts.peek().is_none() {
            break;
        }
        let is_selected = parts.next_if(|next| std::ptr::eq(*next, part)).is_some();
        let is_blank_between = part.is_optional() && !found.is_empty();
        if is_selected || is_blank_between {
            found.push(part);
        }
    }
    found
}
