//! Input rules that the console can check by itself, before any prompt or request.
//!
//! The checks are skipped for programs written for AWS's CMU, which expect its prompts first and the error from the
//! HSMs afterwards.

use crate::cmu::Stop;
use crate::console::Console;
use protocol::user::{MAX_NAME, PASSWORD_LENGTHS, UserType, is_name};
use protocol::{Refusal, Secret};

const TYPE_RULE: &str = "The type must be CO, CU or PRECO, in capital letters.";

/// Rejects the user types that cannot be created, changed or deleted.
pub(in crate::cmu) fn check_type(console: &dyn Console, user_type: UserType) -> Result<(), Stop> {
    match user_type {
        UserType::Co | UserType::Cu | UserType::PreCo => Ok(()),
        UserType::Unknown | UserType::Au => {
            reject(console, Refusal::InvalidUserType, || TYPE_RULE.to_owned())
        }
    }
}

/// Rejects a word that is no user type, for `--syntax-check`. A real run leaves that to the HSMs.
pub(in crate::cmu) fn check_known_type(word: &str) -> Result<(), Stop> {
    match UserType::parse(word) {
        UserType::Co | UserType::Cu | UserType::PreCo | UserType::Au => Ok(()),
        UserType::Unknown => Err(Stop::refused(Refusal::InvalidUserType, TYPE_RULE)),
    }
}

/// Rejects an invalid name for a new user.
pub(in crate::cmu) fn check_name(console: &dyn Console, name: &str) -> Result<(), Stop> {
    if is_name(name) {
        return Ok(());
    }
    reject(console, Refusal::InvalidInput, || {
        format!("A name has 1 to {MAX_NAME} letters (A to Z), digits and underscores.")
    })
}

/// Rejects a new password of invalid length.
pub(in crate::cmu) fn check_password(console: &dyn Console, password: &Secret) -> Result<(), Stop> {
    if PASSWORD_LENGTHS.contains(&password.expose().chars().count()) {
        return Ok(());
    }
    let (min, max) = PASSWORD_LENGTHS.into_inner();
    reject(console, Refusal::PasswordLength, || format!("A password has {min} to {max} characters."))
}

fn reject(console: &dyn Console, refusal: Refusal, rule: impl FnOnce() -> String) -> Result<(), Stop> {
    if console.expects_the_original() { Ok(()) } else { Err(Stop::refused(refusal, rule())) }
}
