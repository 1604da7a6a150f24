//! The `sign` command, which signs a file with a private key in the HSMs.

use crate::tools::grammar::{Argument, Kind, Permission};
use crate::tools::kmu::session::{first, states};
use crate::tools::kmu::signing::{MECHANISM, checked_mechanism, hash, mechanism};
use crate::tools::kmu::stop::{CommandOutput, Stop, finish};
use crate::tools::kmu::transport::{check_no_private_key, check_writable, keep_input};
use crate::tools::kmu::{Action, Code, Command, Intent, Session, Successor};
use files::Content;
use key_file::write;
use protocol::key::{self, KeyHandle, SignMechanism};

pub(super) static COMMAND: Command = Command {
    name: "sign",
    intent: Intent::Read,
    arguments: &[MESSAGE, KEY, MECHANISM, SIGNATURE],
    summary: "Generates a signature",
    description: "\
Signs a file with a private key that you own or that is shared with you. If the key needs approvals, this consumes
an approved token for service 5 (USE_KEY) on each HSM.",
    example: "sign -f messageFile -k 7 -m 1 -out signedFile",
    successor: Successor::Is("crypto sign <mechanism> --key-filter key-reference=<handle> --data-path <message file>"),
    permission: Some(Permission::of::<key::Sign>()),
    build: |args| {
        Ok(Box::new(Sign {
            file: args.text(&MESSAGE)?,
            handle: args.handle(&KEY)?,
            mechanism: mechanism(args)?,
            out: args.text(&SIGNATURE)?,
        }))
    },
};

const MESSAGE: Argument =
    Argument::flag("-f", "message file", Kind::File, "Message file").help("file to be signed");
const KEY: Argument =
    Argument::flag("-k", "private key handle", Kind::Handle, "Private Key").help("handle of the key");
const SIGNATURE: Argument = Argument::flag("-out", "signature file", Kind::File, "Signature File")
    .help("file to write the signature to");

struct Sign {
    file: String,
    handle: KeyHandle,
    /// The mechanism, or `None` if its number is not supported.
    mechanism: Option<SignMechanism>,
    out: String,
}

impl Action for Sign {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> CommandOutput {
        let mechanism = checked_mechanism(session, self.mechanism, self.handle)?;
        let hash = hash(&self.file, mechanism.hash)?;
        // Signing may use up other users' approvals. Check the file first, so that they are not spent on a signature
        // that cannot be written.
        check_writable(&self.out)?;
        check_no_private_key(&self.out)?;
        keep_input(&self.file, &self.out)?;

        // Record what the signature depends on: the key and, for some schemes, randomness.
        session.result.record_signing(mechanism.scheme, self.handle);
        let operation = key::Sign { handle: self.handle, mechanism, hash };
        let nodes = session.holders_or_all(self.handle);

        // Signing uses up an approved token on each HSM, if the key needs approvals. That must happen on every HSM or
        // on none, so the request is sent as a change, which is made only if no HSM rejects it.
        let responses = match session.change(&nodes, operation) {
            Ok(responses) => responses,
            Err(refused) => {
                let rejections = refused.rejections();
                return session.build.finish(CALL, Code::of_none(&rejections), &rejections);
            }
        };

        let states = states(&responses);
        let code = Code::of_all(&states);
        // One HSM's signature is enough to write the file, although the command still fails if another HSM has failed.
        let Ok(key::Signature(signature)) = first(responses) else {
            return Err(Stop::returned(
                code,
                session.build.returned(CALL, code) + &session.build.status(&states),
            ));
        };

        let written = write(&self.out, &signature, Content::Public);
        let message = match &written {
            Ok(()) => format!("signature is written to file {}", self.out),
            Err(reason) => format!("Failed to write the signature to file {}: {reason}", self.out),
        };
        let text = session.build.signed(&message, code, &states);
        if written.is_ok() { finish(code, text) } else { Err(Stop::Reported { reason: message, text }) }
    }
}

/// The call of AWS's library that the command's result line names.
const CALL: &str = "Sign";
