//! The line format that all commands use for their output.

/// Formats text as an indented line, preceded by an empty one.
pub(super) fn line(text: &str) -> String {
    format!("\n\t{text}\n")
}
