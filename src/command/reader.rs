//! How much of each word of a line anybody may see, as it is read.

use super::unknown::{is_like_secret, unknown};
use super::walk::{Role, Walk};
use super::{Argument, Command, Kind, Layout, Table};

/// The words of a line that have been seen.
pub(super) struct Reader<'t, A: ?Sized + 'static> {
    table: &'t Table<A>,
    stage: Stage,
}

enum Stage {
    /// The next word should name a command.
    Name,
    /// A command without a secret.
    Public,
    /// A comment, with the arguments of the command with a secret that its last word may abbreviate.
    Comment(Option<&'static [Argument]>),
    /// A command with a secret, or a misspelt one.
    Secret(Walk),
    /// No command, and not like one with a secret: its words are shown up to a flag for a password.
    Unknown {
        /// Whether that flag was among the words.
        is_secret: bool,
    },
}

impl<'t, A: ?Sized> Reader<'t, A> {
    pub(super) fn new(table: &'t Table<A>) -> Self {
        Self { table, stage: Stage::Name }
    }

    /// Takes the next word, and returns how many of its characters may be shown.
    pub(super) fn shown(&mut self, word: &str) -> usize {
        let all = word.chars().count();
        match &mut self.stage {
            _ if word.is_empty() => 0,
            Stage::Name if word.starts_with('#') => {
                self.stage = self.in_comment(word);
                all
            }
            Stage::Comment(Some(arguments)) if is_first_argument(self.table.layout, word) => {
                self.stage = Stage::Secret(Walk::new(self.table.layout, arguments));
                self.shown(word)
            }
            Stage::Comment(_) => {
                self.stage = self.in_comment(word);
                all
            }
            Stage::Name => {
                self.stage = self.named(word);
                all
            }
            Stage::Public => {
                if let Some(command) = self.secret_within(word) {
                    self.stage = Stage::Secret(Walk::new(self.table.layout, command.arguments));
                }
                all
            }
            Stage::Unknown { is_secret } => unknown(is_secret, word).unwrap_or(all),
            Stage::Secret(walk) => match self.table.layout {
                Layout::InOrder => in_order(walk, word).unwrap_or(all),
                Layout::ByFlag => by_flag(walk, word).unwrap_or(all),
            },
        }
    }

    /// A misspelt command is treated as one that takes a password. Where passwords have a flag, that is only necessary
    /// if it looks like one: its password may stand anywhere.
    fn named(&self, word: &str) -> Stage {
        // It may end another command than the last one of the line.
        let name = word.trim_end_matches(ends_name);
        let command = match self.table.find(word).or_else(|_| self.table.find(name)) {
            Ok(command) if std::ptr::eq(command, self.table.help) => return Stage::Name,
            Ok(command) => Some(command),
            Err(_) if self.table.layout == Layout::ByFlag && !is_like_secret(word) => {
                return Stage::Unknown { is_secret: false };
            }
            Err(_) => self.table.iter().find(|command| command.secret().is_some()),
        };
        match command.filter(|command| command.secret().is_some()) {
            Some(command) => Stage::Secret(Walk::new(self.table.layout, command.arguments)),
            None => Stage::Public,
        }
    }

    /// A comment is shown, but it may be a command that was commented out. An abbreviation such as `login` is also an
    /// ordinary word, so the next word decides.
    fn in_comment(&self, word: &str) -> Stage {
        match self.secret_within(word) {
            Some(command) if word.to_lowercase().ends_with(&command.name.to_lowercase()) => {
                Stage::Secret(Walk::new(self.table.layout, command.arguments))
            }
            command => Stage::Comment(command.map(|command| command.arguments)),
        }
    }

    /// The command with a secret that a word behind another command names. Somebody may have joined lines with `;` or `&&`.
    fn secret_within(&self, word: &str) -> Option<&'static Command<A>> {
        let name = word.trim_end_matches(ends_name).rsplit(ends_name).next()?;
        // Shorter words are values: no abbreviation that is in use is shorter than `login`.
        let begins = |command: &&Command<A>| {
            name.len() >= 5
                && command.name.get(..name.len()).is_some_and(|start| start.eq_ignore_ascii_case(name))
        };
        self.table.iter().filter(|command| command.secret().is_some()).find(begins)
    }

    /// Whether the next word is a password.
    pub(super) fn awaits_secret(&self) -> bool {
        match &self.stage {
            Stage::Name | Stage::Public | Stage::Comment(_) | Stage::Unknown { .. } => false,
            Stage::Secret(walk) => walk.open.is_some_and(|argument| argument.kind.is_secret()),
        }
    }
}

/// Whether the word looks like the first argument of a command with a secret.
fn is_first_argument(layout: Layout, word: &str) -> bool {
    match layout {
        Layout::InOrder => Kind::UserType.fits(word),
        Layout::ByFlag => word.starts_with('-'),
    }
}

/// Whether this letter is in no command's name, so that a name ends before it.
fn ends_name(letter: char) -> bool {
    !letter.is_ascii_alphanumeric() && letter != '_'
}

/// How much of a word to show; `None` is all. From the password on, everything is hidden that could be part of it. A
/// user type that is missing moves it one word forward.
fn in_order(walk: &mut Walk, word: &str) -> Option<usize> {
    walk.pass_over_unless_fits(word);
    let role = walk.take(word);
    match role {
        _ if walk.has_secret_ahead() => None,
        Role::Flag(_) => None,
        Role::Value(argument) if argument.flag.is_some() => None,
        Role::Value(argument) if argument.kind.is_secret() => Some(alike(argument.instead, word)),
        Role::Value(_) | Role::Stray => Some(alike(walk.arguments, word)),
    }
}

/// How much of a word to show; `None` is all. Only flags, and values of flags that take no secret, are shown.
fn by_flag(walk: &mut Walk, word: &str) -> Option<usize> {
    let is_flag = word.starts_with('-');
    // The value is missing, and the word after this flag may be the password.
    if is_flag && walk.open.is_some_and(|argument| !argument.kind.is_secret()) {
        walk.open = None;
    }
    match walk.take(word) {
        Role::Value(argument) => argument.kind.is_secret().then_some(0),
        Role::Flag(_) => None,
        Role::Stray if is_flag => {
            let mut secrets = walk.arguments.iter().filter(|argument| argument.kind.is_secret());
            secrets.find_map(|secret| secret.flag.filter(|flag| word.starts_with(flag))).map(str::len)
        }
        Role::Stray => Some(0),
    }
}

/// How many characters the word shares with the beginning of a flag.
fn alike(arguments: &[Argument], word: &str) -> usize {
    let common =
        |flag: &str| word.chars().zip(flag.chars()).take_while(|(left, right)| left == right).count();
    arguments.iter().filter_map(|argument| argument.flag).map(common).max().unwrap_or_default()
}
