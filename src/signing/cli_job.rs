//! Signs the token files of `cloudhsm-cli`, which hold their own signatures. [`cli_file`] defines their formats.

use std::fmt;

use data_encoding::BASE64;
use serde_json::Value;

use super::approval::Approver;
use super::cli_file::{self, Approval, CliFileError, DigestFile, QuorumFile, RegistrationFile};
use super::private_key::{PrivateKey, PrivateKeyError};
use super::sign::describe;
use files::UpdateLock;
use protocol::quorum::{MAX_REGISTRATION_TOKEN, Token};
use protocol::user::UserType;

/// A file that has been read and checked, and the path of its signed version.
pub(super) struct CliJob {
    content: Content,
    out: String,
}

enum Content {
    Digests(DigestFile),
    Registration(RegistrationFile),
    Quorum(QuorumFile, Approver),
}

#[derive(Debug, thiserror::Error)]
pub(crate) enum CliJobError {
    #[error(transparent)]
    File(#[from] CliFileError),
    #[error(transparent)]
    Key(#[from] PrivateKeyError),
    #[error("{0}: a quorum token needs --approver NAME")]
    NoApprover(String),
    #[error("{0}: has nothing to sign")]
    Empty(String),
    #[error("{0}: approval_data is not a registration token")]
    NotRegistration(String),
}

impl CliJob {
    /// Parses and checks `text`, which was read from `path`. The signed file is to be written to `out`, which may be
    /// the same path. Only a quorum file needs an `approver`.
    pub(super) fn parse(
        path: &str,
        text: &str,
        out: &str,
        approver: Option<Approver>,
    ) -> Result<Self, CliJobError> {
        let json: Value = cli_file::parse(path, text)?;
        // The fields tell the kinds apart. A quorum file has no list `tokens`. In the other two kinds, the entries of
        // that list have `approval_data` only for a registration.
        let content = match json.pointer("/tokens/0") {
            None if json.get("tokens").is_some() => return Err(CliJobError::Empty(path.to_owned())),
            None => {
                let approver = approver.ok_or_else(|| CliJobError::NoApprover(path.to_owned()))?;
                let file: QuorumFile = cli_file::parse(path, text)?;
                file.checked_data()?;
                Content::Quorum(file, approver)
            }
            Some(first) if first.get("approval_data").is_some() => {
                Content::Registration(parse_registration(path, text)?)
            }
            Some(_) => {
                let file: DigestFile = cli_file::parse(path, text)?;
                file.tokens.iter().try_for_each(|value| value.digest().map(drop))?;
                Content::Digests(file)
            }
        };
        cli_file::must_be_free(out)?;
        Ok(Self { content, out: out.to_owned() })
    }

    /// Returns whether this is a quorum file, whose signature approves an operation.
    pub(super) fn is_approval(&self) -> bool {
        matches!(self.content, Content::Quorum(..))
    }

    /// Writes the signed file, and returns a line that says so.
    pub(super) fn sign(self, key: &PrivateKey) -> Result<String, CliJobError> {
        // An earlier file of digests or of a registration has only one user's signatures, and needs no copy. Both kinds
        // parse as a `DigestFile`. Any other file may have collected approvals. If this job is itself an approval,
        // `preserve_signatures` decides about the copy.
        if !self.is_approval() && cli_file::load_previous::<DigestFile>(&self.out).is_none() {
            keep_copy(&self.out, DAMAGED_OR_OTHER_KIND)?;
        }

        let Self { content, out } = self;
        match content {
            Content::Digests(mut file) => {
                for value in &mut file.tokens {
                    value.signed = BASE64.encode(&key.sign_digest(value.digest()?)?);
                }
                cli_file::save(&out, &file)?;
            }
            Content::Registration(mut file) => {
                for value in &mut file.tokens {
                    value.signed = BASE64.encode(&key.sign(&value.checked_data()?)?);
                }
                cli_file::save(&out, &file)?;
            }
            Content::Quorum(mut file, Approver { user_type, name: username, .. }) => {
                let role = if user_type == UserType::Cu { "crypto-user" } else { "admin" };
                let signature = BASE64.encode(&key.sign(&file.checked_data()?)?);

                // Other officers may be signing at this moment. The lock lasts while `out` is read again and replaced.
                let _lock = UpdateLock::acquire(&out);
                preserve_signatures(&mut file, &out)?;

                // An approver who signs again replaces the earlier signature.
                file.signatures.retain(|earlier| {
                    !(earlier.username.eq_ignore_ascii_case(&username)
                        && earlier.role.eq_ignore_ascii_case(role))
                });
                file.signatures.push(Approval { username, role: role.to_owned(), signature });
                cli_file::save(&out, &file)?;
                return Ok(format!("Approval written to {out}\n"));
            }
        }
        Ok(format!("Signature written to {out}\n"))
    }
}

const DAMAGED_OR_OTHER_KIND: &str = "is damaged, or is another kind of token file";

/// Adds to `file` the signatures that `out` has already collected for the same token. If `out` has any other content,
/// this function keeps a copy of `out` instead. That is no error, because scripts reuse one name for successive tokens.
fn preserve_signatures(file: &mut QuorumFile, out: &str) -> Result<(), CliFileError> {
    let Some(collected) = cli_file::load_previous::<QuorumFile>(out) else {
        return keep_copy(out, DAMAGED_OR_OTHER_KIND);
    };
    if collected.token != file.token {
        return keep_copy(out, "belongs to another token");
    }

    for approval in collected.signatures {
        file.signatures.retain(|own| (&own.username, &own.role) != (&approval.username, &approval.role));
        file.signatures.push(approval);
    }
    Ok(())
}

/// Keeps a copy of `out`, if that file exists, and warns with `reason`.
fn keep_copy(out: &str, reason: &str) -> Result<(), CliFileError> {
    files::keep_copy_before_write(out, reason)
        .map_err(|error| CliFileError::Unwritable(out.to_owned(), error.into()))
}

fn parse_registration(path: &str, text: &str) -> Result<RegistrationFile, CliJobError> {
    let file: RegistrationFile = cli_file::parse(path, text)?;
    for value in &file.tokens {
        let data = value.checked_data()?;
        // A registration is signed in the same way as quorum tokens. If the data could be such tokens, an officer could
        // be made to approve an operation while seeming to register a key.
        if Token::begins(&data) || data.len() > MAX_REGISTRATION_TOKEN {
            return Err(CliJobError::NotRegistration(path.to_owned()));
        }
    }
    Ok(file)
}

impl fmt::Display for CliJob {
    /// Describes what the officer is about to sign, one item per line.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.content {
            Content::Digests(_) => writeln!(f, "MFA token of cloudhsm-cli"),
            Content::Registration(_) => writeln!(f, "Registration token of cloudhsm-cli"),
            Content::Quorum(file, _) => match Token::parse_file(&file.tokens().unwrap_or_default()) {
                Ok(tokens) => tokens.iter().try_for_each(|token| f.write_str(&describe(token))),
                // The file may come from AWS's HSMs, whose tokens have a format that this program cannot parse.
                Err(_) => {
                    let service = file.service.as_deref().unwrap_or("not stated");
                    writeln!(f, "Token in an unknown format; its service, according to the file: {service:?}")
                }
            },
        }
    }
}
