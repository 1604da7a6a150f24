//! Tolerates the values that differ in every run, such as the check value of a generated key.
//!
//! A transcript has wildcards for these values. A Markdown page shows the values of its author's run instead, and each
//! of those texts then *stands for* the value that this run prints in its place. For example, if the page shows the
//! check value `0x7a9f01` where this run prints `0x33c0de`, those two match each other throughout the page.

use std::collections::HashMap;

use crate::runner::{Origins, is_encoded};
use crate::tools::outcome::Unstable;
use crate::transcript::compare::numbered::has_form_of;
use crate::transcript::compare::pattern::{ANY, Bindings};
use crate::transcript::journal::Command;

/// The length from which two equal random values are taken to be the same value. Shorter values, such as the last line
/// of a long value, are often equal by chance.
pub(crate) const SHORTEST_DISTINCT: usize = 6;

/// The number of digits in a key check value.
const CHECK_VALUE_DIGITS: usize = 6;

/// The values in one command's output for which a page may show others.
#[derive(Default)]
pub(crate) struct Unrepeatable {
    /// The printed values that are computed from a key which this run has generated, each with its kind, such as `kcv`
    /// for a key check value.
    generated: HashMap<String, &'static str>,
    /// Tells for any value that this run has printed whether it comes from a generated key.
    origins: Origins,
    /// The texts after which a number is not compared, such as `Token Validity`.
    labels: Vec<&'static str>,
    /// Whether any HSM ID, which has the form `hsm-…`, may stand for any other.
    ignores_hsm_ids: bool,
}

impl Unrepeatable {
    pub(crate) fn of(command: &Command, origins: &Origins, is_on_test_cluster: bool) -> Self {
        let ignores_hsm_ids = is_on_test_cluster && command.name() == Some("info");
        let mut found = Self { origins: origins.clone(), ignores_hsm_ids, ..Self::default() };
        // A quorum token names a node, and the page's cluster may have other node numbers.
        if matches!(command.name(), Some("getToken" | "listTokens")) {
            found.labels.push("Node");
        }
        for value in &command.result.unstable {
            match value {
                Unstable::Random { name, text } if origins.is_generated(text) == Some(true) => {
                    found.generated.extend(forms(text).map(|form| (form, *name)));
                }
                // `SessionCount` depends on other programs, but is compared anyway, because a page may mean to show
                // that no other program is connected.
                Unstable::Measured(label) if *label != "SessionCount" => found.labels.push(label),
                Unstable::Random { .. } | Unstable::Measured(_) | Unstable::Origin(_) => {}
            }
        }
        found
    }

    /// Returns the printed line, with each unrepeatable value replaced by the text at the same place in the line that
    /// the page shows. Returns `None` if nothing can be replaced.
    ///
    /// `bindings` records which text has replaced a generated value. In the rest of the page, that text and that value
    /// then match only each other.
    pub(super) fn as_shown(&self, printed: &str, shown: &str, bindings: &mut Bindings) -> Option<String> {
        // The whole line may be a single value.
        if self.stands_for(shown, printed, bindings) {
            return Some(shown.to_owned());
        }
        let differs_only_in_number = |label: &&str| {
            printed.contains(label) && without_numbers(printed, label) == without_numbers(shown, label)
        };
        if self.labels.iter().any(differs_only_in_number) {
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

    /// Returns whether `value` is a generated value of several lines, and the page shows its own value line by line.
    /// The sign of that is a line of the page with the same length and form as the value's first line.
    pub(crate) fn is_spelled_out(&self, value: &Unstable, expected: &str) -> bool {
        let Unstable::Random { name, text } = value else { return false };
        let Some((first, _)) = text.split_once('\n') else { return false };
        let is_like_first = |line: &str| line.len() == first.trim().len() && has_form_of(name, line);
        self.generated.contains_key(first.trim())
            && expected.lines().any(|line| is_like_first(line.trim().trim_start_matches("0x")))
    }

    /// Returns whether the page's `text` may stand for the printed `value`. If so, and the value is generated and long
    /// enough, pairs the two in `bindings`.
    fn stands_for(&self, text: &str, value: &str, bindings: &mut Bindings) -> bool {
        if self.ignores_hsm_ids && is_hsm_id(value) {
            return is_hsm_id(text);
        }
        let (text, value) = match (text.strip_prefix("0x"), value.strip_prefix("0x")) {
            // Values are recorded without the prefix `0x`. But Base64 may happen to begin with `0x`, so try the whole
            // value first.
            _ if self.generated.contains_key(value) => (text, value),
            (Some(text), Some(value)) => (text, value),
            _ => return false,
        };
        let Some(kind) = self.generated.get(value) else { return false };
        let has_form = has_form_of(kind, text) && (*kind != "kcv" || text.len() <= CHECK_VALUE_DIGITS);
        // If this run has printed `text` for a key that was not generated, then `text` is a real value, and cannot
        // stand for another value.
        has_form
            && self.origins.is_generated(text) != Some(false)
            && (value.len() < SHORTEST_DISTINCT || bindings.pair(text, value))
    }
}

/// Returns whether a character cannot be part of a hexadecimal value, a Base64 value or an HSM ID.
fn is_separator(character: char) -> bool {
    !is_encoded(character) && character != '-'
}

fn is_hsm_id(word: &str) -> bool {
    word.strip_prefix("hsm-")
        .is_some_and(|id| !id.is_empty() && id.chars().all(|it| it.is_ascii_alphanumeric()))
}

/// Returns the printed text with each random value joined into one line, so that one wildcard matches the value however
/// long it is. If the expected text has the value's first line, the value keeps its lines.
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

/// Returns the texts by which a value can appear in output: each of its lines, and all lines joined into one.
pub(crate) fn forms(text: &str) -> impl Iterator<Item = String> {
    text.lines().map(|line| line.trim().to_owned()).chain([joined(text)])
}

fn joined(text: &str) -> String {
    text.replace('\n', "")
}

/// Returns a line with a wildcard for each number after this label. With the label `Node`, `Node:3` becomes
/// `Node:[..]`.
pub(crate) fn without_numbers(line: &str, label: &str) -> String {
    let mut pieces = line.split(label);
    let first = pieces.next().unwrap_or_default().to_owned();
    pieces.fold(first, |line, piece| {
        let from_number = piece.trim_start_matches([' ', ':', '"']);
        let after_number = from_number.trim_start_matches(|character: char| character.is_ascii_digit());
        let has_number = after_number != from_number;
        match piece.strip_suffix(from_number) {
            Some(separator) if has_number => line + label + separator + ANY + after_number,
            Some(_) | None => line + label + piece,
        }
    })
}
