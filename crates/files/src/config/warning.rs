//! Warnings about problems that are tolerated in a configuration file.

use std::fmt;
use std::path::PathBuf;

/// A problem that did not prevent a file from loading, but should be corrected. The program that loads the file reports
/// the warning.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Warning {
    /// The file that has the problem.
    pub path: PathBuf,
    /// The line of the first occurrence, starting at 1.
    pub line: usize,
    /// The column in characters, starting at 1.
    pub column: usize,
    /// The kind of problem.
    pub kind: WarningKind,
    /// The number of further occurrences.
    pub repeated: usize,
}

/// The kind of problem that a [`Warning`] reports.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum WarningKind {
    /// A `//`, `#` or `/* */` comment.
    #[error("a comment is not JSON; it is ignored")]
    Comment,
    /// A trailing comma in an array or object.
    #[error("a comma before a closing bracket is not JSON; it is ignored")]
    Comma,
    /// A number in quotes.
    #[error("\"{0}\" should be a number, without quotes")]
    Quoted(u32),
    /// `true` or `false` instead of `"yes"` or `"no"`.
    #[error("{0} should be {replacement}", replacement = self.replacement())]
    Boolean(bool),
    /// A path that begins with `~/`.
    #[error("{}", crate::TILDE_HINT)]
    Tilde,
    /// A server entry that duplicates an earlier one.
    #[error("{hostname}:{port} is listed twice; this entry is ignored")]
    #[expect(missing_docs, reason = "the field names are self-explanatory")]
    Twice { hostname: String, port: u16 },
    /// An unknown or misplaced key, and the known key that it resembles.
    #[error("the key {key:?} is ignored: {}", advice(key, *similar))]
    #[expect(missing_docs, reason = "the field names are self-explanatory")]
    UnknownKey { key: String, similar: Option<&'static str> },
    /// A value that is not among its setting's choices.
    #[error("{value:?} is not a known value; use one of {}", choices.join(", "))]
    #[expect(missing_docs, reason = "the field names are self-explanatory")]
    UnknownValue { value: String, choices: &'static [&'static str] },
}

/// Says why a key is ignored. If the most similar known key is the key itself, the key is spelt correctly but is in the
/// wrong section.
fn advice(key: &str, similar: Option<&str>) -> String {
    match similar {
        Some(similar) if similar == key => "it does not belong here".to_owned(),
        Some(similar) => format!("a similar key is {similar:?}"),
        None => "it is not known".to_owned(),
    }
}

impl WarningKind {
    /// Returns the JSON that replaces a value of the wrong type, such as `2225` for `"2225"`. For other kinds of
    /// problem, the result is empty.
    pub(super) fn replacement(&self) -> String {
        match self {
            Self::Quoted(number) => number.to_string(),
            Self::Boolean(true) => "\"yes\"".to_owned(),
            Self::Boolean(false) => "\"no\"".to_owned(),
            Self::Comment
            | Self::Comma
            | Self::Tilde
            | Self::Twice { .. }
            | Self::UnknownKey { .. }
            | Self::UnknownValue { .. } => String::new(),
        }
    }
}

impl fmt::Display for Warning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { path, line, column, kind, repeated } = self;
        write!(f, "{}: line {line}, column {column}: {kind}", path.display())?;
        match repeated {
            0 => Ok(()),
            more => write!(f, " ({} in all)", more.saturating_add(1)),
        }
    }
}
