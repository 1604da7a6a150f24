//! Finds the key handles that a file's own lines name by number, as `deleteKey -k 7` does.

use std::collections::HashMap;

use crate::runner::Action;
use crate::tools::Tool;
use crate::transcript::line::{LineKind, command, tool_of};
use crate::ui::hex::parse_number;
use protocol::key::KeyHandle;

/// Each handle that a line names, with the position of the last such line.
pub(super) struct NamedHandles(HashMap<u32, usize>);

impl NamedHandles {
    /// Reads the lines that are not output, in order. Each comes with its position.
    pub(super) fn of<'l>(lines: impl Iterator<Item = (usize, &'l str)>) -> Self {
        let mut named = HashMap::new();
        for (position, line) in lines {
            let numbers = key_words(line.trim_end()).into_iter().flat_map(|word| word.split([',', '-']));
            named.extend(numbers.filter_map(parse_number::<u32>).map(|handle| (handle, position)));
        }
        Self(named)
    }

    /// Returns whether a line below this position names the handle.
    pub(super) fn is_below(&self, position: usize, handle: KeyHandle) -> bool {
        self.0.get(&handle.0).is_some_and(|last| *last > position)
    }
}

/// Returns the words of a line that select keys.
fn key_words(line: &str) -> Vec<&str> {
    match (command(line), Action::in_line(line)) {
        (Some((prompt, typed)), _) => tool_of(prompt).key_words(typed),
        (_, Some(Action::Setup(typed))) => Tool::intended(typed).unwrap_or(Tool::Cmu).key_words(typed),
        // `#! server 0 lacks key 7` ends with its handle.
        (_, Some(Action::Fault(fault))) if fault.what.removes_data() => {
            Vec::from_iter(line.rsplit(' ').next())
        }
        _ if LineKind::of(line).is_comment_or_directive() => Vec::new(),
        // The line may continue a command of `cloudhsm-cli`.
        _ => Tool::Cli.key_words(line),
    }
}
