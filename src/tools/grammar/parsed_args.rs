//! Parses the arguments of a line against their declarations.

use std::str::FromStr;

use super::walk::{Walk, WordRole};
use super::{Argument, Layout, Need, is_label};
use protocol::key::KeyHandle;
use protocol::user::UserId;

/// The parsed arguments of one line.
pub struct ParsedArgs<'a> {
    layout: Layout,
    arguments: &'static [Argument],
    /// The arguments that were given, each with its value if it has one.
    words: Vec<(&'static Argument, Option<&'a str>)>,
    /// The first word that belongs to no argument. Only the positional layout keeps such a word.
    surplus: Option<&'a str>,
}

/// An error in a command's arguments, or a request for help.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum UsageError {
    /// A value is missing.
    #[error("{0} is missing")]
    Missing(&'static str),
    /// A required flag is missing, or a flag's value is missing or invalid.
    #[error("{what} ({flag}) is missing.")]
    MissingFlag {
        /// The argument's name.
        what: &'static str,
        /// The flag, including its dash.
        flag: &'static str,
    },
    /// There are too many arguments.
    #[error("too many arguments")]
    TooMany,
    /// A value is invalid.
    #[error("{word:?} is not {expected}")]
    Invalid {
        /// The typed word.
        word: String,
        /// A description of the valid values.
        expected: &'static str,
    },
    /// A word belongs to no flag.
    #[error("Unknown argument {0}")]
    Stray(String),
    /// A word belongs to no flag. The word may be a password, so the error names only the flag before it, if any.
    #[error("{}", stray_word_message(*.0))]
    StrayAfter(Option<&'static str>),
    /// The command has no such flag.
    #[error("Unknown option {0}")]
    Unknown(String),
    /// A flag is given twice.
    #[error("{0} is given twice")]
    Repeated(String),
    /// The arguments contradict each other, or a value is out of range.
    #[error("{0}")]
    Wrong(&'static str),
    /// The [`HELP`] flag was given.
    #[error("help was requested")]
    Asked,
}

fn stray_word_message(flag: Option<&str>) -> String {
    match flag {
        Some(flag) => format!("{flag} is followed by an extra word"),
        None => "The first word is not an option of this command".to_owned(),
    }
}

/// The flag that requests a command's help page, in either [`Layout`].
pub(crate) const HELP: &str = "-h";

impl<'a> ParsedArgs<'a> {
    /// Splits a line at whitespace, and assigns its words to the arguments.
    ///
    /// In the [`Layout::ByFlag`] layout, all words are checked here. In the positional layout, errors surface when a
    /// value is read, so that the first bad argument is reported whether it is missing or malformed.
    pub(crate) fn read(
        layout: Layout,
        arguments: &'static [Argument],
        line: &'a str,
    ) -> Result<Self, UsageError> {
        let mut args = Self { layout, arguments, words: Vec::new(), surplus: None };
        if layout == Layout::ByFlag && line.split_ascii_whitespace().any(|word| word == HELP) {
            return Err(UsageError::Asked);
        }
        let mut walk = Walk::new(layout, arguments);
        for word in line.split_ascii_whitespace() {
            args.add(walk.take(word), word)?;
        }
        match layout {
            Layout::InOrder => Ok(args),
            Layout::ByFlag => args.check_complete(walk.pending).map(|()| args),
        }
    }

    fn add(&mut self, role: WordRole, word: &'a str) -> Result<(), UsageError> {
        match (role, self.layout) {
            (WordRole::Stray, Layout::ByFlag) => return Err(self.unknown(word)),
            (WordRole::Stray, Layout::InOrder) => self.surplus = self.surplus.or(Some(word)),
            (WordRole::Flag(argument), _) if self.has(argument) => {
                return Err(UsageError::Repeated(word.to_owned()));
            }
            (WordRole::Flag(argument), _) => self.words.push((argument, None)),
            (WordRole::Value(argument), _) if argument.flag.is_none() => {
                self.words.push((argument, Some(word)));
            }
            // The value of a flag. The previous word was that flag, and has added the last entry.
            (WordRole::Value(_), _) => {
                if let Some((_, value)) = self.words.last_mut() {
                    *value = Some(word);
                }
            }
        }
        Ok(())
    }

    /// Returns the error for an unexpected word. If the command takes a password, the word may be that password, either
    /// misplaced or joined to its flag as in `-psecret`. The error then does not quote the word.
    fn unknown(&self, word: &str) -> UsageError {
        let has_secret =
            self.arguments.iter().flat_map(Argument::choices).any(|choice| choice.kind.is_secret());
        match (has_secret, word.starts_with('-')) {
            (true, _) => UsageError::StrayAfter(self.words.last().and_then(|(argument, _)| argument.flag)),
            (false, true) => UsageError::Unknown(word.to_owned()),
            (false, false) => UsageError::Stray(word.to_owned()),
        }
    }

    /// Fails if a required argument is missing, or if the line ends with the flag of `pending`, without its value.
    fn check_complete(&self, pending: Option<&Argument>) -> Result<(), UsageError> {
        let is_omitted = |argument: &&'static Argument| {
            argument.need == Need::Required && !argument.choices().any(|choice| self.has(choice))
        };
        let missing = pending.or_else(|| self.arguments.iter().find(is_omitted));
        match missing {
            Some(argument) => Err(self.missing(argument)),
            None => Ok(()),
        }
    }

    /// Returns whether an argument was given.
    pub(crate) fn has(&self, argument: &Argument) -> bool {
        self.find(argument).is_some()
    }

    /// Returns whether the command declares an argument.
    pub(crate) fn takes(&self, argument: &Argument) -> bool {
        self.arguments.iter().flat_map(Argument::choices).any(|declared| declared.is(argument))
    }

    /// Parses an optional argument with `read`.
    pub(crate) fn optional_value<T>(
        &self,
        argument: &Argument,
        read: fn(&Self, &Argument) -> Result<T, UsageError>,
    ) -> Result<Option<T>, UsageError> {
        if self.has(argument) { read(self, argument).map(Some) } else { Ok(None) }
    }

    /// Returns a value as it was typed.
    pub(crate) fn word(&self, argument: &Argument) -> Result<&'a str, UsageError> {
        self.find(argument).flatten().ok_or_else(|| self.missing(argument))
    }

    /// Returns an owned copy of a value.
    pub(crate) fn text(&self, argument: &Argument) -> Result<String, UsageError> {
        self.word(argument).map(str::to_owned)
    }

    /// Parses a value as a decimal number.
    pub(crate) fn number<N: FromStr>(&self, argument: &Argument) -> Result<N, UsageError> {
        self.number_in(argument, self.word(argument)?)
    }

    /// Parses a value as a key handle. A label gives the handle 0, which no key has; see `sdk3::names`.
    pub(crate) fn handle(&self, argument: &Argument) -> Result<KeyHandle, UsageError> {
        if is_label(self.word(argument)?) { Ok(KeyHandle(0)) } else { self.number(argument).map(KeyHandle) }
    }

    /// Parses a value as a comma-separated list of user IDs. A name gives the ID 0, which no user has.
    pub(crate) fn users(&self, argument: &Argument) -> Result<Vec<UserId>, UsageError> {
        let words = self.word(argument)?.split(',');
        words
            .map(
                |word| {
                    if is_label(word) { Ok(UserId(0)) } else { self.number_in(argument, word).map(UserId) }
                },
            )
            .collect()
    }

    /// Parses a value that must be 0 or 1.
    pub(crate) fn boolean(&self, argument: &Argument) -> Result<bool, UsageError> {
        match self.word(argument)? {
            "0" => Ok(false),
            "1" => Ok(true),
            word => Err(self.invalid(argument, word, "0 or 1")),
        }
    }

    /// Returns the first word that belongs to no argument.
    pub(crate) fn surplus(&self) -> Option<&'a str> {
        self.surplus
    }

    /// Returns the error for an invalid value of an argument. The [`Layout::ByFlag`] layout reports such a value as
    /// missing.
    pub(crate) fn invalid(&self, argument: &Argument, word: &str, expected: &'static str) -> UsageError {
        match self.layout {
            Layout::InOrder => UsageError::Invalid { word: word.to_owned(), expected },
            Layout::ByFlag => self.missing(argument),
        }
    }

    /// Iterates over the given arguments that have a value.
    pub(crate) fn values(&self) -> impl Iterator<Item = (&'static Argument, &'a str)> {
        self.words.iter().filter_map(|(argument, value)| Some((*argument, (*value)?)))
    }

    /// Returns all given arguments, including flags without a value.
    pub(crate) fn all(&self) -> &[(&'static Argument, Option<&'a str>)] {
        &self.words
    }

    /// Parses a part of a value as a decimal number.
    fn number_in<N: FromStr>(&self, argument: &Argument, word: &str) -> Result<N, UsageError> {
        // `parse` alone would also accept a leading `+`.
        let digits = Some(word).filter(|word| word.bytes().all(|byte| byte.is_ascii_digit()));
        let number = digits.and_then(|digits| digits.parse().ok());
        number.ok_or_else(|| self.invalid(argument, word, "a number"))
    }

    fn missing(&self, argument: &Argument) -> UsageError {
        match (self.layout, argument.flag) {
            (Layout::ByFlag, Some(flag)) => UsageError::MissingFlag { what: argument.what, flag },
            (Layout::InOrder, _) | (Layout::ByFlag, None) => UsageError::Missing(argument.what),
        }
    }

    /// Looks up an argument. The inner `None` means that it was given without a value.
    fn find(&self, argument: &Argument) -> Option<Option<&'a str>> {
        debug_assert!(self.takes(argument), "{argument:?} is not declared");
        self.words.iter().find(|(given, _)| given.is(argument)).map(|(_, value)| *value)
    }
}

#[cfg(test)]
mod tests {
    use super::{Argument, Layout, ParsedArgs, UsageError};
    use crate::tools::grammar::Kind;
    use protocol::user::UserId;

    const KEY: Argument = Argument::word("key", Kind::Handle);
    const USERS: Argument = Argument::option("-u", "ids", Kind::UserIds, "User ids");
    const OTHER: Argument = Argument::flag("-o", "", Kind::Text, "");

    fn in_order(line: &str) -> ParsedArgs<'_> {
        ParsedArgs::read(Layout::InOrder, &[KEY, USERS], line).unwrap()
    }

    fn by_flag(line: &str) -> Result<ParsedArgs<'_>, UsageError> {
        ParsedArgs::read(Layout::ByFlag, &[USERS, OTHER], line)
    }

    #[test]
    fn values_are_read_by_their_declarations() {
        let args = in_order("7 -u 3,4 more");
        assert_eq!(args.number(&KEY), Ok(7));
        assert_eq!(args.users(&USERS), Ok(vec![UserId(3), UserId(4)]));
        assert_eq!(args.surplus(), Some("more"));
        assert_eq!(by_flag("-o x").unwrap().optional_value(&USERS, ParsedArgs::users), Ok(None));
    }

    #[test]
    fn missing_and_malformed_values_are_reported_in_the_style_of_the_layout() {
        let invalid = |word: &str, expected| Some(UsageError::Invalid { word: word.to_owned(), expected });
        assert_eq!(in_order("").number::<u32>(&KEY), Err(UsageError::Missing("key")));
        assert_eq!(in_order("7 -u").users(&USERS), Err(UsageError::Missing("User ids")));
        for word in ["x", "-1", "+1", "4294967296"] {
            assert_eq!(in_order(word).number::<u32>(&KEY).err(), invalid(word, "a number"), "{word}");
        }
        assert_eq!(in_order("7 -u 3,-4").users(&USERS).err(), invalid("-4", "a number"));
        assert_eq!(in_order("2").boolean(&KEY).err(), invalid("2", "0 or 1"));
        let missing = Err(UsageError::MissingFlag { what: "User ids", flag: "-u" });
        assert_eq!(by_flag("-o x -u 3,-4").unwrap().users(&USERS), missing);
        assert_eq!(by_flag("-o x -u").map(|_| ()).err(), missing.err());
    }

    #[test]
    fn unknown_repeated_and_missing_flags_are_rejected() {
        let error = |line| by_flag(line).map(|_| ()).err();
        assert_eq!(error("-o x y"), Some(UsageError::Stray("y".to_owned())));
        assert_eq!(error("-o x -o y"), Some(UsageError::Repeated("-o".to_owned())));
        assert_eq!(error("-u 3"), Some(UsageError::MissingFlag { what: "", flag: "-o" }));
        assert_eq!(error("x -h"), Some(UsageError::Asked));
        assert_eq!(error("-u 3 -o x"), None);
    }

    #[test]
    #[should_panic(expected = "is not declared")]
    fn an_argument_that_is_not_declared_cannot_be_read() {
        drop(in_order("7").text(&OTHER));
    }
}
