//! The `genECCKeyPair` command.

use crate::command::{Argument, Kind, Permission};
use crate::kmu::attest::ATTEST;
use crate::kmu::create::KeyReport;
use crate::kmu::curves::CURVES;
use crate::kmu::stop::{CommandOutput, Stop};
use crate::kmu::template::{
    ID, LABEL, M_VALUE, MINIMUM, NEX, SESSION, TIMEOUT, Template, USERS, pair_details,
};
use crate::kmu::{Action, Code, Command, Session};
use client::dispatch::logged_in_first;
use protocol::Refusal;
use protocol::key::{GenerateKey, KeySpec};

pub(super) static COMMAND: Command = Command {
    name: "genECCKeyPair",
    arguments: &[CURVE, LABEL, ID, MINIMUM, M_VALUE, NEX, SESSION, TIMEOUT, USERS, ATTEST],
    summary: "Generates an ECC Key Pair",
    description: "\
Generates an EC key pair on one HSM, and copies it to the others under the same handles.",
    example: "genECCKeyPair -i 14 -l ecc14",
    permission: Some(Permission::of::<GenerateKey>()),
    build: |args| {
        let number = args.number(&CURVE)?;
        Ok(Box::new(GenEccKeyPair { number, template: Template::parse(args)? }))
    },
};

const CURVE: Argument = Argument::flag("-i", "EC curve id", Kind::Number, "Curve id")
    .help("2 = prime256v1, 14 = secp384r1, 15 = secp521r1, 16 = secp256k1");

struct GenEccKeyPair {
    number: u32,
    template: Template,
}

const CALL: &str = "GenerateKeyPair";

impl Action for GenEccKeyPair {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> CommandOutput {
        match CURVES.iter().find(|(number, ..)| *number == self.number) {
            Some((_, _, Some(curve))) => self.template.generate(
                session,
                KeySpec::Ec(*curve),
                KeyReport { call: CALL, details: pair_details },
            ),
            Some((_, _, None)) => Err(unsupported_key(session)),
            None => Err(Stop::Failed(format!("\n\tError: Invalid EC Curve ID.\n{}", curves()))),
        }
    }
}

/// Returns the error for an unsupported curve. As in AWS's KMU, the status block shows the node that would have
/// generated the pair as unavailable. "This does not typically indicate a problem with the HSMs", says the guide.
fn unsupported_key(session: &Session<'_>) -> Stop {
    let node = logged_in_first(&session.cluster).first().map(|node| (*node, Code::UNAVAILABLE));
    Stop::returned(
        Refusal::PolicyViolation.into(),
        session.build.returned(CALL, Refusal::PolicyViolation.into())
            + &session.build.status(node.as_slice()),
    )
}

fn curves() -> String {
    CURVES.iter().map(|(number, name, _)| format!("      {name:<25}- {number}\n")).collect()
}
