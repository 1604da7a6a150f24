//! The differences after which a deletion could hit the wrong key, or one that was never exported.

use protocol::key::KeyHandle;

use super::tolerance::advice;
use super::whole::{Change, removed_lines};
use crate::transcript::form::Guess;
use crate::transcript::journal::{Command, Output};
use crate::transcript::line::{LineKind, lacks_prompt};
use crate::transcript::markdown::begins_command;

/// Returns the number of the first line that lacks its prompt, or shows another handle than a new key has.
pub(super) fn first_doubt(command: Option<&Command>, output: &Output, changes: &[Change]) -> Option<usize> {
    let handles: Vec<KeyHandle> = command.iter().flat_map(|it| it.result.new_keys()).collect();
    // In doubt, even a transcript may have a command that was added by hand.
    let is_doubtful = |line: &str| {
        is_promptless(line, output, Guess::Broad) || (!handles.is_empty() && has_other_handle(line, &handles))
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

fn has_other_handle(line: &str, handles: &[KeyHandle]) -> bool {
    let number = |word: &str| match word.strip_prefix("0x") {
        Some(digits) => u64::from_str_radix(digits, 16).ok(),
        None => word.parse().ok(),
    };
    let mut numbers = line.split(|it: char| !it.is_ascii_alphanumeric()).filter_map(number);
    (line.to_lowercase().contains("handle") || line.contains("key-reference"))
        && numbers.any(|number| handles.iter().all(|handle| u64::from(handle.0) != number))
}
