//! Printed lines that look like comments or input, such as a key's label `#1`.

use std::collections::HashMap;

use crate::transcript::compare::part::words;
use crate::transcript::compare::pattern::ESCAPE;
use crate::transcript::line::LineKind;

/// The lookalikes of a command's output, and how often each was printed.
pub(super) struct Lookalikes(HashMap<String, usize>);

impl Lookalikes {
    pub(super) fn of(printed: &str) -> Self {
        let mut counts = HashMap::new();
        for line in printed.lines() {
            if !matches!(LineKind::of(line.trim_start()), LineKind::Blank | LineKind::Output) {
                *counts.entry(words(line)).or_default() += 1;
            }
        }
        Self(counts)
    }

    /// Returns the kind of the next line of a transcript: output if it was printed, and otherwise what it looks like.
    pub(super) fn kind(&mut self, line: &str, looks_like: LineKind) -> LineKind {
        if self.0.is_empty() {
            return looks_like;
        }
        match self.0.get_mut(&words(&line.replace(ESCAPE, ""))) {
            Some(count) if *count > 0 => {
                *count -= 1;
                LineKind::Output
            }
            Some(_) | None => looks_like,
        }
    }
}
