//! The `IsValidKeyHandlefile` command, which tells a real private key file from a fake PEM file.
//!
//! A fake PEM file is a reference to a key in the HSMs. The file has the key's handle and public numbers, but no
//! secret.

use crate::tools::grammar::{Argument, Kind, Permission};
use crate::tools::kmu::stop::{CommandOutput, Stop};
use crate::tools::kmu::transport::read_error;
use crate::tools::kmu::{Action, Code, Command, Intent, Session, Successor};
use protocol::Refusal;
use protocol::attribute::ReadAttributes;
use protocol::key::KeyClass;

pub(super) static COMMAND: Command = Command {
    name: "IsValidKeyHandlefile",
    intent: Intent::Read,
    arguments: &[FILE],
    summary: "Checks if private key file has\n                          an HSM key handle or a real key",
    description: "\
Shows whether a private key file contains a real key, or the handle of a key that you own or that is shared with
you.",
    example: "IsValidKeyHandlefile -f caviumKey.pem",
    successor: Successor::Gone("key reference files cannot be inspected; `key generate-file` creates them"),
    permission: Some(Permission::of::<ReadAttributes>()),
    build: |args| Ok(Box::new(IsValidKeyHandlefile { file: args.text(&FILE)? })),
};

const FILE: Argument = Argument::flag("-f", "private-key-file", Kind::File, "File name")
    .help("private key file, or a file written by getCaviumPrivKey");

struct IsValidKeyHandlefile {
    file: String,
}

impl Action for IsValidKeyHandlefile {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> CommandOutput {
        let reference = key_file::reference(&self.file).map_err(|reason| read_error(&self.file, &reason))?;
        let Some(reference) = reference else {
            return Ok("\nInput key file has real private key\n".to_owned());
        };
        let handle = reference.handle;
        // These errors mean that the user has no key with this handle. Any other error leaves the question open.
        let invalid_handle_codes: [Code; 2] =
            [Refusal::InvalidHandle.into(), Refusal::KeyAccessDenied.into()];
        match session.first_reply(ReadAttributes { handle }) {
            // The handle may belong to a different key by now, or the file may come from another cluster. The key must
            // therefore have the public numbers that are in the file.
            Ok(key) if key.class == KeyClass::Private && reference.matches(&key) => {
                Ok(format!("\nInput file has key handle: {handle}\n"))
            }
            Err(code) if !invalid_handle_codes.contains(&code) => Err(session.build.failed("FindKey", code)),
            Ok(_) | Err(_) => Err(Stop::failed(format!("\nInput file has invalid key handle: {handle}\n"))),
        }
    }
}
