//! Tells a command on the console's command line from the directories of clusters.
//!
//! The console takes several directories, as in `cloudhsm_mgmt_util prod dr`, and no command there. A page may still
//! append one, as in `cloudhsm_mgmt_util prod synckey 6 1`. If that line were taken for a mere start, its command would
//! be dropped, although later steps rely on it.

use super::shell_line::{may_be_bare_directory, words};
use crate::shell::Tool;
use crate::{cmu, kmu};

/// A shorter word, such as `q`, is more likely a directory than an abbreviated command.
const MIN_ABBREVIATION: usize = 3;

const USER_TYPES: [&str; 3] = ["CO", "CU", "PRECO"];

/// Returns whether some of the console's arguments are meant as a command, which may be abbreviated or misspelt.
pub(super) fn has_appended_command(arguments: &str) -> bool {
    let words = words(arguments);
    let is_name =
        |word: &&str| may_be_bare_directory(word) && (is_abbreviation(word) || resembles_name(word));
    // Any other word is given away by its argument. But the first word is presumably a directory, even in `prod 2024`.
    let has_argument = |[word, next]: &[&str; 2]| may_be_bare_directory(word) && is_typical_argument(next);
    words.iter().any(is_name) || words.array_windows().skip(1).any(has_argument)
}

/// Accepts `logout`, which is a valid command as it stands, and `syncK`. Rejects `share`, an everyday word that would
/// need arguments.
fn is_abbreviation(word: &str) -> bool {
    word.len() >= MIN_ABBREVIATION
        && Tool::Console.command(word).is_some()
        && (Tool::Console.accepts(word) || word.contains(char::is_uppercase))
}

/// Returns whether a word is a number, such as a key handle, or a user's type.
fn is_typical_argument(word: &str) -> bool {
    word.parse::<u64>().is_ok() || USER_TYPES.contains(&word)
}

/// Returns whether a word is the name of a command in any letter case. A name of several words, such as `syncKey`, may
/// also have one typo, or be a command of `key_mgmt_util`. That does not hold for other names, because `server1` and
/// `verify` are likely names of directories.
fn resembles_name(word: &str) -> bool {
    let console_names = || cmu::COMMANDS.iter().map(|command| command.name);
    let all_names = console_names().chain(kmu::COMMANDS.iter().map(|command| command.name));
    let mut compound_names = all_names.filter(|name| name.contains(char::is_uppercase));
    let is_near = |name: &str| {
        word.len().abs_diff(name.len()) <= 1
            && strsim::damerau_levenshtein(&word.to_lowercase(), &name.to_lowercase()) <= 1
    };
    console_names().any(|name| name.eq_ignore_ascii_case(word)) || compound_names.any(is_near)
}
