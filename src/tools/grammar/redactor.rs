//! Decides, word by word, how much of a line may be shown without revealing a secret, that is, a password.
//!
//! A terminal echoes the line while it is typed, so the decision about a word never depends on later words.

use super::unknown::{is_like_secret, shown_after_unknown_name};
use super::walk::{Walk, WordRole};
use super::{Argument, Command, Kind, Layout, Table};
use crate::tools::passwords::shown_of_name;

/// The length of `login`, the shortest abbreviation in use of a command with a password.
const SHORTEST_ABBREVIATION: usize = 5;

/// A state machine that consumes the words of one line.
pub(super) struct Redactor<'t, A: ?Sized + 'static> {
    table: &'t Table<A>,
    state: RedactorState,
}

enum RedactorState {
    /// The next word should name a command.
    Name,
    /// The line is a command without a secret. Its words are shown, until a word names a command with a secret. The
    /// walk finds the names of users, in whose place there may be a PIN.
    Public(Walk),
    /// A comment. If its last word may abbreviate a command with a secret, these are that command's arguments.
    Comment(Option<&'static [Argument]>),
    /// The line is a command with a secret, or a misspelled command. The walk assigns its words to their arguments.
    Secret(Walk),
    /// The command is unknown, and resembles no command with a secret. Its words are shown up to a password flag.
    Unknown { has_seen_password_flag: bool },
}

impl<'t, A: ?Sized> Redactor<'t, A> {
    pub(super) fn new(table: &'t Table<A>) -> Self {
        Self { table, state: RedactorState::Name }
    }

    /// Consumes the next word, and returns how many of its characters may be shown.
    ///
    /// A word may contain a non-breaking space. The parser does not split there, but whoever wrote the line meant
    /// separate words, so each part is judged as a word. Once a character is hidden, so is the rest of the whole word.
    pub(super) fn shown(&mut self, word: &str) -> usize {
        let mut shown = 0;
        let mut is_hidden = false;
        for piece in word.split_inclusive(char::is_whitespace) {
            let part = piece.trim_end();
            let count = self.shown_part(part);
            if !is_hidden {
                is_hidden = count < part.chars().count();
                shown += if is_hidden { count } else { piece.chars().count() };
            }
        }
        shown
    }

    /// Consumes a word that contains no whitespace of any kind, and returns how many of its characters may be shown.
    fn shown_part(&mut self, word: &str) -> usize {
        let all = word.chars().count();
        match &mut self.state {
            _ if word.is_empty() => 0,
            RedactorState::Name if word.starts_with('#') => {
                self.state = self.in_comment(word);
                all
            }
            RedactorState::Comment(Some(arguments)) if is_first_argument(self.table.layout, word) => {
                self.state = RedactorState::Secret(Walk::new(self.table.layout, arguments));
                self.shown_part(word)
            }
            RedactorState::Comment(_) => {
                self.state = self.in_comment(word);
                all
            }
            RedactorState::Name => {
                self.state = self.after_name(word);
                all
            }
            RedactorState::Public(walk) => {
                walk.skip_unless_fits(word);
                let shown = shown_of_pin(walk.take(word), word).unwrap_or(all);
                if let Some(command) = self.secret_within(word) {
                    self.state = RedactorState::Secret(Walk::new(self.table.layout, command.arguments));
                }
                shown
            }
            RedactorState::Unknown { has_seen_password_flag } => {
                shown_after_unknown_name(has_seen_password_flag, word).unwrap_or(all)
            }
            RedactorState::Secret(walk) => match self.table.layout {
                Layout::InOrder => shown_in_order(walk, word).unwrap_or(all),
                Layout::ByFlag => shown_by_flag(walk, word).unwrap_or(all),
            },
        }
    }

    /// Returns the state after a command's name.
    ///
    /// To be safe, a misspelled command is assumed to take a password. If passwords have a flag, that is only necessary
    /// when the name resembles a command with a password.
    fn after_name(&self, word: &str) -> RedactorState {
        // The name may be followed by a separator such as `;`.
        let name = word.trim_end_matches(ends_name);
        let command = match self.table.find(word).or_else(|_| self.table.find(name)) {
            // Someone may type a whole command after `help`, including its password.
            Ok(command) if std::ptr::eq(command, self.table.help) => return RedactorState::Name,
            Ok(command) => Some(command),
            Err(_) if self.table.layout == Layout::ByFlag && !is_like_secret(word) => {
                return RedactorState::Unknown { has_seen_password_flag: false };
            }
            // Treat the unknown name as the table's first command with a password.
            Err(_) => self.table.iter().find(|command| command.secret().is_some()),
        };
        let walk = Walk::new(self.table.layout, command.map_or(&[], |command| command.arguments));
        let has_secret = command.is_some_and(|command| command.secret().is_some());
        if has_secret { RedactorState::Secret(walk) } else { RedactorState::Public(walk) }
    }

    /// Returns the state after a word in a comment, which may be a commented-out command. The full name of a command
    /// with a secret starts the masking at once. An abbreviation such as `login` is also an ordinary word, so the
    /// masking starts only if the next word looks like the command's first argument.
    fn in_comment(&self, word: &str) -> RedactorState {
        match self.secret_within(word) {
            Some(command) if word.to_lowercase().ends_with(&command.name.to_lowercase()) => {
                RedactorState::Secret(Walk::new(self.table.layout, command.arguments))
            }
            command => RedactorState::Comment(command.map(|command| command.arguments)),
        }
    }

    /// Returns the command with a secret that a word names in the middle of a line, as when commands are joined by `;`
    /// or `&&`.
    fn secret_within(&self, word: &str) -> Option<&'static Command<A>> {
        // Take the last name in the word, such as `login` in `1;login`.
        let name = word.trim_end_matches(ends_name).rsplit(ends_name).next()?;
        // A short word is more likely a value than an abbreviation.
        let begins_with_name = |command: &&Command<A>| {
            name.len() >= SHORTEST_ABBREVIATION
                && command.name.get(..name.len()).is_some_and(|start| start.eq_ignore_ascii_case(name))
        };
        self.table.iter().filter(|command| command.secret().is_some()).find(begins_with_name)
    }

    /// Returns whether the next word is a password.
    pub(super) fn expects_secret(&self) -> bool {
        let RedactorState::Secret(walk) = &self.state else { return false };
        walk.pending.is_some_and(|argument| argument.kind.is_secret())
    }
}

/// Returns whether the word looks like the first argument of a command with a secret.
fn is_first_argument(layout: Layout, word: &str) -> bool {
    match layout {
        Layout::InOrder => Kind::UserType.fits(word),
        Layout::ByFlag => word.starts_with('-'),
    }
}

/// Returns whether this character cannot be part of a command's name.
fn ends_name(character: char) -> bool {
    !character.is_ascii_alphanumeric() && character != '_'
}

/// Returns how many characters of a positional argument to show, or `None` for all.
///
/// From the password on, everything that could be part of it is hidden. Only the beginning of a word that could still
/// become a flag is shown. If the user type is missing, as in `loginHSM admin secret`, the password comes one word
/// earlier.
fn shown_in_order(walk: &mut Walk, word: &str) -> Option<usize> {
    walk.skip_unless_fits(word);
    let role = walk.take(word);
    match role {
        _ if walk.has_secret_ahead() => shown_of_pin(role, word),
        WordRole::Flag(_) => None,
        WordRole::Value(argument) if argument.flag.is_some() => None,
        WordRole::Value(argument) if argument.kind.is_secret() => {
            Some(flag_prefix_len(argument.instead, word))
        }
        WordRole::Value(_) | WordRole::Stray => Some(flag_prefix_len(walk.arguments, word)),
    }
}

/// Returns how many characters of a word to show, or `None` for all. Only flags and non-secret values are shown.
fn shown_by_flag(walk: &mut Walk, word: &str) -> Option<usize> {
    let is_flag = word.starts_with('-');
    // If a flag stands where another flag's value is due, as in `-s -p secret`, that value is missing. The word must
    // not be taken for the value, because it may be the flag of the password.
    if is_flag && walk.pending.is_some_and(|argument| !argument.kind.is_secret()) {
        walk.pending = None;
    }
    match walk.take(word) {
        WordRole::Value(argument) if argument.kind.is_secret() => Some(0),
        role @ WordRole::Value(_) => shown_of_pin(role, word),
        WordRole::Flag(_) => None,
        // An unknown flag is shown in full, unless it is the password's flag with text attached, as in `-psecret`.
        WordRole::Stray if is_flag => {
            let mut secrets = walk.arguments.iter().filter(|argument| argument.kind.is_secret());
            secrets.find_map(|secret| secret.flag.filter(|flag| word.starts_with(flag))).map(str::len)
        }
        WordRole::Stray => Some(0),
    }
}

/// If a word is a PIN in the place of a user's name, returns how many of its characters to show.
fn shown_of_pin(role: WordRole, word: &str) -> Option<usize> {
    shown_of_name(word).filter(|_| matches!(role, WordRole::Value(argument) if argument.kind.names_user()))
}

/// Returns the length of the longest prefix that the word shares with a flag.
fn flag_prefix_len(arguments: &[Argument], word: &str) -> usize {
    let common =
        |flag: &str| word.chars().zip(flag.chars()).take_while(|(left, right)| left == right).count();
    arguments.iter().filter_map(|argument| argument.flag).map(common).max().unwrap_or_default()
}
