//! A command line for `cloudhsm-cli interactive`. It is quoted twice: for that program, and for the shell that feeds
//! it.

use super::variable::{MARKS, Piece, pieces};

/// The shell function that quotes the value of a variable for `cloudhsm-cli`. It turns `it's` into `'it'\''s'`.
pub(super) const QUOTE: &str =
    r#"cli_quote() { printf "'%s'" "$(printf '%s\n' "$1" | sed "s/'/'\\\\''/g")"; }"#;

/// The shell function that makes a line fail if a variable is empty or has a space, as the line did in the old tools.
/// In that case it prints an option that `cloudhsm-cli` does not know, and otherwise nothing. Without the guard, a
/// quoted empty password would reach the HSMs and count as a failed login.
pub(super) const GUARD: &str = concat!(
    "cli_guard() { for word; do case $word in '' | *[[:space:]]*) ",
    "echo --a-variable-is-empty-or-has-a-space; break;; esac; done; }"
);

/// The characters that the shell interprets in a here-document.
pub(super) const IN_HERE_DOCUMENT: &str = "\\$`";

/// The characters that the shell interprets between double quotes.
pub(super) const IN_DOUBLE_QUOTES: &str = "\\$`\"";

/// A command for `cloudhsm-cli`, whose words may contain variables.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Line {
    words: Vec<String>,
    /// The arguments of [`GUARD`], as shell words.
    guards: Vec<String>,
}

impl Line {
    /// Creates a line from space-separated words.
    pub(super) fn new(words: &str) -> Self {
        Self { words: words.split(' ').map(str::to_owned).collect(), guards: Vec::new() }
    }

    /// Appends an option and its value. If the value starts with `-`, or with a variable that might, it is attached
    /// with `=`, so that it is not taken for an option.
    #[must_use]
    pub(super) fn with(self, option: &str, value: &str) -> Self {
        let [variable_start, _] = MARKS;
        if value.starts_with(['-', variable_start]) {
            self.and([format!("{option}={value}")])
        } else {
            self.and([option, value])
        }
    }

    /// Appends words.
    #[must_use]
    pub(super) fn and(mut self, words: impl IntoIterator<Item = impl Into<String>>) -> Self {
        self.words.extend(words.into_iter().map(Into::into));
        self
    }

    /// Lets the line run only if each of these shell words expands to one word.
    pub(super) fn guard(&mut self, guards: &[String]) {
        self.guards.extend_from_slice(guards);
    }

    /// Returns whether `command` is the first word of the line.
    pub(super) fn is(&self, command: &str) -> bool {
        self.words.first().is_some_and(|first| first == command)
    }

    /// Renders the line for a context in which the shell interprets the `special` characters. With a variable and a
    /// guard, the result looks like `user delete --username=$(cli_quote "$NAME") --role admin $(cli_guard "$NAME")`.
    pub(super) fn render(&self, special: &str) -> String {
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

/// Quotes text as one word, for a shell or for `cloudhsm-cli`.
pub(super) fn quoted(text: &str) -> String {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-_./:=,@%+".contains(&byte);
    if text.bytes().all(is_plain) { text.to_owned() } else { files::single_quoted(text) }
}

/// Puts a backslash before each of the `special` characters.
pub(super) fn escaped(text: &str, special: &str) -> String {
    text.chars()
        .flat_map(|character| special.contains(character).then_some('\\').into_iter().chain([character]))
        .collect()
}
