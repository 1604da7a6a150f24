//! Checks and classifies one line of a script.

use zeroize::Zeroizing;

use files::AccessError;

/// The result of reading one line of a script.
pub(super) enum RawLine {
    Line(String),
    /// A line that is too long or not valid text. The lossy copy serves only to recognize comments: used as input, it
    /// would map different passwords to the same string.
    Rejected(Zeroizing<String>, AccessError),
    End,
}

/// Returns whether the line is a comment or a `#!` directive.
pub(super) fn starts_with_hash(line: &str) -> bool {
    line.trim_start().starts_with('#')
}

/// Returns whether the line begins with the `#!` of a directive.
pub(super) fn is_directive(line: &str) -> bool {
    line.trim_start().starts_with("#!")
}

/// The maximum length of a line, in bytes. It exceeds what any command needs, and keeps a file without line breaks from
/// exhausting memory.
pub(super) const MAX_LINE: usize = 64 * 1024;

/// Checks a line that has been read. Of an overlong line, the caller need only pass enough to exceed [`MAX_LINE`].
pub(super) fn check_line(line: Zeroizing<String>) -> RawLine {
    let checked = if line.len() > MAX_LINE {
        Err(AccessError::TooLarge(MAX_LINE as u64))
    } else {
        files::valid_line(&line)
    };
    match checked {
        Ok(text) => RawLine::Line(text.to_owned()),
        Err(reason) => RawLine::Rejected(line, reason),
    }
}
