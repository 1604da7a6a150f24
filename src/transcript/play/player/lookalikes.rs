//! Tells output from comments and input, where their text alone cannot.
//!
//! A tool may print a line that looks like a comment or like input, such as a key's label `#1`. If the command has
//! really printed such a *lookalike*, the same line in the transcript is expected output.

use std::collections::HashMap;

use crate::transcript::compare::part::words;
use crate::transcript::compare::pattern::ESCAPE;
use crate::transcript::line::LineKind;

/// The lookalikes in a command's output, each with the number of its copies that no line of the transcript has matched.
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

    /// Returns the kind of the transcript's next line. If the line matches a lookalike, it is output, and uses up one
    /// copy of that lookalike. Otherwise its kind is `looks_like`.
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
