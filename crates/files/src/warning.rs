//! Passes the warnings of library code to the program, which prints or logs them. Most are about input that is used
//! although it is probably not what its author meant.

use std::sync::OnceLock;

static REPORT: OnceLock<fn(&str)> = OnceLock::new();

/// Makes a program print this crate's warnings with `report`. Without this call, as in the PKCS #11 library, the
/// warnings go to the log.
pub fn report_warnings_with(report: fn(&str)) {
    REPORT.get_or_init(|| report);
}

/// Gives a warning, in the way that [`report_warnings_with`] has chosen.
pub fn report_warning(message: &str) {
    match REPORT.get() {
        Some(report) => report(message),
        None => tracing::warn!("{message}"),
    }
}

/// Gives each of the [`password_notes`] as a warning, such as that about a line break at the password's end. Call this
/// function when a password is set, and when a login is refused.
pub fn warn_of_line_break(password: &str) {
    for note in password_notes(password) {
        report_warning(note);
    }
}

/// Returns a sentence for each sign that a password is not what its author meant: [whitespace](whitespace_notes) at
/// either end, quotation marks around it, a byte order mark or an option such as `-env=` at its start, and the form of
/// a shell variable.
#[must_use]
pub fn password_notes(password: &str) -> Vec<&'static str> {
    let mut notes = whitespace_notes(password);
    if is_quoted(password.trim()) {
        notes.push("The password is enclosed in quotation marks, which are part of the password.");
    }
    // The shell's `read` keeps the mark with which a Windows editor may begin a file.
    if password.starts_with('\u{feff}') {
        notes.push("The password begins with an invisible byte order mark, which is part of the password.");
    }
    if resembles_option(password) {
        notes.push(
            "The password resembles an option such as -env=NAME, but is taken literally. In cloudhsm_mgmt_util, \
             write -env NAME, -file PATH or -fd N.",
        );
    }
    if resembles_variable(password) {
        notes.push(
            "The password resembles a shell variable, but is taken literally. In cloudhsm_mgmt_util, write -env NAME.",
        );
    }
    notes
}

/// Returns whether a password is written like the name of its source, as `$ADMIN_PASSWORD` and `-env=NAME` are.
#[must_use]
pub fn names_password_source(password: &str) -> bool {
    resembles_variable(password) || resembles_option(password)
}

/// Returns whether a password is only `$CAPITALS` or `${NAME}`. Without braces, lower case would match `$ecret123`.
fn resembles_variable(password: &str) -> bool {
    let is_name = |name: &str| {
        name.starts_with(|first: char| !first.is_ascii_digit())
            && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_')
    };
    match password.strip_prefix("${") {
        Some(rest) => rest.strip_suffix('}').is_some_and(is_name),
        None => {
            password.strip_prefix('$').is_some_and(|name| is_name(name) && !name.contains(char::is_lowercase))
        }
    }
}

fn is_quoted(text: &str) -> bool {
    /// The opening and closing marks of a shell, and those that word processors put in their place.
    const MARKS: [(char, char); 4] =
        [('"', '"'), ('\'', '\''), ('\u{201c}', '\u{201d}'), ('\u{2018}', '\u{2019}')];
    MARKS.into_iter().any(|(open, close)| text.strip_prefix(open).is_some_and(|rest| rest.ends_with(close)))
}

/// Returns whether a password looks like an option that supplies a password, joined to its value by `=`. Examples are
/// `-env=ADMIN_PW` and `--file=pw.txt`. The management console knows no such form, and takes it for the password.
fn resembles_option(password: &str) -> bool {
    const NAMES: [&str; 5] = ["env", "file", "fd", "hpswd", "password"];
    /// The hyphen, and the en dash and em dash that word processors put in its place.
    const DASHES: [char; 3] = ['-', '\u{2013}', '\u{2014}'];

    let Some((option, _)) = password.split_once('=') else { return false };
    let name = option.trim_start_matches(DASHES);
    option.starts_with(DASHES) && NAMES.iter().any(|known| known.eq_ignore_ascii_case(name))
}

/// Returns a sentence for each end of a password that has whitespace. The whitespace is easy to overlook. But it is
/// never removed, because existing users may have such passwords, and could then no longer log in.
#[must_use]
pub fn whitespace_notes(password: &str) -> Vec<&'static str> {
    let mut notes = Vec::new();
    if password.starts_with(char::is_whitespace) {
        notes.push("The password begins with whitespace, which is part of the password.");
    }
    if let Some(note) = line_break_note(password) {
        notes.push(note);
    } else if password.ends_with(char::is_whitespace) {
        notes.push("The password ends with whitespace, which is part of the password.");
    }
    notes
}

/// Returns a sentence that names the line break at the end of a password, if it has one. Like [other
/// whitespace](whitespace_notes), the line break is never removed.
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
