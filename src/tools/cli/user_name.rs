//! Parses the options that take a user's name.

use std::ffi::OsStr;

use clap::builder::{StringValueParser, TypedValueParser};
use clap::error::ErrorKind;
use clap::{Arg, Command, Error};

use crate::tools::passwords::PIN_AS_NAME;
use protocol::user::name_in_pin;

/// Refuses a PIN in the place of a name. If this were a function, clap would quote the PIN in its error.
#[derive(Clone)]
pub(super) struct NameParser;

impl TypedValueParser for NameParser {
    type Value = String;

    fn parse_ref(&self, command: &Command, option: Option<&Arg>, value: &OsStr) -> Result<String, Error> {
        let name = StringValueParser::new().parse_ref(command, option, value)?;
        if name_in_pin(&name).is_some() {
            return Err(command.clone().error(ErrorKind::ValueValidation, PIN_AS_NAME));
        }
        Ok(name)
    }
}
