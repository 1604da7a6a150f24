//! The `genDSAKeyPair` command, which generates a DSA key pair.

use crate::tools::grammar::{Argument, Kind, Permission};
use crate::tools::kmu::attest::ATTEST;
use crate::tools::kmu::create::{Details, KeyReport};
use crate::tools::kmu::stop::CommandOutput;
use crate::tools::kmu::template::{ID, LABEL, M_VALUE, MINIMUM, NEX, SESSION, TIMEOUT, Template, USERS};
use crate::tools::kmu::{Action, Command, Intent, Session, Successor};
use protocol::key::{GenerateKey, KeySpec};

pub(super) static COMMAND: Command = Command {
    name: "genDSAKeyPair",
    intent: Intent::Generate,
    arguments: &[MODULUS, LABEL, ID, MINIMUM, M_VALUE, NEX, SESSION, TIMEOUT, USERS, ATTEST],
    summary: "Generates a DSA Key Pair",
    description: "\
Generates a DSA key pair on one HSM, and copies it to the others under the same handles.",
    example: "genDSAKeyPair -m 2048 -l DSA",
    successor: Successor::Gone("DSA keys are not supported"),
    permission: Some(Permission::of::<GenerateKey>()),
    build: |args| {
        Ok(Box::new(GenDsaKeyPair { bits: args.number(&MODULUS)?, template: Template::parse(args)? }))
    },
};

const MODULUS: Argument =
    Argument::flag("-m", "modulus length", Kind::Number, "Modulus size").help("in bits: 2048");

struct GenDsaKeyPair {
    bits: u32,
    template: Template,
}

impl Action for GenDsaKeyPair {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> CommandOutput {
        // For DSA, every sample of AWS's output has a colon after the call's name: `Cfm3GenerateKeyPair: returned`.
        let report = KeyReport { call: "GenerateKeyPair:", details: Details::Pair };
        self.template.generate(session, KeySpec::Dsa { bits: self.bits }, report)
    }
}
