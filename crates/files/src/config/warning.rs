//! Things that a configuration file may have although it should not.

use std::fmt;
use std::path::PathBuf;

/// Something in a file that is accepted but should be corrected. Whoever reads the file reports it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Warning {
    /// The file.
    pub path: PathBuf,
    /// From 1.
    pub line: usize,
    /// In characters, from 1.
    pub column: usize,
    /// The thing that is there.
    pub oddity: Oddity,
    /// How many more times the file has it.
    pub repeated: usize,
}

/// A thing that is wrong.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Oddity {
    /// `//`, `#` or `/* */`.
    #[error("a comment is not JSON; it is ignored")]
    Comment,
    /// A comma after the last element or key.
    #[error("a comma before a closing bracket is not JSON; it is ignored")]
    Comma,
    /// A number in quotes.
    #[error("\"{0}\" should be a number, without quotes")]
    Quoted(u32),
    /// `true` or `false` for `"yes"` or `"no"`.
    #[error("{0} should be {meaning}", meaning = self.meaning())]
    Boolean(bool),
    /// An HSM that an earlier entry names, too.
    #[error("{hostname}:{port} is listed twice; this entry is ignored")]
    #[expect(missing_docs, reason = "the names say it")]
    Twice { hostname: String, port: u16 },
    /// A key that has no meaning in its place, and the known key that it resembles.
    #[error("the key {key:?} is ignored: {}", advice(key, *similar))]
    #[expect(missing_docs, reason = "the names say it")]
    UnknownKey { key: String, similar: Option<&'static str> },
    /// A word that its key does not take.
    #[error("{value:?} is not a known value; use one of {}", choices.join(", "))]
    #[expect(missing_docs, reason = "the names say it")]
    UnknownValue { value: String, choices: &'static [&'static str] },
}

fn advice(key: &str, similar: Option<&str>) -> String {
    match similar {
        Some(similar) if similar == key => "it does not belong here".to_owned(),
        Some(similar) => format!("a similar key is {similar:?}"),
        None => "it is not known".to_owned(),
    }
}

impl Oddity {
    /// The meaning of a value of the wrong type, as JSON.
    pub(super) fn meaning(&self) -> String {
        match self {
            Self::Quoted(number) => number.to_string(),
            Self::Boolean(true) => "\"yes\"".to_owned(),
            Self::Boolean(false) => "\"no\"".to_owned(),
            Self::Comment
            | Self::Comma
            | Self::Twice { .. }
            | Self::UnknownKey { .. }
            | Self::UnknownValue { .. } => String::new(),
        }
    }
}

impl fmt::Display for Warning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { path, line, column, oddity, repeated } = self;
        write!(f, "{}: line {line}, column {column}: {oddity}", path.display())?;
        match repeated {
            0 => Ok(()),
            more => write!(f, " ({} in all)", more.saturating_add(1)),
        }
    }
}
