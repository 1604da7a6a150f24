//! `sign`

use crate::command::{Argument, Kind, Permission};
use crate::kmu::session::{first, states};
use crate::kmu::signing::{MECHANISM, fitting, hash, mechanism};
use crate::kmu::stop::{Printed, Stop, ended};
use crate::kmu::transport::must_be_writable;
use crate::kmu::{Action, Code, Command, Session};
use files::{Readers, write};
use protocol::key::{self, KeyHandle, SignMechanism};

pub(super) static COMMAND: Command = Command {
    name: "sign",
    arguments: &[MESSAGE, KEY, MECHANISM, SIGNATURE],
    summary: "Generates a signature",
    description: "\
Signs a file with one of your private keys or one shared with you. If others must approve the use of the key, this
uses up an approved token of service 5 (USE_KEY) on each HSM.",
    example: "sign -f messageFile -k 7 -m 1 -out signedFile",
    permission: Some(Permission::of::<key::Sign>()),
    build: |given| {
        Ok(Box::new(Sign {
            file: given.text(&MESSAGE)?,
            handle: given.handle(&KEY)?,
            mechanism: mechanism(given)?,
            out: given.text(&SIGNATURE)?,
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
    /// `None` if no supported mechanism has the number.
    mechanism: Option<SignMechanism>,
    out: String,
}

impl Action for Sign {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> Printed {
        let mechanism = fitting(session, self.mechanism, self.handle)?;
        let hash = hash(&self.file, mechanism.hash)?;
        // Before approvals are used up for a signature that cannot be written.
        must_be_writable(&self.out)?;
        let operation = key::Sign { handle: self.handle, mechanism, hash };
        let holders = session.holders(self.handle);
        let scope = if holders.is_empty() { session.everywhere() } else { holders };
        // A change, not a read: it uses up approvals, on every node or on none.
        let answers = match session.change(&scope, operation) {
            Ok(answers) => answers,
            Err(refused) => {
                let against = refused.against();
                return session.build.ended(CALL, Code::of_none(&against), &against);
            }
        };
        let states = states(&answers);
        let code = Code::of_all(&states);
        let Ok(key::Signature(signature)) = first(answers) else {
            return Err(Stop::returned(
                code,
                session.build.returned(CALL, code) + &session.build.status(&states),
            ));
        };
        let written = write(&self.out, &signature, Readers::Everybody);
        let about = match &written {
            Ok(()) => format!("signature is written to file {}", self.out),
            Err(reason) => format!("Failed to write the signature to file {}: {reason}", self.out),
        };
        let text = session.build.signed(&about, code, &states);
        if written.is_ok() { ended(code, text) } else { Err(Stop::Reported { reason: about, text }) }
    }
}

const CALL: &str = "Sign";
