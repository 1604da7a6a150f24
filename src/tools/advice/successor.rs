//! Looks up the equivalents between `cloudhsm-cli` and the commands of `cloudhsm_mgmt_util` and `key_mgmt_util`.

use crate::tools::{Successor, cmu, kmu};

/// Looks up the successor of a command of either tool. `exit` is that of `key_mgmt_util`, which ends the program.
#[must_use]
pub(crate) fn successor(name: &str) -> Option<Successor> {
    all().find(|(old, _)| *old == name).map(|(_, successor)| successor)
}

/// Returns the old commands that a `cloudhsm-cli` line replaces, each with the name of the new command. For
/// `user create --username bob`, that is `createUser` with `user create`.
pub(crate) fn predecessors(line: &str) -> impl Iterator<Item = (&'static str, String)> {
    all().filter_map(move |(old, successor)| {
        let Successor::Is(new) = successor else { return None };
        // The command's name is the words before its first option or placeholder.
        let name: Vec<_> = new.split(' ').take_while(|word| !word.starts_with(['-', '<'])).collect();
        line.split_whitespace().take(name.len()).eq(name.iter().copied()).then(|| (old, name.join(" ")))
    })
}

fn all() -> impl Iterator<Item = (&'static str, Successor)> {
    let of_console = cmu::COMMANDS.iter().map(|command| (command.name, command.successor));
    kmu::COMMANDS.iter().map(|command| (command.name, command.successor)).chain(of_console)
}
