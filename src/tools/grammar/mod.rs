//! The grammar of the commands of `cloudhsm_mgmt_util` and `key_mgmt_util`. Each command declares its syntax once, as a
//! list of [`Argument`]s.
//!
//! Syntax lines, help, hints, completion, redaction (the masking of passwords), history and usage errors are all
//! derived from that list. The two tools differ in how arguments are laid out ([`Layout`]) and how names are matched
//! ([`Names`]), which are both properties of their [`Table`].

mod argument;
mod attribute_name;
mod complete;
mod completion_data;
mod hint;
mod key_word;
mod lookup;
mod parsed_args;
mod redact;
mod redactor;
mod unknown;
mod usage_hint;
mod walk;

pub(crate) use crate::ui::PROMPTED;
pub use argument::{Argument, Kind};
pub(crate) use argument::{Need, PROMPT};
pub(crate) use attribute_name::attribute_number;
pub use completion_data::CompletionData;
pub(crate) use key_word::{KeyOfPair, handle_range, is_label, is_label_in_list};
pub(crate) use lookup::{LookupError, nearest};
pub(crate) use parsed_args::{HELP, ParsedArgs, UsageError};
pub(crate) use unknown::is_like_secret;

use super::passwords::PIN_AS_NAME;
use super::{Intent, Successor};
use crate::ui::hex::parse_number;
use argument::Influence;
use protocol::quorum::Service;
use protocol::user::name_in_pin;
use protocol::{Access, Operation};

/// The declaration of a command. `A` is the tool's action type, which holds the parsed arguments and can run the
/// command.
pub struct Command<A: ?Sized + 'static> {
    /// The command's name.
    pub name: &'static str,
    /// What the command does, which decides whether it may run below a failure, and what its own failure holds back.
    pub(crate) intent: Intent,
    /// The arguments, in the order of the syntax line.
    pub arguments: &'static [Argument],
    /// One line for the list of commands.
    pub summary: &'static str,
    /// The text of the command's help page. Blank lines separate paragraphs.
    pub description: &'static str,
    /// An example command line.
    pub example: &'static str,
    /// The command's equivalent in `cloudhsm-cli`.
    pub successor: Successor,
    /// The permission that the HSMs require, or `None` if the command needs none. Such a command may still contact the
    /// HSMs, as `info`, `server` and `enable_e2e` do.
    pub permission: Option<Permission>,
    /// Builds the action from the arguments. It must not prompt, print or send anything.
    pub build: fn(&ParsedArgs<'_>) -> Result<Box<A>, UsageError>,
}

/// Who may run a command, and where.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Permission {
    /// The users who may run the command.
    pub access: Access,
    /// The command's quorum service, that is, the class of operations that decides which approvals it needs.
    pub service: Option<Service>,
    /// Whether the command works only in the console's server mode.
    pub(crate) needs_server_mode: bool,
}

impl Permission {
    /// Returns the permission of the operation that a command performs.
    #[must_use]
    pub const fn of<O: Operation>() -> Self {
        Self { access: O::ACCESS, service: O::SERVICE, needs_server_mode: false }
    }

    /// Limits the permission to the console's server mode.
    #[must_use]
    pub const fn in_server_mode(self) -> Self {
        Self { needs_server_mode: true, ..self }
    }
}

/// The commands of a tool, and the rules for parsing its lines.
pub struct Table<A: ?Sized + 'static> {
    /// The commands, grouped as in the help.
    pub groups: &'static [Group<A>],
    /// The help command. Redaction treats it specially, because a whole command line may follow it.
    pub help: &'static Command<A>,
    /// The rule for matching a command's name.
    pub names: Names,
    /// The layout of the arguments.
    pub layout: Layout,
}

/// A section of the list of commands.
pub struct Group<A: ?Sized + 'static> {
    /// The section's heading.
    pub title: &'static str,
    /// The section's commands, in order.
    pub commands: &'static [&'static Command<A>],
}

/// The rule for matching a typed word to a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Names {
    /// The full name, or a unique prefix.
    Prefix,
    /// The full name, or one of these aliases, each paired with the name that it stands for.
    Exact(&'static [(&'static str, &'static str)]),
}

/// The layout of a command's arguments.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Layout {
    /// Positional arguments, in the order of their declarations.
    InOrder,
    /// Arguments that each follow a flag, in any order.
    ByFlag,
}

impl<A: ?Sized> Command<A> {
    /// Returns the command's syntax line.
    #[must_use]
    pub fn syntax(&self) -> String {
        let arguments =
            self.arguments.iter().filter(|argument| argument.need != Need::Override).map(Argument::syntax);
        [self.name.to_owned()].into_iter().chain(arguments).collect::<Vec<_>>().join(" ")
    }

    /// Returns the paragraphs of the description, each as one line.
    pub(crate) fn paragraphs(&self) -> Vec<String> {
        self.description.split("\n\n").map(|paragraph| paragraph.replace('\n', " ")).collect()
    }

    /// Returns what the command does with these arguments, which need not be valid.
    pub(crate) fn intent_with(&self, arguments: &str) -> Intent {
        for argument in self.arguments {
            let mut words = arguments.split_ascii_whitespace();
            let is_given = words.any(|word| argument.flag == Some(word));
            match argument.influence {
                Influence::Deletes if is_given => return Intent::Delete,
                Influence::ReadsAt(number) if words.next().and_then(parse_number) == Some(number) => {
                    return Intent::Read;
                }
                Influence::None | Influence::Deletes | Influence::ReadsAt(_) => {}
            }
        }
        self.intent
    }

    /// Returns whether the command works only in the console's server mode.
    pub(crate) fn needs_server_mode(&self) -> bool {
        self.intent == Intent::SelectAll || self.permission.is_some_and(|it| it.needs_server_mode)
    }

    /// Returns the command's password argument, if it has one.
    pub(crate) fn secret(&self) -> Option<&'static Argument> {
        self.arguments.iter().find(|argument| argument.kind.is_secret())
    }
}

impl<A: ?Sized> Table<A> {
    /// Iterates over all commands, in the order of the help.
    pub fn iter(&self) -> impl Iterator<Item = &'static Command<A>> + use<A> {
        self.groups.iter().flat_map(|group| group.commands.iter().copied())
    }

    /// Returns each command's syntax line and the first line of its summary, for manual pages.
    #[must_use]
    pub fn at_prompt(&self) -> Vec<(String, &'static str)> {
        self.iter()
            .map(|command| (command.syntax(), command.summary.lines().next().unwrap_or_default()))
            .collect()
    }

    /// Parses a command's arguments, and builds its action.
    ///
    /// # Errors
    ///
    /// Fails if the arguments are invalid.
    pub fn read(&self, command: &Command<A>, arguments: &str) -> Result<Box<A>, UsageError> {
        let args = ParsedArgs::read(self.layout, command.arguments, arguments)?;
        if args.values().any(|(argument, word)| argument.kind.names_user() && name_in_pin(word).is_some()) {
            return Err(UsageError::Wrong(PIN_AS_NAME));
        }
        let action = (command.build)(&args)?;
        // Check for surplus words last, because an invalid value is the more useful error.
        if args.surplus().is_some() { Err(UsageError::TooMany) } else { Ok(action) }
    }

    /// Returns whether the line is a command with valid arguments.
    pub(crate) fn accepts(&self, line: &str) -> bool {
        let (word, arguments) = split(line).unwrap_or_default();
        self.get(word).is_some_and(|command| self.read(command, arguments).is_ok())
    }

    /// Returns whether the line has a command's full name or an alias, followed by valid arguments or by [`HELP`].
    pub(crate) fn is_whole(&self, line: &str) -> bool {
        let (word, arguments) = split(line).unwrap_or_default();
        let Some(command) = self.get(word) else { return false };
        // A table with exact names finds a command only by its full name, by an alias, or by `?` for help.
        let is_unabbreviated = command.name == word || (self.names != Names::Prefix && word != "?");
        // Output such as `getKeyInfo failed` would pass for a command with a label.
        let has_label = ParsedArgs::read(self.layout, command.arguments, arguments).is_ok_and(|args| {
            args.values().any(|(argument, word)| argument.kind == Kind::Handle && argument.has_label(word))
        });
        let may_be_output =
            has_label && self.layout == Layout::InOrder && arguments.split_whitespace().count() == 1;
        is_unabbreviated && (arguments.trim_start() == HELP || (self.accepts(line) && !may_be_output))
    }

    /// Returns the user IDs in a command's arguments.
    pub(crate) fn user_ids(&self, command: &Command<A>, arguments: &str) -> Vec<protocol::user::UserId> {
        let Ok(args) = ParsedArgs::read(self.layout, command.arguments, arguments) else { return Vec::new() };
        let lists =
            args.values().filter(|(argument, _)| matches!(argument.kind, Kind::UserId | Kind::UserIds));
        lists
            .flat_map(|(_, list)| list.split(','))
            .filter_map(|id| id.parse().ok().map(protocol::user::UserId))
            .collect()
    }
}

/// Splits a line into its first word and the rest, or returns `None` if it is blank. Only whitespace separates words;
/// quotes and backslashes are ordinary characters.
#[must_use]
pub(crate) fn split(line: &str) -> Option<(&str, &str)> {
    let line = line.trim_ascii();
    let first = line.split_ascii_whitespace().next()?;
    Some((first, line.get(first.len()..).unwrap_or_default()))
}

#[cfg(test)]
mod tests {
    use super::{Argument, Layout, Need, Table, UsageError, split};
    use crate::tools::{cmu, kmu};

    fn usage_error<A: ?Sized>(table: &Table<A>, line: &str) -> Option<UsageError> {
        let (word, arguments) = split(line).unwrap();
        table.read(table.find(word).unwrap(), arguments).map(|_| ()).err()
    }

    fn check<A: ?Sized>(table: &Table<A>) {
        for command in table.iter() {
            let name = command.name;
            let example = command.example;
            assert_eq!(split(example).unwrap().0, name);
            assert_eq!(usage_error(table, example), None, "{example}");
            let flags = command.arguments.iter().filter(|argument| argument.flag.is_some()).count();
            let too_many = match table.layout {
                Layout::InOrder => format!("{example} x y z v w"),
                Layout::ByFlag => format!("{example} x"),
            };
            assert!(usage_error(table, &too_many).is_some(), "{too_many}");
            assert!(table.layout == Layout::InOrder || flags == command.arguments.len(), "{name}");
            let all: Vec<&Argument> = command.arguments.iter().flat_map(Argument::choices).collect();
            for argument in &all {
                assert_eq!(all.iter().filter(|other| other.is(argument)).count(), 1, "{name}: {argument:?}");
            }
            let required = command.arguments.iter().find(|argument| argument.need == Need::Required);
            let missed = required.map(|argument| match (table.layout, argument.flag) {
                (Layout::ByFlag, Some(flag)) => UsageError::MissingFlag { what: argument.what, flag },
                _ => UsageError::Missing(argument.what),
            });
            assert_eq!(usage_error(table, name), missed, "{name}");
        }
    }

    #[test]
    fn every_command_accepts_its_example_and_rejects_extra_or_missing_arguments() {
        check(cmu::COMMANDS);
        check(kmu::COMMANDS);
    }

    #[test]
    fn lines_are_split_at_whitespace_only() {
        assert_eq!(split("  a \t\"b c\\ "), Some(("a", " \t\"b c\\")));
        assert_eq!(split(" \t"), None);
    }

    #[test]
    fn unknown_and_repeated_flags_are_rejected() {
        for command in kmu::COMMANDS.iter() {
            let (_, arguments) = split(command.example).unwrap();
            for more in [" -nonsense", " x", if arguments.is_empty() { " y" } else { arguments }] {
                let line = format!("{} {more}", command.example);
                let error = usage_error(kmu::COMMANDS, &line).unwrap();
                let is_named = match &error {
                    UsageError::Unknown(word) | UsageError::Stray(word) | UsageError::Repeated(word) => {
                        line.contains(word)
                    }
                    UsageError::StrayAfter(flag) => command.secret().is_some() && flag.is_some(),
                    _ => false,
                };
                assert!(is_named, "{line}: {error}");
            }
            let help = format!("{} -x -h", command.name);
            assert_eq!(usage_error(kmu::COMMANDS, &help), Some(UsageError::Asked));
        }
    }
}
