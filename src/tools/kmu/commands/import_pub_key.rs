//! The `importPubKey` command, which imports a public key from a PEM file.

use crate::tools::grammar::{Argument, Kind, Permission};
use crate::tools::kmu::create::{Details, KeyReport};
use crate::tools::kmu::stop::CommandOutput;
use crate::tools::kmu::template::{ID, LABEL, MINIMUM, SESSION, TIMEOUT, Template};
use crate::tools::kmu::transport::read_error;
use crate::tools::kmu::{Action, Command, Intent, Session, Successor};
use crate::tools::outcome::Origin;
use client::dispatch::logged_in_first;
use key_file::{UnsupportedKeyError, public_key};
use protocol::key::{self, CreatePublicKey, PublicKeyInfo};

pub(super) static COMMAND: Command = Command {
    name: "importPubKey",
    intent: Intent::Change,
    arguments: &[LABEL, FILE, ID, MINIMUM, SESSION, TIMEOUT],
    summary: "Imports RSA/DSA/EC Public key",
    description: "\
Imports a public key from a PEM file, and copies it to all HSMs under the same handle. Every CU can use it.",
    example: "importPubKey -l importedPublicKey -f public.pem",
    successor: Successor::Is("key import pem --path <key-file> --label <label> --key-type-class <class>"),
    permission: Some(Permission::of::<CreatePublicKey>()),
    build: |args| Ok(Box::new(ImportPubKey { file: args.text(&FILE)?, template: Template::parse(args)? })),
};

const FILE: Argument =
    Argument::flag("-f", "key-file", Kind::File, "File name").help("file with the key in PEM");

struct ImportPubKey {
    file: String,
    template: Template,
}

impl Action for ImportPubKey {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> CommandOutput {
        session.result.record_origin(Origin::Input);
        let key = public_key(&self.file).map_err(|reason| read_error(&self.file, &reason))?;
        // An unsupported key is still sent, so that the output shows the HSM's error. The reason follows as a hint.
        let unsupported = UnsupportedKeyError::of_public_key(&key);
        let operation = |template: key::Template| CreatePublicKey {
            key: PublicKeyInfo(key),
            label: template.label,
            id: template.id,
            lifetime: template.lifetime,
        };
        let report =
            KeyReport { call: "CreatePublicKey", details: Details::UnindentedKey("Public Key Handle: ") };
        let candidates = logged_in_first(&session.cluster);
        let output = self.template.run(session, &candidates, operation, |handle| vec![*handle], report);
        output.map_err(|stop| {
            stop.with_cause(session, unsupported.map(|unsupported| format!("{}: {unsupported}", self.file)))
        })
    }
}
