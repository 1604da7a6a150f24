//! The options and the work that the `sign` subcommand shares with `#! sign`, its counterpart in scripts.
//!
//! Signing has two steps. [`SignOptions::read`] makes all checks that need no key, so that errors come before a
//! passphrase is asked for. [`SignRequest::sign`] then writes the files.

use std::fmt;

use clap::{ArgGroup, Args};

use super::approval::Approver;
use super::cli_job::{CliJob, CliJobError};
use super::private_key::{PrivateKey, PrivateKeyError};
use super::sign::{SignError, SigningInput, SigningJob, is_same_destination, read_input};
use super::{cli_file, public_key};
use files::{OverwriteError, Text};
use protocol::quorum::Token;
use protocol::user::UserType;

/// The ID of clap's group of the options that name the approver: `--approver`, and `--officer` of `#! sign`.
pub(crate) const NAMED: &str = "named";

// No doc comment: clap would make it the description of the subcommand.
#[derive(Args)]
#[command(group = ArgGroup::new(NAMED).multiple(true))]
pub(crate) struct SignOptions {
    /// The signature file [default: FILE.sig, with --approval FILE.NAME.sig], or the signed copy of a file of
    /// cloudhsm-cli
    #[arg(long, value_name = "FILE", value_hint = clap::ValueHint::FilePath)]
    out: Option<String>,

    /// Add the signature to this approval file, which is created if it does not exist
    #[arg(long, value_name = "FILE", requires = NAMED, value_hint = clap::ValueHint::FilePath)]
    approval: Option<String>,

    /// The name of the approving user
    #[arg(long, value_name = "NAME", group = NAMED)]
    approver: Option<String>,

    /// The approver's type: CO or CU [default: CU for the token of a key, and otherwise CO]
    #[arg(long = "type", value_name = "TYPE", requires = NAMED, value_parser = approver_type)]
    user_type: Option<UserType>,

    /// Also write the public key to this file, in PEM
    #[arg(long, value_name = "FILE", value_hint = clap::ValueHint::FilePath)]
    pub(crate) public_key: Option<String>,

    /// The file to sign
    #[arg(value_name = "FILE", value_hint = clap::ValueHint::FilePath)]
    pub(crate) file: String,

    /// The user of `#! sign --officer`. This user is the approver if the file needs one and `--approver` is not given.
    #[arg(skip)]
    pub(crate) key_owner: Option<String>,
}

/// A file that has been read, and whose signature can be written. It displays as what the officer is about to sign.
pub(crate) struct SignRequest {
    job: Job,
    public_key: Option<String>,
}

enum Job {
    /// A file of the older tools, `cloudhsm_mgmt_util` and `key_mgmt_util`.
    Legacy(SigningJob, SigningInput),
    /// A file of `cloudhsm-cli`.
    Cli(CliJob),
}

#[derive(Debug, thiserror::Error)]
pub(crate) enum RequestError {
    #[error(transparent)]
    Legacy(#[from] SignError),
    #[error(transparent)]
    Cli(#[from] CliJobError),
    #[error(transparent)]
    Key(#[from] PrivateKeyError),
    #[error("cannot write {0}: {1}")]
    PublicKey(String, OverwriteError),
    #[error("--approver needs --approval <FILE>, except for a quorum token of cloudhsm-cli")]
    NoApprovalFile,
    #[error("{0}: not a quorum token, so it has no approver")]
    NotForApproval(String),
    #[error("{0}: the signatures go into one file; name it with either --out or --approval")]
    TwoDestinations(String),
    #[error("--public-key {0}: that is the file for the signature")]
    SameDestination(String),
}

impl SignOptions {
    /// Reads the file, and checks everything that does not need the key.
    pub(crate) fn read(self) -> Result<SignRequest, RequestError> {
        // Read it only once, because it may be a pipe.
        let content = read_input(&self.file)?;
        let job = match Text::decode(&content) {
            Ok(text) if cli_file::is_cli_file(&text) => self.cli_job(&text)?,
            Ok(_) | Err(_) => self.legacy_job(content)?,
        };
        if let Some(path) = &self.public_key {
            public_key::must_be_free(path).map_err(|reason| RequestError::PublicKey(path.clone(), reason))?;
            let out = match &job {
                Job::Legacy(job, SigningInput::Tokens(..) | SigningInput::Registration(_)) => {
                    Some(job.signature_file())
                }
                Job::Legacy(_, SigningInput::AuthData(_)) | Job::Cli(_) => self.out.clone(),
            };
            if out.iter().chain(&self.approval).any(|other| is_same_destination(path, other)) {
                return Err(RequestError::SameDestination(path.clone()));
            }
        }
        Ok(SignRequest { job, public_key: self.public_key })
    }

    fn cli_job(&self, text: &str) -> Result<Job, RequestError> {
        if self.out.is_some() && self.approval.is_some() {
            return Err(RequestError::TwoDestinations(self.file.clone()));
        }
        // These files hold their own signatures, so by default the signed file replaces the unsigned one.
        let out = self.out.as_ref().or(self.approval.as_ref()).unwrap_or(&self.file);
        let job = CliJob::parse(&self.file, text, out, self.approver(cli_file::is_for_key(text)))?;
        if !job.is_approval() && (self.approver.is_some() || self.approval.is_some()) {
            return Err(RequestError::NotForApproval(self.file.clone()));
        }
        Ok(Job::Cli(job))
    }

    fn legacy_job(&self, content: Vec<u8>) -> Result<Job, RequestError> {
        let is_for_key = Token::parse_file(&content)
            .is_ok_and(|tokens| tokens.iter().any(|it| it.about.service.is_of_key()));
        let approval = self.approval.clone().zip(self.approver(is_for_key));
        let job = SigningJob { file: self.file.clone(), out: self.out.clone(), approval };
        let input = job.parse(content)?;
        if self.approver.is_some() && self.approval.is_none() {
            return Err(RequestError::NoApprovalFile);
        }
        Ok(Job::Legacy(job, input))
    }

    /// Returns the approver, if one is known. The path of the signature file is left empty, for signing to fill in.
    fn approver(&self, is_for_key: bool) -> Option<Approver> {
        let name = self.approver.as_ref().or(self.key_owner.as_ref())?;
        // A key's own users approve its tokens.
        let user_type = self.user_type.unwrap_or(if is_for_key { UserType::Cu } else { UserType::Co });
        Some(Approver { user_type, name: name.clone(), file: String::new() })
    }
}

impl SignRequest {
    /// Signs, and returns a report with one line for each file written.
    pub(crate) fn sign(self, key: &PrivateKey) -> Result<String, RequestError> {
        let report = match self.job {
            Job::Legacy(job, input) => job.sign(&input, key)?,
            Job::Cli(job) => job.sign(key)?,
        };
        let Some(path) = self.public_key else { return Ok(report) };
        public_key::write(&path, &key.public_pem()?)
            .map_err(|reason| RequestError::PublicKey(path.clone(), reason))?;
        Ok(format!("{report}Public key written to {path}\n"))
    }
}

impl RequestError {
    /// Returns whether an option is missing.
    pub(crate) fn is_usage(&self) -> bool {
        matches!(self, Self::NoApprovalFile | Self::Cli(CliJobError::NoApprover(_)))
    }
}

impl fmt::Display for SignRequest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.job {
            Job::Legacy(_, input) => input.fmt(f),
            Job::Cli(job) => job.fmt(f),
        }
    }
}

fn approver_type(word: &str) -> Result<UserType, &'static str> {
    match word {
        "CO" | "admin" => Ok(UserType::Co),
        "CU" | "crypto-user" => Ok(UserType::Cu),
        _ => Err("expected CO or CU"),
    }
}
