//! Input rules that the console can check by itself, before any prompt or request.
//!
//! A program that was written for AWS's CMU, such as an expect script, waits for that tool's prompts first, and for the
//! error from the HSMs afterwards. So if such a program may be typing, the checks that take a console pass everything.

use crate::tools::cmu::Stop;
use crate::ui::Console;
use protocol::user::{MAX_NAME, PASSWORD_LENGTHS, UserType, is_name};
use protocol::{Refusal, Secret};

const TYPE_RULE: &str = "The type must be CO, CU or PRECO, in capital letters.";

/// Rejects the user types that cannot be created, changed or deleted.
pub(in crate::tools::cmu) fn check_type(console: &dyn Console, user_type: UserType) -> Result<(), Stop> {
    match user_type {
        UserType::Co | UserType::Cu | UserType::PreCo => Ok(()),
        UserType::Unknown | UserType::Au => reject(console, Refusal::InvalidUserType, TYPE_RULE),
    }
}

/// Rejects a word that is not a user type. Only `--syntax-check` calls this; a real run lets the HSMs reject the word.
pub(in crate::tools::cmu) fn check_known_type(word: &str) -> Result<(), Stop> {
    match UserType::parse(word) {
        UserType::Co | UserType::Cu | UserType::PreCo | UserType::Au => Ok(()),
        UserType::Unknown => Err(Stop::refused(Refusal::InvalidUserType, TYPE_RULE)),
    }
}

/// Rejects an invalid name for a new user.
pub(in crate::tools::cmu) fn check_name(console: &dyn Console, name: &str) -> Result<(), Stop> {
    if is_name(name) {
        return Ok(());
    }
    let rule = format!("A name has 1 to {MAX_NAME} letters (A to Z), digits and underscores.");
    reject(console, Refusal::InvalidInput, &rule)
}

/// Rejects a new password of invalid length.
pub(in crate::tools::cmu) fn check_password(console: &dyn Console, password: &Secret) -> Result<(), Stop> {
    if PASSWORD_LENGTHS.contains(&password.expose().chars().count()) {
        return Ok(());
    }
    let (min, max) = PASSWORD_LENGTHS.into_inner();
    reject(console, Refusal::PasswordLength, &format!("A password has {min} to {max} characters."))
}

/// Fails with the HSMs' own refusal and the text of the broken rule, unless the input may come from a program that
/// expects the prompts of AWS's CMU.
fn reject(console: &dyn Console, refusal: Refusal, rule: &str) -> Result<(), Stop> {
    if console.expects_every_prompt() { Ok(()) } else { Err(Stop::refused(refusal, rule.to_owned())) }
}
