//! Tells a command on the console's command line from the directories of clusters.
//!
//! The console takes several directories, as in `cloudhsm_mgmt_util prod dr`, and no command there. A page may still
//! append one, as in `cloudhsm_mgmt_util prod synckey 6 1`. If that line were taken for a mere start, its command would
//! be dropped, although later steps rely on it.

use super::shell_line::{self, first_word, may_be_path};
use crate::tools::{Tool, cmu, kmu};

/// A shorter word, such as `q`, is more likely a directory than an abbreviated command.
const MIN_ABBREVIATION: usize = 3;

const USER_TYPES: [&str; 3] = ["CO", "CU", "PRECO"];

/// Returns whether some of the console's arguments are meant as a command, which may be abbreviated or misspelt.
pub(super) fn has_appended_command(arguments: &str) -> bool {
    // The command may be quoted as a whole, as in `"syncKey 6 1"`. A quoted path stays one word.
    let mut words = Vec::new();
    for argument in shell_line::words(arguments) {
        let unquoted = argument.trim_matches(['"', '\'']);
        let (first, _) = first_word(unquoted);
        if may_be_path(first) {
            words.push(unquoted);
        } else {
            words.extend(shell_line::words(unquoted));
        }
    }

    let names_command = |word: &&str| !may_be_path(word) && (is_abbreviation(word) || resembles_name(word));
    // The first word is presumably a directory, even in `prod 2024`.
    let mut later_pairs = words.array_windows().skip(1);
    words.iter().any(names_command) || later_pairs.any(|[word, next]| begins_command(word, next))
}

/// Returns whether two words are more likely the beginning of a command than two directories. Accepts `copy 6`,
/// `remove CU`, `sync $KEY`, `list users`, and `user list` of `cloudhsm-cli`.
fn begins_command(word: &str, next: &str) -> bool {
    let begins_name =
        word.len() >= MIN_ABBREVIATION && cmu::COMMANDS.iter().any(|it| it.name.starts_with(word));
    let is_plain_word = word.chars().all(|letter| letter.is_ascii_alphabetic());
    is_plain_word
        && (begins_name || is_typical_argument(next) || Tool::Cli.accepts(&format!("{word} {next}")))
}

/// Returns whether a word is a shortened command that has a capital or needs no arguments, such as `syncK` or `logout`.
/// An everyday word such as `share` has to be followed by an argument.
fn is_abbreviation(word: &str) -> bool {
    word.len() >= MIN_ABBREVIATION
        && Tool::Cmu.command(word).is_some()
        && (Tool::Cmu.accepts(word) || word.contains(char::is_uppercase))
}

/// Returns whether a word is a number, such as a key handle, a placeholder, or a user's type.
fn is_typical_argument(word: &str) -> bool {
    word.parse::<u64>().is_ok()
        || word.starts_with('<')
        || USER_TYPES.iter().any(|name| name.eq_ignore_ascii_case(word))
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
