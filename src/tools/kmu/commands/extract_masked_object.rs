//! The `extractMaskedObject` command, which saves a key in a file as a masked object.
//!
//! A masked object is a key with its attributes, encrypted so that only HSMs of the same clone family can read it. That
//! family is a cluster and its clones.

use crate::tools::grammar::{Argument, Kind, Permission};
use crate::tools::kmu::frame::line;
use crate::tools::kmu::stop::{CommandOutput, Stop};
use crate::tools::kmu::{Action, Code, Command, Intent, Session, Successor};
use files::Content;
use key_file::write;
use protocol::key::KeyHandle;
use protocol::masked::{ExtractKey, MaskedObject};

pub(super) static COMMAND: Command = Command {
    name: "extractMaskedObject",
    intent: Intent::Read,
    arguments: &[KEY, FILE],
    summary: "Extracts a masked object",
    description: "\
Writes a key with its attributes, owner and sharing to a file, encrypted for the HSMs of this clone family.",
    example: "extractMaskedObject -o 6 -out maskedObj",
    successor: Successor::NO_MANUAL_COPY,
    permission: Some(Permission::of::<ExtractKey>()),
    build: |args| Ok(Box::new(ExtractMaskedObject { handle: args.handle(&KEY)?, file: args.text(&FILE)? })),
};

const KEY: Argument =
    Argument::flag("-o", "object-handle", Kind::Handle, "Object handle").help("handle of the key");
const FILE: Argument =
    Argument::flag("-out", "object-file", Kind::File, "Masked Object File").help("file to write to");

struct ExtractMaskedObject {
    handle: KeyHandle,
    file: String,
}

/// The call of AWS's library that the command's result line names.
const CALL: &str = "ExtractMaskedObject";

impl Action for ExtractMaskedObject {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> CommandOutput {
        // The masked object from any HSM will do, because they all hold the same key.
        let reply = session.first_reply(ExtractKey { handle: self.handle });
        let MaskedObject(object) = reply.map_err(|code| session.build.failed(CALL, code))?;
        write(&self.file, &object, Content::WrappedKey).map_err(|reason| {
            let failed = "\n\tFailed to write masked object to a file. \n";
            Stop::failed(failed.to_owned() + &line(&format!("{}: {reason}", self.file)))
        })?;
        let message = format!("\nObject was masked and written to file \"{}\"\n", self.file);
        Ok(message + &session.build.returned(CALL, Code::SUCCESS))
    }
}
