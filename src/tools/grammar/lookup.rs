//! Looks up a command by its typed name.

use super::{Command, HELP, Names, Table};

/// An error in looking up a command.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LookupError {
    /// The word is a prefix of several names.
    #[error("Ambiguous command {word}: {}", .names.join(", "))]
    Ambiguous {
        /// The typed word.
        word: String,
        /// The commands that it could mean.
        names: Vec<&'static str>,
    },
    /// No command matches the word.
    #[error("Unknown command {word}\n{}help lists all commands", suggestion(*.nearest))]
    Nothing {
        /// The typed word.
        word: String,
        /// A similar name, if there is one.
        nearest: Option<&'static str>,
    },
}

impl LookupError {
    /// Describes the error without the word, which may be a misplaced password. This is for standard error, which is
    /// often logged.
    #[must_use]
    pub fn without_word(&self) -> String {
        match self {
            Self::Ambiguous { names, .. } => format!("ambiguous command: {}", names.join(", ")),
            Self::Nothing { nearest: Some(nearest), .. } => {
                format!("unknown command; did you mean {nearest}?")
            }
            Self::Nothing { nearest: None, .. } => "unknown command".to_owned(),
        }
    }
}

/// The longest word, in bytes, that is checked for typos. Longer input, such as a pasted file, would make every
/// keystroke slow.
pub(super) const MAX_WORD_LENGTH: usize = 64;

impl<A: ?Sized> Table<A> {
    /// Finds the command that a word names.
    ///
    /// # Errors
    ///
    /// Fails if no command matches, or more than one does.
    pub fn find(&self, word: &str) -> Result<&'static Command<A>, LookupError> {
        match self.matching(word).as_slice() {
            [only] => Ok(only),
            [] => {
                let nearest = nearest(word, self.iter().map(|command| command.name));
                Err(LookupError::Nothing { word: word.to_owned(), nearest })
            }
            several => {
                let names = several.iter().map(|command| command.name).collect();
                Err(LookupError::Ambiguous { word: word.to_owned(), names })
            }
        }
    }

    /// Works like [`find`](Self::find), without the costly search for a similar name.
    pub(crate) fn get(&self, word: &str) -> Option<&'static Command<A>> {
        if let [only] = self.matching(word).as_slice() { Some(only) } else { None }
    }

    /// Returns all commands that the word may name. `?` names the help command.
    fn matching(&self, word: &str) -> Vec<&'static Command<A>> {
        // Try full names first, because scripts use them and each line is looked up several times.
        if let Some(command) = self.named(word).or((word == "?").then_some(self.help)) {
            return vec![command];
        }
        match self.names {
            Names::Exact(aliases) => {
                let matches = aliases.iter().filter(|(alias, _)| *alias == word);
                matches.filter_map(|(_, name)| self.named(name)).collect()
            }
            Names::Prefix => self.beginning_with(word),
        }
    }

    /// Turns `COMMAND -h` into `help COMMAND`, and likewise with `--help`. As the first argument, `-h` always asks for
    /// help. Later, it may be a value, such as a password or a label, so it asks for help only if the arguments are
    /// invalid. Any other command is returned as it is.
    pub(crate) fn or_help<'l>(
        &self,
        command: &'static Command<A>,
        arguments: &'l str,
    ) -> (&'static Command<A>, &'l str) {
        let position = arguments.split_ascii_whitespace().position(|word| word == HELP || word == "--help");
        match position {
            Some(position) if position == 0 || self.read(command, arguments).is_err() => {
                (self.help, command.name)
            }
            Some(_) | None => (command, arguments),
        }
    }

    fn named(&self, name: &str) -> Option<&'static Command<A>> {
        self.iter().find(|command| command.name == name)
    }

    /// Returns the commands that start with `prefix`, in alphabetical order.
    fn beginning_with(&self, prefix: &str) -> Vec<&'static Command<A>> {
        let mut matching: Vec<_> = self.iter().filter(|command| command.name.starts_with(prefix)).collect();
        matching.sort_by_key(|command| command.name.to_lowercase());
        matching
    }
}

/// Returns the name that is most similar to the word, ignoring case, if the word may be a typo of that name. A typo
/// has up to two edits, or one edit for every four characters of a longer name.
pub(crate) fn nearest(word: &str, names: impl Iterator<Item = &'static str>) -> Option<&'static str> {
    if word.len() > MAX_WORD_LENGTH {
        return None;
    }
    let word = word.to_lowercase();
    let names = names.map(|name| (name.to_lowercase(), name));
    let by_distance = names.map(|(lower, name)| (strsim::damerau_levenshtein(&word, &lower), lower, name));
    let (distance, _, name) = by_distance.min()?;
    (distance <= 2.max(name.len() / 4)).then_some(name)
}

fn suggestion(nearest: Option<&str>) -> String {
    nearest.map(|name| format!("Did you mean {name}? ")).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::{LookupError, MAX_WORD_LENGTH};
    use crate::tools::cmu::COMMANDS;
    use crate::tools::kmu;

    #[test]
    fn the_abbreviations_in_the_aws_guide_are_unique() {
        for (word, name) in [
            ("listU", "listUsers"),
            ("logout", "logoutHSM"),
            ("login", "loginHSM"),
            ("q", "quit"),
            ("findAllKey", "findAllKeys"),
        ] {
            assert_eq!(COMMANDS.find(word).map(|command| command.name), Ok(name), "{word}");
        }
    }

    #[test]
    fn no_name_is_a_prefix_of_another() {
        for command in COMMANDS.iter() {
            let begun = COMMANDS.iter().filter(|other| other.name.starts_with(command.name)).count();
            assert_eq!(begun, 1, "{}", command.name);
        }
    }

    #[test]
    fn an_ambiguous_prefix_lists_all_matches() {
        let Err(LookupError::Ambiguous { names, .. }) = COMMANDS.find("log") else {
            panic!("log is ambiguous")
        };
        assert_eq!(names, ["loginHSM", "logoutHSM"]);
    }

    #[test]
    fn a_misspelt_name_suggests_the_nearest() {
        for (word, name) in
            [("lisstUsers", "listUsers"), ("LISTUSERS", "listUsers"), ("creatUser", "createUser")]
        {
            let Err(LookupError::Nothing { nearest, .. }) = COMMANDS.find(word) else {
                panic!("{word} is unknown")
            };
            assert_eq!(nearest, Some(name));
        }
        assert!(matches!(COMMANDS.find("xyzzy"), Err(LookupError::Nothing { nearest: None, .. })));
        // This would take minutes if the word were checked for typos.
        assert!(COMMANDS.find(&"x".repeat(10_000_000)).is_err());
        let longest = COMMANDS.iter().map(|command| command.name.len()).max();
        assert!(longest.is_some_and(|longest| longest * 2 < MAX_WORD_LENGTH));
    }

    #[test]
    fn exact_names_are_typed_in_full_or_by_their_aliases() {
        let found = |word| kmu::COMMANDS.find(word).map(|command| command.name).ok();
        assert_eq!(found("genSymKey"), Some("genSymKey"));
        assert_eq!(found("rsaGenKeyPair"), Some("genRSAKeyPair"));
        for word in ["genSym", "gensymkey", ""] {
            assert_eq!(found(word), None, "{word}");
        }
    }
}
