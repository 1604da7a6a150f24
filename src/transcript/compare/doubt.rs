//! The differences after which a deletion could hit the wrong key, or one that was never exported, and those that
//! may hide a regression.

use protocol::key::KeyHandle;

use super::pattern::{Bindings, names};
use super::tolerance::advice;
use super::whole::{Change, removed_lines};
use crate::testbed::is_encoded;
use crate::transcript::finding::FindingKind;
use crate::transcript::form::Guess;
use crate::transcript::journal::{Command, Output};
use crate::transcript::line::{LineKind, lacks_prompt};
use crate::transcript::markdown::begins_command;

/// The number of new lines in which a line with a changed name is looked for.
const MAX_CANDIDATES: usize = 50;

/// Returns the number of the first line that lacks its prompt, or shows another handle than a new key has.
pub(super) fn first_doubt(command: Option<&Command>, output: &Output, changes: &[Change]) -> Option<usize> {
    // In doubt, even a transcript may have a command that was added by hand.
    let is_doubtful = |line: &str| {
        is_promptless(line, output, Guess::Broad) || command.is_some_and(|it| has_other_handle(line, it))
    };
    removed_lines(output.number, changes)
        .into_iter()
        .find(|(_, line)| is_doubtful(line))
        .map(|(number, _)| number)
}

/// Returns whether an expected line that was not printed is a command. Accepts `deleteUser CU bob`; rejects
/// `deleteUser success on server 0`, and a command that a hint lists.
pub(crate) fn is_promptless(line: &str, output: &Output, guess: Guess) -> bool {
    LineKind::of(line) == LineKind::Output
        && (lacks_prompt(line) || (guess == Guess::Broad && begins_command(line)))
        && !advice::lists(&output.expected, line)
}

/// Returns whether a line shows a handle that none of the command's new keys has.
pub(super) fn has_other_handle(line: &str, command: &Command) -> bool {
    let handles: Vec<KeyHandle> = command.result.new_keys().collect();
    let number = |word: &str| match word.strip_prefix("0x") {
        Some(digits) => u64::from_str_radix(digits, 16).ok(),
        None => word.parse().ok(),
    };
    let mut numbers = line.split(|it: char| !it.is_ascii_alphanumeric()).filter_map(number);
    !handles.is_empty()
        && (line.to_lowercase().contains("handle") || line.contains("key-reference"))
        && numbers.any(|number| handles.iter().all(|handle| u64::from(handle.0) != number))
}

/// Reports a removed line if it was printed, but with another value than one of its names or texts has elsewhere.
pub(super) fn changed_name(text: &str, changes: &[Change], bindings: &Bindings) -> Option<FindingKind> {
    if text.split(|it: char| !is_encoded(it)).any(|word| bindings.is_paired(word.trim_start_matches("0x"))) {
        return Some(FindingKind::TextDiffers);
    }
    names(text).next()?;
    let added =
        changes.iter().filter_map(|change| if let Change::Added(line) = change { Some(line) } else { None });
    for line in added.take(MAX_CANDIDATES) {
        let mut own = Bindings::default();
        if own.matches(text.trim(), line.trim()) {
            let differs =
                |(name, value): &(&str, &str)| bindings.get(name).is_some_and(|other| other != *value);
            return own.iter().find(differs).map(|(name, _)| FindingKind::NameDiffers(name.to_owned()));
        }
    }
    None
}
