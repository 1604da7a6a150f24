//! The `listECCCurveIds` command, which shows the curve IDs for `genECCKeyPair`.

use crate::tools::kmu::curves::CURVES;
use crate::tools::kmu::stop::CommandOutput;
use crate::tools::kmu::{Command, Intent, Session, Successor};

pub(super) static COMMAND: Command = Command {
    name: "listECCCurveIds",
    intent: Intent::Read,
    arguments: &[],
    summary: "List HSM supported ECC CurveIds",
    description: "\
Shows the curve IDs for genECCKeyPair. In FIPS mode, only curves 2, 14, 15 and 16 are supported. No HSM is
contacted.",
    example: "listECCCurveIds",
    successor: Successor::Gone("curves are selected by name; see `key generate-asymmetric-pair ec --help`"),
    permission: None,
    build: |_| Ok(Box::new(run)),
};

fn run(_session: &mut Session<'_>) -> CommandOutput {
    let curves = CURVES.iter().map(|(number, name, _)| format!("      {name:<32}= {number}\n"));
    Ok(format!("{HEADER}{}", curves.collect::<String>()))
}

const HEADER: &str = "
Description
===========
The following are HSM supported ECC CurveIds

";
