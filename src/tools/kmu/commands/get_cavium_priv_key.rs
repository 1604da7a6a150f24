//! The `getCaviumPrivKey` command, which writes a fake PEM file for a private key.
//!
//! A fake PEM file looks like a private key, but holds the key's handle in place of its secret numbers.

use crate::tools::grammar::{Argument, Kind, Permission};
use crate::tools::kmu::stop::CommandOutput;
use crate::tools::kmu::transport::{check_writable, write_error, write_output};
use crate::tools::kmu::{Action, Code, Command, Intent, Session, Successor};
use files::Content;
use key_file::{check_referable, fake_pem};
use protocol::Refusal;
use protocol::attribute::ReadAttributes;
use protocol::key::{KeyClass, KeyHandle};

pub(super) static COMMAND: Command = Command {
    name: "getCaviumPrivKey",
    intent: Intent::Read,
    arguments: &[KEY, OUT],
    summary: "Saves an RSA private key handle\n                          in fake PEM format",
    description: "\
Writes the handle of an RSA or EC private key to a file that looks like a private key in PEM. The file contains the
real public values, but the private key does not leave the HSM.",
    example: "getCaviumPrivKey -k 15 -out cavKey.pem",
    successor: Successor::Is("key generate-file --encoding reference-pem --path <file> --filter key-reference=<handle>"),
    permission: Some(Permission::of::<ReadAttributes>()),
    build: |args| Ok(Box::new(GetCaviumPrivKey { handle: args.handle(&KEY)?, out: args.text(&OUT)? })),
};

const KEY: Argument =
    Argument::flag("-k", "private-key-handle", Kind::Handle, "Key handle").help("handle of the private key");
const OUT: Argument =
    Argument::flag("-out", "fake-PEM-file", Kind::File, "Key File").help("file to write the handle to");

struct GetCaviumPrivKey {
    handle: KeyHandle,
    out: String,
}

impl Action for GetCaviumPrivKey {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> CommandOutput {
        check_writable(&self.out)?;
        let reply = session.first_reply(ReadAttributes { handle: self.handle });
        let failed = |code| session.build.failed(COMMAND.name, code);
        let attributes = reply.map_err(failed)?;
        let text = match fake_pem::encode(self.handle, &attributes) {
            Some(text) if attributes.class == KeyClass::Private => text,
            // The key is not private, or is of a type that has no fake PEM form.
            Some(_) | None => return Err(failed(Refusal::KeyUnfit.into())),
        };
        check_referable(&self.out, &attributes).map_err(|reason| write_error(&self.out, &reason))?;
        write_output(&self.out, text.as_bytes(), Content::Public)?;
        let message = format!("\nPrivate Key Handle is written to {} in fake PEM format\n", self.out);
        Ok(message + &session.build.returned(COMMAND.name, Code::SUCCESS))
    }
}
