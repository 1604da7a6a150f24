//! `--approval`: the approvers' signatures, which are submitted before the operation that needs them.

use clap::Args;

use super::login::{Role, role};
use super::response::CliError;
use super::session::Session;
use crate::signing::cli_file::QuorumFile;
use clap::ValueEnum;
use client::Error;
use protocol::Refusal;
use protocol::quorum::{ApproveToken, ListTokens, Token};

/// The option that several commands share.
#[derive(Args)]
pub(super) struct ApprovalOption {
    /// Quorum token file, signed by the approvers
    #[arg(long, value_hint = clap::ValueHint::FilePath)]
    approval: Option<String>,
}

impl ApprovalOption {
    /// Submits the signatures, if the option is given.
    pub(super) fn submit(&self, session: &mut Session<'_>) -> Result<(), CliError> {
        self.approval.as_deref().map_or(Ok(()), |path| submit(session, path))
    }
}

/// Submits the signatures in a token file. Fails if a signature is invalid, or if there are too few approvals.
pub(super) fn submit(session: &mut Session<'_>, path: &str) -> Result<(), CliError> {
    let file = QuorumFile::load(path)?;
    if file.signatures.is_empty() {
        return Err(CliError::new("No token signatures provided"));
    }
    let tokens = file.tokens()?;
    for approval in &file.signatures {
        let approver_role = Role::from_str(&approval.role, true).map_err(|_| {
            CliError(format!("{path}: the role of {} must be admin or crypto-user", approval.username))
        })?;
        let tokens = tokens.clone();
        let name = approval.username.clone();
        let user_type = approver_role.user_type();
        let approve = ApproveToken { tokens, user_type, name, signature: approval.signature()? };
        let approver = format!("{} {}", role(user_type), approval.username);
        session.wait(async |cluster| cluster.approve(approve).await).map_err(|error| match error {
            Error::Refused(Refusal::SignatureInvalid) => {
                CliError(format!("InvalidQuorumSignature: the signature of {approver} does not verify"))
            }
            Error::Refused(refusal) => CliError(format!(
                "Invalid username-signature pair for quorum authorization: {approver}: {}",
                CliError::from(refusal)
            )),
            other => other.into(),
        })?;
    }
    check_approval_count(session, &tokens)
}

/// Fails if a token has too few approvals on the HSM that issued it. `tokens` has the encoded tokens of all HSMs.
fn check_approval_count(session: &mut Session<'_>, tokens: &[u8]) -> Result<(), CliError> {
    let tokens = Token::parse_file(tokens).unwrap_or_default();
    for (_, rows) in session.send_to_all(ListTokens)? {
        let submitted = rows.iter().find(|row| tokens.iter().any(|token| token.about == row.about));
        if let Some(row) = submitted.filter(|row| row.approvers.len() < usize::from(row.required)) {
            return Err(CliError(format!(
                "Too few quorum approvals: currently {} approvals, but {} approvals required",
                row.approvers.len(),
                row.required
            )));
        }
    }
    Ok(())
}
