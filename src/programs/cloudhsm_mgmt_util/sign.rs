//! The `sign` subcommand, which signs offline without openssl.

use clap::Args;
use clap::error::ErrorKind;
use client::interrupt::Interrupt;
use protocol::Secret;

use crate::programs::error::ProgramError;
use crate::signing::private_key::{PrivateKey, PrivateKeyPem};
use crate::signing::request::SignOptions;
use crate::tools::Tool;
use crate::tools::grammar::CompletionData;
use crate::ui::sanitize::printed;
use crate::ui::{self, Input};

/// Sign a registration token, a quorum token or authentication data of any of the tools, without a connection
///
/// The kind of FILE is detected from its contents. A token's signature is written to a file beside it. For
/// authentication data, the signatures and the public key are written into the file itself. The token files of
/// cloudhsm-cli also hold their own signatures. openssl produces the same signatures.
///
/// A script or a transcript signs with the directive `#! sign`, which has these options. On a test cluster, it also takes
/// `--officer NAME` in place of --key, for a throw-away key.
#[derive(Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct SignArguments {
    /// The private key: 2048-bit RSA, in PEM. If it is encrypted, you are prompted for the passphrase
    #[arg(long, value_name = "FILE", value_hint = clap::ValueHint::FilePath)]
    key: String,

    #[command(flatten)]
    options: SignOptions,
}

const EXAMPLES: &str = "\
Examples:
  cloudhsm_mgmt_util sign --key o1.key --public-key o1.pub o1.token
  cloudhsm_mgmt_util sign --key o2.key --approval a.txt --approver o2 t
  cloudhsm_mgmt_util sign --key o1.key authdata
  cloudhsm_mgmt_util sign --key o2.key --approver o2 token.json

Exit codes:
  0  signed
  1  not signed
  2  usage error";

impl SignArguments {
    /// Signs the file, and prints what was signed and where the signature is.
    pub(super) fn run(self) -> Result<(), ProgramError> {
        let request = match self.options.read() {
            Err(error) if error.is_usage() => {
                clap::Error::raw(ErrorKind::MissingRequiredArgument, format!("{error}\n")).exit()
            }
            request => request?,
        };
        // Show what will be signed before prompting, because entering the passphrase is the consent to sign it.
        super::print(&printed(&request.to_string()));
        super::print(&request.sign(&load_private_key(&self.key)?)?);
        Ok(())
    }
}

fn load_private_key(path: &str) -> Result<PrivateKey, ProgramError> {
    let key_error = |cause| ProgramError::PrivateKey { path: path.to_owned(), cause };
    let pem = PrivateKeyPem::load(path).map_err(key_error)?;
    let passphrase = if pem.is_encrypted() { Some(prompt_for_passphrase(path)?) } else { None };
    pem.open(passphrase.as_ref()).map_err(key_error)
}

fn prompt_for_passphrase(path: &str) -> Result<Secret, ProgramError> {
    let interrupt = Interrupt::default();
    let mut console = ui::open_for_command(Tool::Cmu.language(&CompletionData::default()), &interrupt, None)?;
    match console.secret(&format!("Enter pass phrase for {path}:")) {
        Input::Given(secret) => Ok(secret),
        Input::Interrupted | Input::Ended => Err(ProgramError::NoPassphrase { path: path.to_owned() }),
    }
}
