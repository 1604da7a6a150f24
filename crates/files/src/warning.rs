//! Warnings about input that is used although it is probably not what its author meant.

use std::sync::OnceLock;

static REPORT: OnceLock<fn(&str)> = OnceLock::new();

/// Makes a program print this crate's warnings with `report`. Otherwise they go to the log, as in the libraries.
pub fn report_warnings_with(report: fn(&str)) {
    REPORT.get_or_init(|| report);
}

pub(crate) fn warn(message: &str) {
    match REPORT.get() {
        Some(report) => report(message),
        None => tracing::warn!("{message}"),
    }
}

/// Warns if a password ends in a line break. Call it when a password is set, and when one is refused.
pub fn warn_of_line_break(password: &str) {
    line_break_note(password).into_iter().for_each(warn);
}

/// Returns a sentence that names the line break at the end of a password, if it has one. The line break is never removed,
/// because users have been created with such passwords.
#[must_use]
pub fn line_break_note(password: &str) -> Option<&'static str> {
    if password.ends_with('\r') || password.ends_with("\r\n") {
        return Some(
            "The password ends with whitespace that cannot be typed: a carriage return (CR), as from a file with \
             Windows line endings. It is part of the password.",
        );
    }
    password.ends_with('\n').then_some(
        "The password ends with whitespace that cannot be typed: a line feed (LF), such as the newline that echo \
         adds. It is part of the password.",
    )
}
