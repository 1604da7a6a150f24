//! Finds the differences in a command's output that call for more than a diff.
//!
//! Some leave a *doubt* about later deletions. If an expected line is really a command without its prompt, that command
//! has not run, and it may have been a key's export. If a new key has another handle than the file shows, a deletion
//! could hit the wrong key.
//!
//! Other differences may hide a regression: two values that were equal in the file now differ.

use protocol::key::KeyHandle;

use super::pattern::{Bindings, names};
use super::repair_advice;
use super::whole::{Change, removed_lines};
use crate::runner::{Hazard, is_encoded};
use crate::transcript::finding::FindingKind;
use crate::transcript::form::Guess;
use crate::transcript::journal::{Command, Output};
use crate::transcript::line::{LineKind, lacks_prompt};
use crate::transcript::markdown::begins_command;
use crate::ui::hex;

/// How many added lines [`changed_name`] searches for the new form of a removed line.
const MAX_CANDIDATES: usize = 50;

/// Finds the first expected line that was not printed, and that leaves a doubt: it is a command without its prompt, or
/// shows another handle than a new key has. Returns the kind of the doubt, and the line's number.
pub(super) fn first_doubt(
    command: Option<&Command>,
    output: &Output,
    changes: &[Change],
) -> Option<(Hazard, usize)> {
    removed_lines(output.number, changes).into_iter().find_map(|(number, line)| {
        // The broad guess applies even to a transcript, because somebody may have added a command to it by hand.
        if is_promptless(line, output, Guess::Broad) {
            return Some((Hazard::LeftOut, number));
        }
        let shows_other_handle = command.is_some_and(|it| !other_handles(line, it).is_empty());
        shows_other_handle.then_some((Hazard::OtherHandle, number))
    })
}

/// Returns whether an expected line that was not printed is a command. Accepts `deleteUser CU bob`; rejects
/// `deleteUser success on server 0`, and a command that a hint lists.
pub(crate) fn is_promptless(line: &str, output: &Output, guess: Guess) -> bool {
    LineKind::of(line) == LineKind::Output
        && (lacks_prompt(line) || (guess == Guess::Broad && begins_command(line)))
        && !repair_advice::lists(&output.expected, line)
}

/// If a command has created keys, and a line is about a handle, returns the line's numbers that are none of their
/// handles. `cloudhsm-cli` calls a handle a `key-reference`.
pub(super) fn other_handles(line: &str, command: &Command) -> Vec<u64> {
    let handles: Vec<KeyHandle> = command.result.new_keys().collect();
    if handles.is_empty() || !(line.to_lowercase().contains("handle") || line.contains("key-reference")) {
        return Vec::new();
    }
    let numbers = line.split(|it: char| !it.is_ascii_alphanumeric()).filter_map(hex::parse_number::<u64>);
    numbers.filter(|number| handles.iter().all(|handle| u64::from(handle.0) != *number)).collect()
}

/// Returns a warning if the expected line `text` was removed, and has a value that must equal one elsewhere in the
/// file. There are two cases:
///
/// * The line has a page's example for a random value, and that example stands for a value already.
/// * The line has a wildcard `[=name]`, and was printed with another value than the name has elsewhere.
pub(super) fn changed_name(text: &str, changes: &[Change], bindings: &Bindings) -> Option<FindingKind> {
    if text.split(|it: char| !is_encoded(it)).any(|word| bindings.is_paired(word.trim_start_matches("0x"))) {
        return Some(FindingKind::TextDiffers);
    }
    // A line without a named wildcard needs no search.
    names(text).next()?;
    let added =
        changes.iter().filter_map(|change| if let Change::Added(line) = change { Some(line) } else { None });
    for line in added.take(MAX_CANDIDATES) {
        let mut line_bindings = Bindings::default();
        if line_bindings.matches(text.trim(), line.trim()) {
            let differs =
                |(name, value): &(&str, &str)| bindings.get(name).is_some_and(|other| other != *value);
            return line_bindings
                .iter()
                .find(differs)
                .map(|(name, _)| FindingKind::NameDiffers(name.to_owned()));
        }
    }
    None
}
