//! `user change-mfa` and `user change-quorum`, which register a user's public key. With the private key, the user then
//! signs tokens: at login for multi-factor authentication (MFA), or to approve an operation for a quorum.

use clap::{Args, Subcommand};

use super::{UserOptions, change_password_of};
use crate::signing::cli_file::{DigestFile, RegistrationFile};
use crate::signing::public_key;
use crate::tools::cli::approval::ApprovalOption;
use crate::tools::cli::login::User;
use crate::tools::cli::password;
use crate::tools::cli::response::{CliError, CliResult, success};
use crate::tools::cli::session::Session;
use crate::tools::cli::token_file::{prompt_for_path, prompt_for_signatures};
use client::cluster::LoggedInUser;
use protocol::quorum::RegisterQuorumKey;
use protocol::second_factor::{NewSecondFactor, Purpose};
use protocol::user::ChangePassword;
use protocol::{Refusal, Secret};

/// `user change-mfa`
#[derive(Subcommand)]
pub enum Command {
    /// Require signed tokens at login, or stop requiring them
    TokenSign(TokenSign),
}

#[derive(Args)]
pub(super) struct TokenSign {
    #[command(flatten)]
    user: UserOptions,
    /// New password; prompted for if omitted
    #[arg(long, value_parser = password::parse)]
    change_password: Option<Secret>,
    /// Token file to write, for the user to sign
    #[arg(long, required_unless_present = "deregister", value_hint = clap::ValueHint::FilePath)]
    token: Option<String>,
    /// Remove MFA, and with it the quorum public key
    #[arg(long, conflicts_with = "token")]
    deregister: bool,
    /// Accepted for compatibility; the MFA key is always the quorum key
    #[arg(long)]
    change_quorum: bool,
    #[command(flatten)]
    approval_option: ApprovalOption,
}

/// `user change-quorum`
#[derive(Subcommand)]
pub enum Quorum {
    /// Approve operations by signing tokens
    #[command(subcommand)]
    TokenSign(RegisterCommand),
}

#[derive(Subcommand)]
pub enum RegisterCommand {
    /// Register your public key for quorum authentication
    Register {
        /// Public key file (PEM)
        #[arg(long, value_hint = clap::ValueHint::FilePath)]
        public_key: String,
        /// Signed token file from `quorum token-sign generate --service registration`
        #[arg(long, value_hint = clap::ValueHint::FilePath)]
        signed_token: String,
    },
}

impl Command {
    pub(super) fn run(self, session: &mut Session<'_>) -> CliResult {
        let Self::TokenSign(TokenSign { user, change_password, token, approval_option, .. }) = self;
        let password = password::new(session, change_password)?;
        let user_type = user.role.user_type();
        let name = user.username.clone();
        let second_factor = match token {
            // Without `--token`, the command has `--deregister`.
            None => None,
            Some(token) => {
                let signed_path =
                    prompt_for_signatures(session, &token, (Purpose::ChangePassword, user_type, &name))?;
                let public_key =
                    load_public_key(&prompt_for_path(session, "Enter public key PEM file path:")?)?;
                Some(NewSecondFactor { public_key, signed: DigestFile::signed(&signed_path)? })
            }
        };
        approval_option.submit(session)?;
        change_password_of(session, ChangePassword { user_type, name, password, second_factor })?;
        success(user.shown())
    }
}

impl Quorum {
    pub(super) fn run(self, session: &mut Session<'_>) -> CliResult {
        let Self::TokenSign(RegisterCommand::Register { public_key, signed_token }) = self;
        let LoggedInUser { user_type, name } = session.account().ok_or(Refusal::NotLoggedIn)?;
        let (token, signature) = RegistrationFile::signed(&signed_token)?;
        let shown = User::new(&name, user_type);
        let register = RegisterQuorumKey {
            user_type,
            name,
            token,
            signature,
            public_key: load_public_key(&public_key)?,
        };
        session.change(&[], register)?;
        success(shown)
    }
}

fn load_public_key(path: &str) -> Result<Vec<u8>, CliError> {
    public_key::load(path).map_err(|error| CliError(format!("{path}: {error}")))
}
