//! A line for a session of `cloudhsm-cli`. It is quoted twice: for that program, and for the shell that hands it over.

use super::variable::{MARKS, Piece, pieces};

/// The shell function that quotes the value of a variable for `cloudhsm-cli`.
pub(super) const QUOTE: &str =
    r#"cli_quote() { printf "'%s'" "$(printf '%s\n' "$1" | sed "s/'/'\\\\''/g")"; }"#;

/// The shell function that makes a line invalid unless each argument is one word. The old tools refuse such a line, whereas
/// an empty password in quotes would reach the HSMs, and count as a failed login.
pub(super) const GUARD: &str = concat!(
    "cli_guard() { for word; do case $word in '' | *[[:space:]]*) ",
    "echo --a-variable-is-empty-or-has-a-space; break;; esac; done; }"
);

/// The characters that the shell interprets in a here-document.
pub(super) const IN_HERE_DOCUMENT: &str = "\\$`";

/// The same between double quotes.
pub(super) const IN_DOUBLE_QUOTES: &str = "\\$`\"";

/// A command, whose words may have variables.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Line {
    words: Vec<String>,
    /// The arguments of [`GUARD`], as shell words.
    guards: Vec<String>,
}

impl Line {
    /// A line that begins with these words.
    pub(super) fn new(words: &str) -> Self {
        Self { words: words.split(' ').map(str::to_owned).collect(), guards: Vec::new() }
    }

    /// The same with an option. A value that could begin with `-` is joined to it.
    #[must_use]
    pub(super) fn with(self, option: &str, value: &str) -> Self {
        if value.starts_with(['-', MARKS[0]]) {
            self.and([format!("{option}={value}")])
        } else {
            self.and([option, value])
        }
    }

    /// The same with more words.
    #[must_use]
    pub(super) fn and(mut self, words: impl IntoIterator<Item = impl Into<String>>) -> Self {
        self.words.extend(words.into_iter().map(Into::into));
        self
    }

    /// Lets the line run only if each of these shell words expands to one word.
    pub(super) fn guard(&mut self, guards: &[String]) {
        self.guards.extend_from_slice(guards);
    }

    pub(super) fn is(&self, command: &str) -> bool {
        self.words.first().is_some_and(|first| first == command)
    }

    /// The line in a here-document, where the shell puts in the variables.
    #[must_use]
    pub fn in_shell(&self) -> String {
        self.escaping(IN_HERE_DOCUMENT)
    }

    /// The line in a place where the shell interprets these characters.
    pub(super) fn escaping(&self, special: &str) -> String {
        let piece = |piece: Piece<'_>| match piece {
            Piece::Literal(text) => escaped(&quoted(text), special),
            Piece::Variable(expansion) => format!("$(cli_quote {})", expansion.in_shell()),
        };
        let word =
            |word: &String| if word.is_empty() { "''".to_owned() } else { pieces(word).map(piece).collect() };
        let guard = (!self.guards.is_empty()).then(|| format!("$(cli_guard {})", self.guards.join(" ")));
        self.words.iter().map(word).chain(guard).collect::<Vec<String>>().join(" ")
    }
}

/// One word, for a shell or for `cloudhsm-cli`.
pub(super) fn quoted(text: &str) -> String {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-_./:=,@%+".contains(&byte);
    if text.bytes().all(is_plain) { text.to_owned() } else { format!("'{}'", text.replace('\'', r"'\''")) }
}

pub(super) fn escaped(text: &str, special: &str) -> String {
    text.chars()
        .flat_map(|letter| special.contains(letter).then_some('\\').into_iter().chain([letter]))
        .collect()
}
