//! Quotes words for a shell.

use std::borrow::Cow;
use std::path::Path;

/// Quotes a path for a shell command that a message suggests to the user, so that the path is one argument.
pub fn shell_argument(path: impl AsRef<Path>) -> String {
    let path = path.as_ref().to_string_lossy();
    // The suggested program would take a path that begins with `-` for an option.
    let path = if path.starts_with('-') { format!("./{path}").into() } else { path };
    // Only a NUL cannot be quoted, and no path has one.
    shlex::try_quote(&path).map_or_else(|_| path.to_string(), Cow::into_owned)
}

/// Encloses text in single quotation marks, so that a shell or `cloudhsm-cli` reads it as one word.
#[must_use]
pub fn single_quoted(text: &str) -> String {
    format!("'{}'", text.replace('\'', r"'\''"))
}
