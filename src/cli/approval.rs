//! `--approval`: the signatures of others, handed in before the operation that needs them.

use clap::Args;

use super::answer::Failure;
use super::login::{Role, role};
use super::session::Session;
use super::token_file::ApprovalFile;
use clap::ValueEnum;
use client::Error;
use protocol::Refusal;
use protocol::quorum::{ApproveToken, ListTokens, Token};

/// The option that several commands share.
#[derive(Args)]
pub(super) struct Approved {
    /// Quorum token file, signed by the approvers
    #[arg(long, value_hint = clap::ValueHint::FilePath)]
    approval: Option<String>,
}

impl Approved {
    /// Hands in the signatures, if there are any.
    pub(super) fn hand_in(&self, session: &mut Session<'_>) -> Result<(), Failure> {
        self.approval.as_deref().map_or(Ok(()), |path| hand_in(session, path))
    }
}

/// Hands in the signatures of a file.
pub(super) fn hand_in(session: &mut Session<'_>, path: &str) -> Result<(), Failure> {
    let file = ApprovalFile::load(path)?;
    if file.signatures.is_empty() {
        return Err(Failure::new("No token signatures provided"));
    }
    let tokens = file.tokens()?;
    for approval in &file.signatures {
        let by = Role::from_str(&approval.role, true).map_err(|_| {
            Failure(format!("{path}: the role of {} must be admin or crypto-user", approval.username))
        })?;
        let (tokens, name, user_type) = (tokens.clone(), approval.username.clone(), by.user_type());
        let approve = ApproveToken { tokens, user_type, name, signature: approval.signature()? };
        session.wait(async |cluster| cluster.approve(approve).await).map_err(|error| match error {
            Error::Refused(refusal) => invalid(refusal, &approval.username, role(user_type)),
            other => other.into(),
        })?;
    }
    must_be_enough(session, &tokens)
}

fn invalid(refusal: Refusal, name: &str, role: &str) -> Failure {
    let Failure(why) = refusal.into();
    match refusal {
        Refusal::SignatureInvalid => {
            Failure(format!("InvalidQuorumSignature: the signature of {role} {name} does not verify"))
        }
        _ => {
            Failure(format!("Invalid username-signature pair for quorum authorization: {role} {name}: {why}"))
        }
    }
}

fn must_be_enough(session: &mut Session<'_>, tokens: &[u8]) -> Result<(), Failure> {
    let tokens = Token::parse_file(tokens).unwrap_or_default();
    for (_, rows) in session.ask_all(ListTokens)? {
        let own = rows.iter().find(|row| tokens.iter().any(|token| token.about == row.about));
        if let Some(row) = own.filter(|row| row.approvers.len() < usize::from(row.required)) {
            return Err(Failure(format!(
                "Too few quorum approvals: currently {} approvals, but {} approvals required",
                row.approvers.len(),
                row.required
            )));
        }
    }
    Ok(())
}
