//! The `sign` subcommand, which signs offline without openssl.

use clap::Args;
use client::interrupt::Interrupt;
use protocol::Secret;
use protocol::user::UserType;

use super::text;
use crate::command::CompletionData;
use crate::console::{self, Input};
use crate::signing::approval::Approver;
use crate::signing::private_key::{PrivateKey, PrivateKeyError, PrivateKeyPem};
use crate::signing::public_key;
use crate::signing::sign::SigningJob;

/// Sign a registration token, a token from getToken, or authentication data, without a connection
///
/// The kind of FILE is detected from its contents. A token's signature is written to a file beside it. For
/// authentication data, the signatures and the public key are written into the file itself. openssl produces the same
/// signatures.
#[derive(Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct SignArguments {
    /// The private key: 2048-bit RSA, in PEM. If it is encrypted, you are prompted for the passphrase
    #[arg(long, value_name = "FILE")]
    key: String,

    /// The signature file [default: FILE.sig, with --approval FILE.NAME.sig]
    #[arg(long, value_name = "FILE")]
    out: Option<String>,

    /// Add the signature to this approval file, which is created if it does not exist
    #[arg(long, value_name = "FILE", requires = "approver")]
    approval: Option<String>,

    /// The name of the approving user
    #[arg(long, value_name = "NAME", requires = "approval")]
    approver: Option<String>,

    /// The approver's type: CO or CU
    #[arg(long = "type", value_name = "TYPE", default_value = "CO", requires = "approver", value_parser = approver_type)]
    user_type: UserType,

    /// Also write the public key to this file, in PEM
    #[arg(long, value_name = "FILE")]
    public_key: Option<String>,

    /// The file to sign
    #[arg(value_name = "FILE")]
    file: String,
}

const EXAMPLES: &str = "\
Examples:
  cloudhsm_mgmt_util sign --key o1.key --public-key o1.pub o1.token
  cloudhsm_mgmt_util sign --key o2.key --approval a.txt --approver o2 t
  cloudhsm_mgmt_util sign --key o1.key authdata

Exit codes:
  0  signed
  1  not signed
  2  usage error";

impl SignArguments {
    /// Signs the file, and prints what was signed and where the signature is.
    pub(super) fn run(self) -> Result<(), String> {
        let approver = |name| Approver { user_type: self.user_type, name, file: String::new() };
        let approval = self.approval.zip(self.approver.map(approver));
        let job = SigningJob { file: self.file, out: self.out, approval };
        if let Some(path) = &self.public_key {
            public_key::must_be_free(path).map_err(|reason| format!("cannot write {path}: {reason}"))?;
        }
        let input = job.read().map_err(text)?;
        // Show what will be signed before prompting, because entering the passphrase is the consent to sign it.
        super::print(&input.to_string());
        let key = open(&self.key)?;
        super::print(&job.sign(&input, &key).map_err(text)?);
        if let Some(path) = &self.public_key {
            let pem = key.public_pem().map_err(text)?;
            public_key::write(path, &pem).map_err(|reason| format!("cannot write {path}: {reason}"))?;
            super::print(&format!("Public key written to {path}\n"));
        }
        Ok(())
    }
}

fn open(path: &str) -> Result<PrivateKey, String> {
    let key_error = |error: PrivateKeyError| format!("{path}: {error}");
    let pem = PrivateKeyPem::load(path).map_err(key_error)?;
    let passphrase = if pem.is_encrypted() { Some(prompt_for_passphrase(path)?) } else { None };
    pem.open(passphrase.as_ref()).map_err(key_error)
}

fn prompt_for_passphrase(path: &str) -> Result<Secret, String> {
    let interrupt = Interrupt::default();
    let mut console =
        console::open(super::language(&CompletionData::default()), &interrupt, None).map_err(text)?;
    match console.secret(&format!("Enter pass phrase for {path}:")) {
        Input::Given(secret) => Ok(secret),
        Input::Interrupted | Input::Ended => Err(format!("{path}: no pass phrase")),
    }
}

fn approver_type(word: &str) -> Result<UserType, String> {
    match word {
        "CO" => Ok(UserType::Co),
        "CU" => Ok(UserType::Cu),
        _ => Err("expected CO or CU".to_owned()),
    }
}
