//! The `exportPubKey` command, which writes a public key to a file.

use crate::tools::grammar::{Argument, KeyOfPair, Kind, Permission};
use crate::tools::kmu::stop::CommandOutput;
use crate::tools::kmu::transport::{check_writable, write_output};
use crate::tools::kmu::{Action, Code, Command, Intent, Session, Successor};
use crate::tools::outcome::Origin;
use files::Content;
use protocol::key::{KeyHandle, PublicKeyInfo, ReadPublicKey};

pub(super) static COMMAND: Command = Command {
    name: "exportPubKey",
    intent: Intent::Read,
    arguments: &[KEY, OUT],
    summary: "Exports RSA/DSA/EC Public key",
    description: "Writes any user's public key to a file in PEM.",
    example: "exportPubKey -k 10 -out public.pem",
    successor: Successor::Is(
        "key generate-file --encoding pem --path <key-file> --filter key-reference=<handle>",
    ),
    permission: Some(Permission::of::<ReadPublicKey>()),
    build: |args| Ok(Box::new(ExportPubKey { handle: args.handle(&KEY)?, out: args.text(&OUT)? })),
};

const KEY: Argument = Argument::flag("-k", "public-key-handle", Kind::Handle, "Key handle")
    .help("handle of the key to be exported")
    .taking(KeyOfPair::Public);
const OUT: Argument =
    Argument::flag("-out", "key-file", Kind::File, "Key File").help("file to write the key to");

struct ExportPubKey {
    handle: KeyHandle,
    out: String,
}

/// The call of AWS's library that the command's result line names.
const CALL: &str = "ExportPubKey";

impl Action for ExportPubKey {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> CommandOutput {
        session.result.record_origin(Origin::Key(self.handle));
        check_writable(&self.out)?;
        // Any node's response will do, because they all hold the same key.
        let reply = session.first_reply(ReadPublicKey { handle: self.handle });
        let PublicKeyInfo(der) = reply.map_err(|code| session.build.failed(CALL, code))?;
        write_output(&self.out, key_file::encode("PUBLIC KEY", &der).as_bytes(), Content::Public)?;
        let message = format!("\nPEM formatted public key is written to {}\n", self.out);
        Ok(message + &session.build.returned(CALL, Code::SUCCESS))
    }
}
