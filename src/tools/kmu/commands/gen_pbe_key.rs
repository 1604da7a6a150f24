//! The `genPBEKey` command, which always fails, because FIPS mode does not allow deriving a key from a password.

use crate::tools::grammar::{Argument, Kind, PROMPT, ParsedArgs};
use crate::tools::kmu::attest::ATTEST;
use crate::tools::kmu::stop::CommandOutput;
use crate::tools::kmu::template::{ID, LABEL, M_VALUE, MINIMUM, NEX, SESSION, TIMEOUT, Template, USERS};
use crate::tools::kmu::{Command, Intent, Session, Successor};
use protocol::Refusal;

pub(super) static COMMAND: Command = Command {
    name: "genPBEKey",
    intent: Intent::Read,
    arguments: &[
        ITERATIONS, PASSWORD, SALT, LABEL, ID, MINIMUM, M_VALUE, NEX, SESSION, TIMEOUT, USERS, ATTEST,
    ],
    summary: "Generates a PBE DES3 key",
    description: "\
Deriving a key from a password is not allowed in FIPS mode, so this command always fails. No HSM is contacted.",
    example: "genPBEKey -c 1000 -hpswd -s 12345678 -l pbe",
    successor: Successor::Gone("PBE keys are not supported"),
    permission: None,
    build: |args| {
        // The values are never used. They are parsed only so that invalid arguments get their usage error.
        args.number::<u32>(&ITERATIONS)?;
        args.optional_value(&PASSWORD, ParsedArgs::text)?;
        args.text(&SALT)?;
        Template::parse(args)?;
        Ok(Box::new(run))
    },
};

const ITERATIONS: Argument =
    Argument::flag("-c", "iteration count", Kind::Number, "Iteration count").help("number of iterations");
const PASSWORD: Argument = Argument::flag("-p", "password", Kind::Password, "Password")
    .help("password, in plain text")
    .or(&[PROMPT]);
const SALT: Argument = Argument::flag("-s", "salt", Kind::Text, "Salt").help("salt");

/// No HSM supports such a key, so this fails without sending a request.
fn run(session: &mut Session<'_>) -> CommandOutput {
    Err(session.build.failed("GeneratePBEKey", Refusal::PolicyViolation.into()))
}
