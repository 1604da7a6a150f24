//! The `genECCKeyPair` command of `key_mgmt_util` (KMU), which generates an EC key pair.

use crate::tools::grammar::{Argument, Kind, Permission};
use crate::tools::kmu::attest::ATTEST;
use crate::tools::kmu::create::{Details, KeyReport};
use crate::tools::kmu::curves::CURVES;
use crate::tools::kmu::stop::{CommandOutput, Stop};
use crate::tools::kmu::template::{ID, LABEL, M_VALUE, MINIMUM, NEX, SESSION, TIMEOUT, Template, USERS};
use crate::tools::kmu::{Action, Code, Command, Intent, Session, Successor};
use client::dispatch::logged_in_first;
use protocol::Refusal;
use protocol::key::{GenerateKey, KeySpec};

pub(super) static COMMAND: Command = Command {
    name: "genECCKeyPair",
    intent: Intent::Generate,
    arguments: &[CURVE, LABEL, ID, MINIMUM, M_VALUE, NEX, SESSION, TIMEOUT, USERS, ATTEST],
    summary: "Generates an ECC Key Pair",
    description: "\
Generates an EC key pair on one HSM, and copies it to the others under the same handles.",
    example: "genECCKeyPair -i 14 -l ecc14",
    successor: Successor::Is("key generate-asymmetric-pair ec --curve <curve>"),
    permission: Some(Permission::of::<GenerateKey>()),
    build: |args| {
        let curve_id = args.number(&CURVE)?;
        Ok(Box::new(GenEccKeyPair { curve_id, template: Template::parse(args)? }))
    },
};

const CURVE: Argument = Argument::flag("-i", "EC curve id", Kind::Number, "Curve id")
    .help("2 = prime256v1, 14 = secp384r1, 15 = secp521r1, 16 = secp256k1");

struct GenEccKeyPair {
    curve_id: u32,
    template: Template,
}

/// The call of AWS's library that the command's result line names.
const CALL: &str = "GenerateKeyPair";

impl Action for GenEccKeyPair {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> CommandOutput {
        // Each row has a curve's ID, its name and, only if keys can be generated on it, the curve itself.
        match CURVES.iter().find(|(id, ..)| *id == self.curve_id) {
            Some((_, _, Some(curve))) => self.template.generate(
                session,
                KeySpec::Ec(*curve),
                KeyReport { call: CALL, details: Details::Pair },
            ),
            Some((_, _, None)) => Err(unsupported_curve(session)),
            None => Err(Stop::Failed(format!("\n\tError: Invalid EC Curve ID.\n{}", format_curve_list()))),
        }
    }
}

/// Returns the error for a curve that has an ID but is not supported. No request is sent.
///
/// As in AWS's KMU, the status block, which lists the results by HSM, shows the HSM that would have generated the pair
/// as unavailable. AWS's guide says of this: "This does not typically indicate a problem with the HSMs".
fn unsupported_curve(session: &Session<'_>) -> Stop {
    let node_state = logged_in_first(&session.cluster).first().map(|node| (*node, Code::UNAVAILABLE));
    let code = Refusal::PolicyViolation.into();
    Stop::returned(code, session.build.returned(CALL, code) + &session.build.status(node_state.as_slice()))
}

fn format_curve_list() -> String {
    CURVES.iter().map(|(id, name, _)| format!("      {name:<25}- {id}\n")).collect()
}
