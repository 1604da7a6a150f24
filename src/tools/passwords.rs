//! The rules of all tools that keep a new password the intended one, and a misplaced password secret.

use std::env;

use crate::ui::{Console, is_remark, redact_every_word};
use protocol::user::name_in_pin;

/// The way in which a password has reached a command.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum PasswordOrigin {
    /// A word of the command itself.
    Command,
    /// A line of a file or a pipe, where blanks at the end are invisible. For example, `echo secret12 > file` in cmd.exe
    /// writes such a blank. The line may be that of a script, which answers a prompt.
    Line,
    /// What was typed at a prompt, or comes from a variable.
    Elsewhere,
}

impl PasswordOrigin {
    /// Returns the origin of the answer to a password prompt on this console.
    pub(super) fn of_prompt(console: &dyn Console) -> Self {
        if console.place().is_some() { Self::Line } else { Self::Elsewhere }
    }
}

/// Checks that a new password is not the result of a slip, which would lock its user out. A login is never checked,
/// because such passwords may exist. `sources` names the tool's ways to give a password that looks like a variable.
///
/// An expect script may take the word "password" for a prompt, so the reasons avoid it.
pub(super) fn check_new_password(
    password: &str,
    origin: PasswordOrigin,
    sources: &str,
) -> Result<(), String> {
    let flaw = if password.contains(['\r', '\n']) {
        "contains a line break, which nobody could type; remove it, or save its file with Unix line endings"
            .to_owned()
    } else if password.contains('\u{feff}') {
        "contains an invisible byte order mark; save its file without that mark".to_owned()
    } else if origin == PasswordOrigin::Line && is_remark(password) {
        "looks like a comment; remove that line".to_owned()
    } else if origin == PasswordOrigin::Line && password.ends_with(char::is_whitespace) {
        "ends with blanks; remove them from its line".to_owned()
    } else if origin == PasswordOrigin::Command && files::names_password_source(password) {
        format!("looks like a variable or an option, but would be taken literally; {sources}")
    } else {
        return Ok(());
    };
    Err(format!("the new secret {flaw}"))
}

/// The error for a user's name that [is a PIN](protocol::user::name_in_pin).
pub(super) const PIN_AS_NAME: &str = "a user's name has no colon; give the name alone, without its secret";

/// Returns how many characters to show of a word that stands for a user, or `None` for all. Of the PIN
/// `alice:secret123`, only `alice:` is shown.
pub(super) fn shown_of_name(word: &str) -> Option<usize> {
    name_in_pin(word).map(|name| name.chars().count() + 1)
}

/// Returns the name after `-env` as it may be shown. After the slip `-env $PASSWORD`, that name is the password. So it
/// is masked, unless the variable exists or the name looks like `UPPER_CASE`.
pub(super) fn shown_variable(name: &str) -> String {
    let is_upper_case = name.starts_with(|first: char| !first.is_ascii_digit())
        && name.bytes().all(|byte| byte.is_ascii_uppercase() || byte.is_ascii_digit() || byte == b'_');
    if is_upper_case || env::var_os(name).is_some() { name.to_owned() } else { redact_every_word(name) }
}
