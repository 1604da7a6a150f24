//! The `registerQuorumPubKey` command.

use crate::signing::{public_key, signature_file};
use crate::tools::cmu::arguments::rules::check_known_type;
use crate::tools::cmu::arguments::{USER_NAME, USER_TYPE};
use crate::tools::cmu::caution::confirm_with_banner;
use crate::tools::cmu::fan_out::change::Change;
use crate::tools::cmu::{Action, Command, Intent, Session, Stop, Successor, SyntaxCheck};
use crate::tools::grammar::{Argument, Kind, Permission};
use files::{AccessError, read};
use protocol::quorum::{MAX_REGISTRATION_TOKEN, RegisterQuorumKey, Token};
use protocol::user::UserType;

pub(super) static COMMAND: Command = Command {
    name: "registerQuorumPubKey",
    intent: Intent::Change,
    arguments: &[USER_TYPE, USER_NAME, TOKEN, SIGNATURE, PUBLIC_KEY],
    summary: "Register the public key for your approvals",
    description: "\
Registers a public key (2048-bit RSA, in PEM) for the logged-in user on every server, or in server mode on the
selected one. It replaces any earlier key. No two users may have the same key. To change the key of a second factor,
use changePswd -2fa instead.

The registration token is any file of 1 to 245 bytes. Its signature proves that you have the private key; create it
with openssl dgst -sha256 -sign, or with cloudhsm_mgmt_util sign.",
    example: "registerQuorumPubKey CO officer1 officer1.token officer1.token.sig officer1.pub",
    successor: Successor::Is("user change-quorum token-sign register --public-key <public-key> --signed-token <token>"),
    permission: Some(Permission::of::<RegisterQuorumKey>()),
    build: |args| {
        Ok(Box::new(RegisterQuorumPubKey {
            type_word: args.text(&USER_TYPE)?,
            name: args.text(&USER_NAME)?,
            token: args.text(&TOKEN)?,
            signature: args.text(&SIGNATURE)?,
            public_key: args.text(&PUBLIC_KEY)?,
        }))
    },
};

const TOKEN: Argument = Argument::word("registration-token", Kind::File);
const SIGNATURE: Argument = Argument::word("signed-registration-token", Kind::File);
const PUBLIC_KEY: Argument = Argument::word("public-key", Kind::File);

struct RegisterQuorumPubKey {
    type_word: String,
    name: String,
    /// The paths of the three files.
    token: String,
    signature: String,
    public_key: String,
}

impl Action for RegisterQuorumPubKey {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> Result<(), Stop> {
        let operation = self.read_files().map_err(Stop::failed)?;
        confirm_with_banner(session)?;
        let Self { type_word, name, token, signature, public_key } = *self;
        let repeat_line = format!("{} {type_word} {name} {token} {signature} {public_key}", COMMAND.name);
        let verify_command = "listUsers";
        Change::new(COMMAND.name, repeat_line, verify_command).run(session, operation)
    }

    fn check(&self, check: &mut SyntaxCheck) -> Result<(), Stop> {
        check.confirm()?;
        check_known_type(&self.type_word)
    }
}

impl RegisterQuorumPubKey {
    /// Reads the three files. The error names the file that cannot be used.
    fn read_files(&self) -> Result<RegisterQuorumKey, String> {
        Ok(RegisterQuorumKey {
            user_type: UserType::parse(&self.type_word),
            name: self.name.clone(),
            token: registration_token(&self.token).map_err(|reason| format!("{}: {reason}", self.token))?,
            signature: signature_file::load(&self.signature)
                .map_err(|reason| format!("{}: {reason}", self.signature))?,
            public_key: public_key::load(&self.public_key)
                .map_err(|reason| format!("{}: {reason}", self.public_key))?,
        })
    }
}

/// Reads a registration token, which is a small file that the user has signed to prove that they have the private key.
/// A token from `getToken` is rejected, because a signature of that token would also approve an operation.
fn registration_token(path: &str) -> Result<Vec<u8>, RegistrationTokenError> {
    let limit = u64::try_from(MAX_REGISTRATION_TOKEN).unwrap_or(u64::MAX);
    match read(path, limit)? {
        token if token.is_empty() => Err(RegistrationTokenError::Empty),
        token if Token::begins(&token) => Err(RegistrationTokenError::Token),
        token => Ok(token),
    }
}

/// An error in a registration token file.
#[derive(Debug, thiserror::Error)]
enum RegistrationTokenError {
    #[error(transparent)]
    Unreadable(#[from] AccessError),
    #[error("empty; a registration token has 1 to {MAX_REGISTRATION_TOKEN} bytes")]
    Empty,
    #[error("a token from getToken; a registration token is a file of your own choice")]
    Token,
}
