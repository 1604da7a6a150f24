//! The arguments that `loginHSM`, `createUser` and `changePswd` share:
//! `<user-type> <user-name> <password |-hpswd |…> [-2fa </path/to/authdata>]`.

use super::arguments::password::{PASSWORD, Password};
use super::arguments::{USER_NAME, USER_TYPE};
use super::second_factor::{AUTH_FILE, AuthFile};
use super::{Stop, SyntaxCheck};
use crate::tools::grammar::{Argument, Kind, ParsedArgs, UsageError};

pub(super) const ARGUMENTS: &[Argument] = &[USER_TYPE, USER_NAME, PASSWORD, AUTH_FILE];

/// The arguments for a user who does not exist yet.
pub(super) const NEW_USER_ARGUMENTS: &[Argument] =
    &[USER_TYPE, Argument { kind: Kind::NewUserName, ..USER_NAME }, PASSWORD, AUTH_FILE];

/// A user and the user's password.
pub(super) struct Credentials {
    /// The user type as it was entered, which parsing does not validate.
    ///
    /// `loginHSM` leaves the validation to the HSMs. `createUser` and `changePswd` reject an invalid type before they
    /// prompt, unless the input may come from an expect script. Such a script waits for the prompts of AWS's CMU, so
    /// there the HSMs reject the type after the confirmation.
    pub(super) type_word: String,
    pub(super) name: String,
    pub(super) password: Password,
    pub(super) second_factor: Option<AuthFile>,
}

impl Credentials {
    /// Parses all arguments of a command.
    pub(super) fn parse(args: &ParsedArgs<'_>) -> Result<Self, UsageError> {
        Ok(Self {
            type_word: args.text(&USER_TYPE)?,
            name: args.text(&USER_NAME)?,
            password: Password::parse(args)?,
            second_factor: args.optional_value(&AUTH_FILE, AuthFile::parse)?,
        })
    }

    /// For `--syntax-check`, consumes the script's line that names the signed file, if the command has `-2fa`.
    pub(super) fn check_second_factor(&self, check: &mut SyntaxCheck) -> Result<(), Stop> {
        let Some(file) = &self.second_factor else { return Ok(()) };
        file.check(check)
    }
}
