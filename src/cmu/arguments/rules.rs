//! Input rules that the console can check by itself, before any prompt or request.
//!
//! The checks are skipped for programs written for AWS's CMU, which expect its prompts first and the error from the
//! HSMs afterwards.

use crate::cmu::{Session, Stop};
use protocol::user::{MAX_NAME, PASSWORD_LENGTHS, UserType, is_name};
use protocol::{Refusal, Secret};

/// Rejects the user types that cannot be created, changed or deleted.
pub(in crate::cmu) fn check_type(session: &Session<'_>, user_type: UserType) -> Result<(), Stop> {
    match user_type {
        UserType::Co | UserType::Cu | UserType::PreCo => Ok(()),
        UserType::Unknown | UserType::Au => reject(session, Refusal::InvalidUserType, || {
            "The type must be CO, CU or PRECO, in capital letters.".to_owned()
        }),
    }
}

/// Rejects an invalid name for a new user.
pub(in crate::cmu) fn check_name(session: &Session<'_>, name: &str) -> Result<(), Stop> {
    if is_name(name) {
        return Ok(());
    }
    reject(session, Refusal::InvalidInput, || {
        format!("A name has 1 to {MAX_NAME} letters (A to Z), digits and underscores.")
    })
}

/// Rejects a new password of invalid length.
pub(in crate::cmu) fn check_password(session: &Session<'_>, password: &Secret) -> Result<(), Stop> {
    if PASSWORD_LENGTHS.contains(&password.expose().chars().count()) {
        return Ok(());
    }
    let (min, max) = PASSWORD_LENGTHS.into_inner();
    reject(session, Refusal::PasswordLength, || format!("A password has {min} to {max} characters."))
}

fn reject(session: &Session<'_>, refusal: Refusal, rule: impl FnOnce() -> String) -> Result<(), Stop> {
    if session.console.expects_the_original() { Ok(()) } else { Err(Stop::refused(refusal, rule())) }
}
