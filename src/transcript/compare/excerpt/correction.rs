//! Decides how an update corrects an excerpt that is not true.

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

        // A listing repeats most of its lines.
        let mut known: HashMap<_, Fits> = HashMap::new();
        let pairs = align(&weights, self.printed.len(), |shown| {
            let Some(line) = self.shown.get(shown) else { return Fits::default() };
            let fits = self.printed.iter().map(|printed| bindings.probe(|it| self.fit(line, printed, it)));
            Rc::clone(known.entry((line.part.text, line.is_misplaced)).or_insert_with(|| fits.collect()))
        });
        let Some(mut pairs) = pairs else { return false };

        // Each pair was tried alone. Together, they may give two values to one name.
        pairs.retain(|(shown, printed)| fit(*shown, *printed, bindings).is_some());
        pairs.push((self.shown.len(), self.printed.len()));
        let mut start = (0, 0);
        for (shown, printed) in pairs {
            self.correct_gap(start.0..shown, start.1..printed);
            start = (shown + 1, printed + 1);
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

    /// Corrects the lines between two pairs.
    fn correct_gap(&mut self, shown: Range<usize>, mut printed: Range<usize>) {
        let is_ellipsis = |at: &usize| self.shown.get(*at).is_some_and(|line| line.is_ellipsis);
        let stale: Vec<usize> = shown.clone().filter(|at| *at > 0 && !is_ellipsis(at)).collect();
        if !shown.clone().any(|at| is_ellipsis(&at)) {
            for at in stale {
                self.replace(at, None);
            }
            if let Some(above) = self.shown.get_mut(shown.end.saturating_sub(1)) {
                above.added_below.extend(printed);
            }
            return;
        }

        // Lines above the first ellipsis and below the last one have fixed places.
        let Range { start: first, end } = self.floating;
        for at in stale.iter().copied().filter(|at| *at < first) {
            self.replace(at, printed.next());
        }

        for at in stale.iter().copied().rev().filter(|at| *at >= end) {
            // The author may have meant a line further up, and only forgotten the last ellipsis.
            let last = printed.next_back();
            self.replace_or_refuse(at, last.filter(|last| self.resembles(at, *last)));
        }

        for at in stale.into_iter().filter(|at| (first..end).contains(at)) {
            let successor = self.successor(at, printed.clone());
            self.replace_or_refuse(at, successor);
            printed.start = successor.map_or(printed.start, |successor| successor + 1);
        }
    }

    fn resembles(&self, shown: usize, printed: usize) -> bool {
        let (Some(Shown { part, .. }), Some(printed)) = (self.shown.get(shown), self.printed.get(printed))
        else {
            return false;
        };
        part.key.split(' ').next() == printed.key.split(' ').next() || self.variations.is_near(part, printed)
    }

    fn replace_or_refuse(&mut self, shown: usize, printed: Option<usize>) {
        self.replace(shown, printed);
        if let Some(line) = self.shown.get_mut(shown) {
            line.is_unmatched = printed.is_none();
        }
    }

    /// Returns the one line that differs from a shown line in a single word. Equal lines count as one.
    fn successor(&self, shown: usize, printed: Range<usize>) -> Option<usize> {
        let shown = self.shown.get(shown)?.part;
        let lines = printed.filter_map(|at| Some((at, *self.printed.get(at)?)));
        let mut near = lines.filter(|(_, printed)| self.variations.is_near(shown, printed));
        let (at, first) = near.next()?;
        near.all(|(_, other)| other.key == first.key).then_some(at)
    }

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
        // Lines at the beginning go right above the first shown line, if there is one.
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

/// Returns some of the printed parts, in their order, with the blank lines between the first and the last.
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
        if parts.next_if(|next| std::ptr::eq(*next, part)).is_some()
            || (part.is_optional() && !found.is_empty())
        {
            found.push(part);
        }
    }
    found
}
