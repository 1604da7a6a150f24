//! Parses and classifies the lines of a session by the grammar, which is clap's definition of the commands.
//!
//! One grammar is shared by all lines, because building it takes ten times as long as parsing a line.

use std::any::TypeId;
use std::collections::HashSet;
use std::iter;
use std::sync::{LazyLock, Mutex, PoisonError};

use clap::{ArgMatches, Command, CommandFactory, FromArgMatches, Subcommand};
use protocol::Secret;

use super::{Line, LineCommand};
use crate::tools::Intent;

/// The grammar is in a mutex because parsing changes it: clap finishes building each subcommand on its first use.
static GRAMMAR: LazyLock<Mutex<Command>> = LazyLock::new(|| Mutex::new(Line::command()));

/// Parses the words of a line, or returns `None` if the line is invalid.
pub(super) fn parse(words: &[String]) -> Option<Line> {
    Line::from_arg_matches_mut(&mut matches(words)?).ok()
}

/// Returns the [`command_name`] of a line, which is empty if the line is invalid.
pub(crate) fn command_name_in(line: &str) -> String {
    command_name(&shlex::split(line).and_then(|words| matches(&words)).unwrap_or_default())
}

/// Returns the declared name of a parsed command, such as `user list`. The name has none of the arguments, so it
/// is safe to log.
pub(crate) fn command_name(matches: &ArgMatches) -> String {
    let levels = iter::successors(matches.subcommand(), |(_, matches)| matches.subcommand());
    levels.map(|(name, _)| name).collect::<Vec<_>>().join(" ")
}

/// Returns whether an invalid line was meant to change the user, to quit, or to do anything else, for which
/// [`Intent::Read`] stands. The parser builds no command from such a line, so only its first word can tell. Returns `None`
/// if the line begins with no command, or cannot be divided into words.
pub(super) fn intent_of_invalid(line: &str) -> Option<Intent> {
    let matches = Line::command().ignore_errors(true).try_get_matches_from(line.split_whitespace()).ok()?;
    match matches.subcommand_name()? {
        "login" | "logout" => Some(Intent::LogIn),
        "quit" => Some(Intent::Quit),
        _ => shlex::split(line).map(|_| Intent::Read),
    }
}

/// Returns the words that name a command with a password, such as `login` and the `create` of `user create`.
pub(crate) fn words_with_password() -> Vec<String> {
    let grammar = Line::command();
    let names = |command: &Command| {
        let named: Vec<&Command> =
            if takes_password(command) { vec![command] } else { command.get_subcommands().collect() };
        // The password of `user change-mfa token-sign` is one level further down.
        let has_password = |it: &&Command| takes_password(it) || it.get_subcommands().any(takes_password);
        Vec::from_iter(named.into_iter().filter(has_password).map(|it| it.get_name().to_owned()))
    };
    grammar.get_subcommands().flat_map(names).collect()
}

fn takes_password(command: &Command) -> bool {
    command.get_arguments().any(|argument| argument.get_value_parser().type_id() == TypeId::of::<Secret>())
}

/// Returns whether the line is a valid command that has a password among its parsed arguments.
pub(super) fn has_password(line: &str) -> bool {
    let parsed = shlex::split(line).and_then(|words| matches(&words));
    let mut levels = iter::successors(parsed.as_ref(), |level| level.subcommand().map(|(_, inner)| inner));
    levels.any(|level| level.ids().any(|id| matches!(level.try_get_one::<Secret>(id.as_str()), Ok(Some(_)))))
}

fn matches(words: &[String]) -> Option<ArgMatches> {
    GRAMMAR.lock().unwrap_or_else(PoisonError::into_inner).try_get_matches_from_mut(words).ok()
}

/// Returns whether the line is a command with valid arguments.
pub(crate) fn accepts(line: &str) -> bool {
    let first = line.split_ascii_whitespace().next().unwrap_or_default();
    // This is also called for lines of the older tools. If the first word is only letters and no command, the answer is
    // known without building the grammar.
    let is_unknown_command = first.chars().all(|it| it.is_ascii_alphabetic()) && !is_command(first);
    !is_unknown_command && shlex::split(line).and_then(|words| parse(&words)).is_some()
}

/// Returns whether a command begins with this word. Unlike [`parse`], this does not build the grammar.
pub(crate) fn is_command(word: &str) -> bool {
    // `has_subcommand` ignores aliases, and `exit` is an alias of `quit`.
    <LineCommand as Subcommand>::has_subcommand(word) || word == "exit"
}

/// Returns the words with which the commands begin, such as `login` and `user`.
pub(crate) fn first_words() -> impl Iterator<Item = &'static str> {
    static COMMANDS: LazyLock<Command> = LazyLock::new(Line::command);
    COMMANDS.get_subcommands().map(Command::get_name)
}

/// Returns whether a line begins with a command, or with an option that may stand before a command. A blank
/// line also counts.
pub(crate) fn names_command(line: &str) -> bool {
    let first = line.split_ascii_whitespace().next().unwrap_or("help").trim_matches(['"', '\'']);
    is_command(first)
        || first.starts_with("--cluster-id")
        || ["help", "-h", "--help", "--allow-unreachable"].contains(&first)
}

/// Returns whether a word is part of the grammar: a command such as `login`, an option without its dashes such as
/// `role`, or a choice of an option such as `admin`.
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

#[cfg(test)]
mod tests {
    #[test]
    fn the_commands_with_a_password_follow_from_the_grammar() {
        let mut words = super::words_with_password();
        words.sort();
        assert_eq!(words, ["activate", "change-mfa", "change-password", "create", "login"]);
    }
}
