//! Passwords from the command line or a prompt, and the rules for a new password.

use std::convert::Infallible;

use super::response::CliError;
use super::session::Session;
use crate::tools::passwords::{PasswordOrigin, check_new_password};
use crate::ui::{Input, ask_password};
use protocol::Secret;

const PROMPT: &str = "Enter password:";
const CONFIRM_PROMPT: &str = "Confirm password:";

/// Parses a password option for `clap`.
#[expect(clippy::unnecessary_wraps, reason = "clap takes a function that can fail")]
pub(super) fn parse(word: &str) -> Result<Secret, Infallible> {
    Ok(Secret::new(word.to_owned()))
}

/// Returns a user's current password, prompting for it if necessary.
pub(super) fn current(session: &mut Session<'_>, given: Option<Secret>) -> Result<Secret, CliError> {
    given.map_or_else(|| read(session, PROMPT), Ok)
}

/// Returns a valid new password, prompting for it twice if necessary.
pub(super) fn new(session: &mut Session<'_>, given: Option<Secret>) -> Result<Secret, CliError> {
    let origin =
        if given.is_some() { PasswordOrigin::Command } else { PasswordOrigin::of_prompt(session.console) };
    let password = match given {
        Some(given) => given,
        None => {
            let password = read(session, PROMPT)?;
            if read(session, CONFIRM_PROMPT)?.expose() != password.expose() {
                return Err(CliError::new("The passwords differ"));
            }
            password
        }
    };
    check_new_password(password.expose(), origin, "to set it anyway, enter it at the prompt")
        .map_err(|flaw| CliError(format!("Nothing was changed, as {flaw}")))?;
    files::warn_of_line_break(password.expose());
    // This tool is stricter than the HSMs, which also accept a password of seven characters, or with a colon.
    let has_valid_length = (8..=32).contains(&password.expose().chars().count());
    if has_valid_length && !password.expose().contains(':') {
        Ok(password)
    } else {
        Err(CliError::new("A password has 8 to 32 characters, and none of them is a colon"))
    }
}

fn read(session: &mut Session<'_>, prompt: &str) -> Result<Secret, CliError> {
    match ask_password(session.console, prompt) {
        Input::Given(password) => Ok(password),
        Input::Interrupted | Input::Ended => Err(CliError::new("No password was given")),
    }
}
