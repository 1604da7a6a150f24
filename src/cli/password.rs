//! Passwords: on the command line, from the environment, or asked for.

use std::convert::Infallible;

use super::answer::Failure;
use super::session::Session;
use crate::console::{Input, ask_password};
use protocol::Secret;

const QUESTION: &str = "Enter password:";
const AGAIN: &str = "Confirm password:";

/// Reads an option, for `clap`.
#[expect(clippy::unnecessary_wraps, reason = "clap takes a function that can fail")]
pub(super) fn parse(word: &str) -> Result<Secret, Infallible> {
    Ok(Secret::new(word.to_owned()))
}

/// The password that a user has.
pub(super) fn known(session: &mut Session<'_>, given: Option<Secret>) -> Result<Secret, Failure> {
    given.map_or_else(|| ask(session, QUESTION), Ok)
}

/// The password that a user shall have.
pub(super) fn new(session: &mut Session<'_>, given: Option<Secret>) -> Result<Secret, Failure> {
    let password = match given {
        Some(given) => given,
        None => {
            let password = ask(session, QUESTION)?;
            if ask(session, AGAIN)?.expose() != password.expose() {
                return Err(Failure::new("The passwords differ"));
            }
            password
        }
    };
    // The HSMs take seven characters, too, and a colon, which CLOUDHSM_PIN could not carry.
    let is_long = (8..=32).contains(&password.expose().chars().count());
    if is_long && !password.expose().contains(':') {
        Ok(password)
    } else {
        Err(Failure::new("A password has 8 to 32 characters, and none of them is a colon"))
    }
}

fn ask(session: &mut Session<'_>, question: &str) -> Result<Secret, Failure> {
    match ask_password(session.console, question) {
        Input::Given(password) => Ok(password),
        Input::Interrupted | Input::Ended => Err(Failure::new("No password was given")),
    }
}
