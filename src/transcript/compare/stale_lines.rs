//! Finds what else an expected line may mean if it was not printed. It may be a command without its prompt, which has
//! not run. It may show another handle than a new key has. Or two values that were equal in the file now differ.

use protocol::key::KeyHandle;

use super::pattern::{Bindings, names};
use super::repair_advice;
use super::whole::Change;
use crate::runner::is_encoded;
use crate::transcript::finding::FindingKind;
use crate::transcript::form::Guess;
use crate::transcript::journal::{Command, Output};
use crate::transcript::line::{LineKind, lacks_prompt};
use crate::transcript::markdown::begins_command;
use crate::ui::hex;

/// How many added lines [`changed_name`] searches for the new form of a removed line.
const MAX_CANDIDATES: usize = 50;

/// Returns whether an expected line that was not printed is a command. Accepts `deleteUser CU bob`; rejects
/// `deleteUser success on server 0`, and a command that a hint lists.
pub(crate) fn is_promptless(line: &str, output: &Output, guess: Guess) -> bool {
    LineKind::of(line) == LineKind::Output
        && (lacks_prompt(line) || (guess == Guess::Broad && begins_command(line)))
        && !repair_advice::lists(&output.expected, line)
}

/// Returns whether a command has created keys, and a line is about a handle, but has a number that is none of their
/// handles. `cloudhsm-cli` calls a handle a `key-reference`.
pub(super) fn shows_other_handle(line: &str, command: &Command) -> bool {
    let handles: Vec<KeyHandle> = command.result.new_keys().collect();
    if handles.is_empty() || !(line.to_lowercase().contains("handle") || line.contains("key-reference")) {
        return false;
    }
    let mut numbers = line.split(|it: char| !it.is_ascii_alphanumeric()).filter_map(hex::parse_number::<u64>);
    numbers.any(|number| handles.iter().all(|handle| u64::from(handle.0) != number))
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
