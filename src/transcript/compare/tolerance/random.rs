//! The values that no run can repeat. A transcript has wildcards for them, and a page has those of its author's run.

use std::collections::HashMap;

use crate::outcome::Unstable;
use crate::testbed::{Origins, is_encoded};
use crate::transcript::compare::numbered::has_form_of;
use crate::transcript::compare::pattern::{ANY, Bindings};
use crate::transcript::journal::Command;

/// Shorter random values, such as the last line of a long one, are often equal by chance.
pub(crate) const SHORTEST_DISTINCT: usize = 6;

/// The number of digits in a key check value.
const CHECK_VALUE_DIGITS: usize = 6;

/// The values in one command's output for which a page may show others.
#[derive(Default)]
pub(crate) struct Unrepeatable {
    /// The kind of each value that follows from a key which this run has generated.
    generated: HashMap<String, &'static str>,
    origins: Origins,
    /// The labels of the numbers that are not compared.
    labels: Vec<&'static str>,
    ignores_hsm_ids: bool,
}

impl Unrepeatable {
    pub(crate) fn of(command: &Command, origins: &Origins, is_on_test_cluster: bool) -> Self {
        let ignores_hsm_ids = is_on_test_cluster && command.name() == Some("info");
        let mut found = Self { origins: origins.clone(), ignores_hsm_ids, ..Self::default() };
        if matches!(command.name(), Some("getToken" | "listTokens")) {
            found.labels.push("Node");
        }
        for value in &command.result.unstable {
            match value {
                Unstable::Random { name, text } if origins.is_generated(text) == Some(true) => {
                    found.generated.extend(forms(text).map(|form| (form, *name)));
                }
                // A page may mean to show that no other program is connected.
                Unstable::Measured(label) if *label != "SessionCount" => found.labels.push(label),
                Unstable::Random { .. } | Unstable::Measured(_) | Unstable::Origin(_) => {}
            }
        }
        found
    }

    /// Returns the words of a printed line with the shown line's text for each such value, or `None` if it has none.
    /// Each text then stands for its value in the whole page, and no other does.
    pub(super) fn as_shown(&self, printed: &str, shown: &str, bindings: &mut Bindings) -> Option<String> {
        if self.stands_for(shown, printed, bindings) {
            return Some(shown.to_owned());
        }
        let is_same_but_for = |label: &&str| {
            printed.contains(label) && without_numbers(printed, label) == without_numbers(shown, label)
        };
        if self.labels.iter().any(is_same_but_for) {
            return Some(shown.to_owned());
        }
        if self.generated.is_empty() && !self.ignores_hsm_ids {
            return None;
        }
        let mut texts = shown.split(is_separator);
        let mut line = String::with_capacity(printed.len());
        for piece in printed.split_inclusive(is_separator) {
            let (value, separator) = piece.split_at(piece.trim_end_matches(is_separator).len());
            let text = texts.next().filter(|text| self.stands_for(text, value, bindings));
            line.extend([text.unwrap_or(value), separator]);
        }
        (line != printed).then_some(line)
    }

    /// Returns `false` if [`as_shown`](Self::as_shown) changes nothing in this line, whatever is shown.
    pub(super) fn may_be_in(&self, printed: &str) -> bool {
        let is_generated = |value: &str| {
            self.generated.contains_key(value)
                || value.strip_prefix("0x").is_some_and(|digits| self.generated.contains_key(digits))
        };
        self.ignores_hsm_ids
            || self.labels.iter().any(|label| printed.contains(label))
            || (!self.generated.is_empty() && printed.split(is_separator).chain([printed]).any(is_generated))
    }

    /// Returns whether a page spells out a value of several lines, with another text.
    pub(crate) fn is_spelled_out(&self, value: &Unstable, expected: &str) -> bool {
        let Unstable::Random { name, text } = value else { return false };
        let Some((first, _)) = text.split_once('\n') else { return false };
        let is_like_first = |line: &str| line.len() == first.trim().len() && has_form_of(name, line);
        self.generated.contains_key(first.trim())
            && expected.lines().any(|line| is_like_first(line.trim().trim_start_matches("0x")))
    }

    fn stands_for(&self, text: &str, value: &str, bindings: &mut Bindings) -> bool {
        if self.ignores_hsm_ids && is_hsm_id(value) {
            return is_hsm_id(text);
        }
        let (text, value) = match (text.strip_prefix("0x"), value.strip_prefix("0x")) {
            // Base64 may begin with 0x, too.
            _ if self.generated.contains_key(value) => (text, value),
            (Some(text), Some(value)) => (text, value),
            _ => return false,
        };
        let Some(kind) = self.generated.get(value) else { return false };
        let has_form = has_form_of(kind, text) && (*kind != "kcv" || text.len() <= CHECK_VALUE_DIGITS);
        // The value of a key that was not generated is compared, so its text cannot stand for another.
        has_form
            && self.origins.is_generated(text) != Some(false)
            && (value.len() < SHORTEST_DISTINCT || bindings.pair(text, value))
    }
}

fn is_separator(character: char) -> bool {
    !is_encoded(character) && character != '-'
}

fn is_hsm_id(word: &str) -> bool {
    word.strip_prefix("hsm-")
        .is_some_and(|id| !id.is_empty() && id.chars().all(|it| it.is_ascii_alphanumeric()))
}

/// Returns the printed text with each random value on one line, so that one wildcard matches it however long it is. A value
/// that the transcript spells out keeps its lines.
pub(crate) fn with_joined_values(expected: &str, printed: &str, unstable: &[Unstable]) -> String {
    unstable.iter().fold(printed.to_owned(), |printed, value| match value {
        Unstable::Random { text, .. }
            if text.split_once('\n').is_some_and(|(first, _)| !expected.contains(first.trim())) =>
        {
            printed.replace(text, &joined(text))
        }
        Unstable::Random { .. } | Unstable::Measured(_) | Unstable::Origin(_) => printed,
    })
}

/// Returns a value as it can appear: on one line, or line by line.
pub(crate) fn forms(text: &str) -> impl Iterator<Item = String> {
    text.lines().map(|line| line.trim().to_owned()).chain([joined(text)])
}

fn joined(text: &str) -> String {
    text.replace('\n', "")
}

/// Returns a line with a wildcard for each number after this label.
pub(crate) fn without_numbers(line: &str, label: &str) -> String {
    let mut pieces = line.split(label);
    let first = pieces.next().unwrap_or_default().to_owned();
    pieces.fold(first, |line, piece| {
        let number = piece.trim_start_matches([' ', ':', '"']);
        let after = number.trim_start_matches(|character: char| character.is_ascii_digit());
        match piece.strip_suffix(number).filter(|_| after != number) {
            Some(gap) => line + label + gap + ANY + after,
            None => line + label + piece,
        }
    })
}
