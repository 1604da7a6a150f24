//! The `verify` command of `key_mgmt_util` (KMU), which verifies a file's signature with a public key in the HSMs.

use crate::tools::grammar::{Argument, KeyOfPair, Kind, Permission};
use crate::tools::kmu::frame::line;
use crate::tools::kmu::signing::{MECHANISM, checked_mechanism, hash, mechanism};
use crate::tools::kmu::stop::{CommandOutput, Stop};
use crate::tools::kmu::transport::read_file;
use crate::tools::kmu::{Action, Code, Command, Intent, Session, Successor};
use protocol::Refusal;
use protocol::key::{KeyHandle, SignMechanism, Verify as Operation};

pub(super) static COMMAND: Command = Command {
    name: "verify",
    intent: Intent::Read,
    arguments: &[MESSAGE, SIGNATURE, KEY, MECHANISM],
    summary: "Verifies a signature",
    description: "Verifies a file's signature with any user's public key.",
    example: "verify -f messageFile -s signedFile -k 6 -m 1",
    successor: Successor::Is(
        "crypto verify <mechanism> --key-filter key-reference=<handle> --data-path <message-file>",
    ),
    permission: Some(Permission::of::<Operation>()),
    build: |args| {
        Ok(Box::new(Verify {
            file: args.text(&MESSAGE)?,
            signature: args.text(&SIGNATURE)?,
            handle: args.handle(&KEY)?,
            mechanism: mechanism(args)?,
        }))
    },
};

const MESSAGE: Argument =
    Argument::flag("-f", "message-file", Kind::File, "Message file").help("file that was signed");
const SIGNATURE: Argument =
    Argument::flag("-s", "signature-file", Kind::File, "Signature file").help("file with the signature");
const KEY: Argument = Argument::flag("-k", "public-key-handle", Kind::Handle, "Private Key")
    .help("handle of the public key")
    .taking(KeyOfPair::Public);

struct Verify {
    file: String,
    signature: String,
    handle: KeyHandle,
    /// The mechanism, or `None` if its number is not supported.
    mechanism: Option<SignMechanism>,
}

/// The call of AWS's library that the command's result line names.
const CALL: &str = "Verify";

/// The maximum size of a signature file, in bytes.
const MAX_SIGNATURE: u64 = 4096;

impl Action for Verify {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> CommandOutput {
        let mechanism = checked_mechanism(session, self.mechanism, self.handle)?;
        let hash = hash(&self.file, mechanism.hash)?;
        let signature = read_file(&self.signature, MAX_SIGNATURE)?;
        // Any node's response will do, because they all hold the same key.
        let verify = Operation { handle: self.handle, mechanism, hash, signature };
        match session.first_reply(verify) {
            Ok(()) => Ok(session.build.verified() + &session.build.returned(CALL, Code::SUCCESS)),
            // For a bad signature, AWS's KMU prints the code and its message on separate lines.
            Err(code) if code == Refusal::BadSignature.into() => {
                let code_line = format!("Cfm3{CALL} returned: 0x{:02x}", code.0);
                Err(Stop::returned(code, line(&code_line) + &line(code.meaning())))
            }
            Err(code) => Err(session.build.failed(CALL, code)),
        }
    }
}
