//! The prompts for token files that are signed while a command waits.

use super::response::CliError;
use super::session::Session;
use crate::signing::cli_file::{CliFileError, DigestFile};
use crate::ui::{Input, InputKind};
use protocol::second_factor::{GetDigest, Purpose};
use protocol::user::UserType;

/// Gets a digest from each HSM, which the user must sign as a second factor (MFA), and writes the digests to `path`.
/// Then waits at a prompt while the user signs them, and returns the path of the signed file.
pub(super) fn prompt_for_signatures(
    session: &mut Session<'_>,
    path: &str,
    (purpose, user_type, name): (Purpose, UserType, &str),
) -> Result<String, CliError> {
    let digests = session.send_to_all(GetDigest { purpose, user_type, name: name.to_owned() })?;
    DigestFile::write(path, digests.into_iter().map(|(_, digest)| digest))?;
    let prompt = "Enter signed token file path (press enter if same as the unsigned token file):";
    match prompt_for_path(session, prompt)? {
        signed if signed.is_empty() => Ok(path.to_owned()),
        signed => Ok(signed),
    }
}

pub(super) fn prompt_for_path(session: &mut Session<'_>, prompt: &str) -> Result<String, CliError> {
    match session.console.ask(prompt, InputKind::Text) {
        Input::Given(path) => Ok(path.trim().to_owned()),
        Input::Interrupted | Input::Ended => Err(CliError::new("No file was given")),
    }
}

impl From<CliFileError> for CliError {
    fn from(error: CliFileError) -> Self {
        Self(error.to_string())
    }
}
