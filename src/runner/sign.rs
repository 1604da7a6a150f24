//! The `#! sign` directive, which signs a file, such as a quorum token, as `cloudhsm_mgmt_util sign` does. A script can
//! thus sign without leaving its session.
//!
//! With `--officer NAME`, the directive signs with that officer's throw-away key, which is generated on first use and
//! is only for test clusters.

use std::sync::Arc;

use clap::Parser;

use super::{Runner, RunnerError};
use crate::signing::private_key::{PrivateKey, PrivateKeyError, PrivateKeyPem};
use crate::signing::request::{NAMED, RequestError, SignOptions};
use crate::signing::throwaway::{self, ThrowawayError};
use files::{AccessError, Content};
use protocol::user::is_name;

#[derive(Parser)]
#[command(disable_help_flag = true, no_binary_name = true)]
struct SignDirective {
    /// A private key file, which is not encrypted.
    #[arg(long, value_name = "FILE", required_unless_present = "officer", conflicts_with = "officer")]
    key: Option<String>,

    /// The owner of a throw-away key.
    #[arg(long, value_name = "NAME", group = NAMED, value_parser = officer_name)]
    officer: Option<String>,

    #[command(flatten)]
    options: SignOptions,
}

#[derive(Debug, thiserror::Error)]
enum SignDirectiveError {
    #[error("a quotation mark is missing")]
    Quotation,
    #[error("{}", summary(.0))]
    Usage(#[from] clap::Error),
    #[error("{0}: {1}")]
    Key(String, PrivateKeyError),
    #[error("{0}: is encrypted, and a directive cannot prompt; --officer NAME signs with a throw-away key")]
    Encrypted(String),
    #[error("cannot write {0}: {1}")]
    Token(String, AccessError),
    #[error(transparent)]
    Throwaway(#[from] ThrowawayError),
    #[error(transparent)]
    Request(#[from] RequestError),
}

impl Runner {
    /// Runs the directive, given the text after `#! sign`. Returns a report with one line for each file written.
    pub(super) fn sign(&self, line: &str) -> Result<String, RunnerError> {
        self.clusters
            .protection
            .apply(|| self.run_sign(line))
            .map_err(|error| RunnerError::Sign(Box::new(error)))
    }

    fn run_sign(&self, line: &str) -> Result<String, SignDirectiveError> {
        let SignDirective { key, officer, mut options } = parse(line)?;
        let key = match &officer {
            Some(name) => throwaway::key(name, self.clusters.directory.as_deref())?,
            None => Arc::new(load_unencrypted_key(&key.unwrap_or_default())?),
        };
        // With `--public-key`, the officer is about to register the key, and signs a registration token for that. The
        // token is any file that the officer chooses. No command writes it, so it is created here if it is missing.
        if let Some(name) = officer.as_ref().filter(|_| options.public_key.is_some())
            && !files::exists(&options.file)
        {
            files::write(&options.file, format!("registration of {name}\n").as_bytes(), Content::Public)
                .map_err(|reason| SignDirectiveError::Token(options.file.clone(), reason))?;
        }
        options.key_owner = officer;
        Ok(options.read()?.sign(&key)?)
    }
}

/// Fails if the text after `#! sign` has a usage error.
pub(super) fn validate(line: &str) -> Result<(), RunnerError> {
    parse(line).map(drop).map_err(|error| RunnerError::Sign(Box::new(error)))
}

fn parse(line: &str) -> Result<SignDirective, SignDirectiveError> {
    let words = shlex::split(line).ok_or(SignDirectiveError::Quotation)?;
    Ok(SignDirective::try_parse_from(words)?)
}

fn load_unencrypted_key(path: &str) -> Result<PrivateKey, SignDirectiveError> {
    let failed = |error| SignDirectiveError::Key(path.to_owned(), error);
    let pem = PrivateKeyPem::load(path).map_err(failed)?;
    if pem.is_encrypted() {
        return Err(SignDirectiveError::Encrypted(path.to_owned()));
    }
    pem.open(None).map_err(failed)
}

fn officer_name(word: &str) -> Result<String, &'static str> {
    if is_name(word) { Ok(word.to_owned()) } else { Err("not a user name") }
}

/// Returns the first paragraph of a usage error, on one line.
fn summary(error: &clap::Error) -> String {
    let text = error.render().to_string();
    let paragraph = text.trim_start_matches("error:").split("\n\n").next().unwrap_or_default();
    let words: Vec<&str> = paragraph.split_whitespace().collect();
    format!("{}; the form is: #! sign --officer NAME | --key FILE [OPTIONS] FILE", words.join(" "))
}
