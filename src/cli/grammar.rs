//! The grammar of a session's lines. It is built once, because that takes ten times as long as parsing a line.

use std::collections::HashSet;
use std::iter;
use std::sync::{LazyLock, Mutex, PoisonError};

use clap::{ArgMatches, Command, CommandFactory, FromArgMatches, Subcommand};

use super::{Line, LineCommand};

/// Parsing needs `&mut`: clap completes each subcommand when it is first used.
static GRAMMAR: LazyLock<Mutex<Command>> = LazyLock::new(|| Mutex::new(Line::command()));

/// Parses the words of a valid line.
pub(super) fn parse(words: &[String]) -> Option<Line> {
    Line::from_arg_matches_mut(&mut matches(words)?).ok()
}

/// Returns the [`command_name`] of a valid line.
pub(crate) fn command_name_in(line: &str) -> String {
    command_name(&shlex::split(line).and_then(|words| matches(&words)).unwrap_or_default())
}

/// Returns the declared name of a parsed command, such as `user list`. It has nothing else that was typed.
pub(crate) fn command_name(matches: &ArgMatches) -> String {
    let levels = iter::successors(matches.subcommand(), |(_, matches)| matches.subcommand());
    levels.map(|(name, _)| name).collect::<Vec<_>>().join(" ")
}

fn matches(words: &[String]) -> Option<ArgMatches> {
    GRAMMAR.lock().unwrap_or_else(PoisonError::into_inner).try_get_matches_from_mut(words).ok()
}

/// Returns whether the line is a command with valid arguments.
pub(crate) fn accepts(line: &str) -> bool {
    let first = line.split_ascii_whitespace().next().unwrap_or_default();
    // Lines of the other tools should not cost a grammar.
    let is_other = first.chars().all(|it| it.is_ascii_alphabetic()) && !is_command(first);
    !is_other && shlex::split(line).and_then(|words| parse(&words)).is_some()
}

/// Returns whether a command begins with this word. Unlike [`parse`], it takes no time.
pub(crate) fn is_command(word: &str) -> bool {
    <LineCommand as Subcommand>::has_subcommand(word) || word == "exit"
}

/// Returns whether a line begins with a command, or with an option that may stand before one. So may a blank line.
pub(crate) fn names_command(line: &str) -> bool {
    let first = line.split_ascii_whitespace().next().unwrap_or("help").trim_matches(['"', '\'']);
    is_command(first)
        || first.starts_with("--cluster-id")
        || ["help", "-h", "--help", "--allow-unreachable"].contains(&first)
}

/// Returns whether a word is the name of a command, that of an option without its dashes, or one of an option's choices.
pub(super) fn knows(word: &str) -> bool {
    static WORDS: LazyLock<HashSet<String>> = LazyLock::new(|| vocabulary(&Line::command()));
    word == "help" || word == "h" || WORDS.contains(word)
}

fn vocabulary(command: &Command) -> HashSet<String> {
    let mut words = HashSet::from([command.get_name().to_owned()]);
    for argument in command.get_arguments() {
        words.extend(argument.get_long().map(str::to_owned));
        words.extend(argument.get_possible_values().iter().map(|value| value.get_name().to_owned()));
    }
    words.extend(command.get_subcommands().flat_map(vocabulary));
    words
}
