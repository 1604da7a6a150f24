//! The `genRSAKeyPair` command of `key_mgmt_util` (KMU), which generates an RSA key pair.

use std::ops::RangeInclusive;

use crate::tools::grammar::{Argument, Kind, Permission};
use crate::tools::kmu::attest::ATTEST;
use crate::tools::kmu::create::{Details, KeyReport};
use crate::tools::kmu::frame::line;
use crate::tools::kmu::stop::{CommandOutput, Stop};
use crate::tools::kmu::template::{ID, LABEL, M_VALUE, MINIMUM, NEX, SESSION, TIMEOUT, Template, USERS};
use crate::tools::kmu::{Action, Command, Intent, Session, Successor, page};
use protocol::key::{GenerateKey, KeySpec};

pub(super) static COMMAND: Command = Command {
    name: "genRSAKeyPair",
    intent: Intent::Generate,
    arguments: &[MODULUS, EXPONENT, LABEL, ID, MINIMUM, M_VALUE, NEX, SESSION, TIMEOUT, USERS, ATTEST],
    summary: "Generates an RSA Key Pair",
    description: "\
Generates an RSA key pair on one HSM, and copies it to the others under the same handles.",
    example: "genRSAKeyPair -m 2048 -e 65537 -l rsa2048",
    successor: Successor::Is("key generate-asymmetric-pair rsa --modulus-size-bits <modulus length>"),
    permission: Some(Permission::of::<GenerateKey>()),
    build: |args| {
        let bits = args.number(&MODULUS)?;
        let exponent = args.text(&EXPONENT)?;
        Ok(Box::new(GenRsaKeyPair { bits, exponent, template: Template::parse(args)? }))
    },
};

const MODULUS: Argument = Argument::flag("-m", "modulus length", Kind::Number, "Modulus size")
    .help("in bits: 2048 to 4096 in steps of 256");
const EXPONENT: Argument = Argument::flag("-e", "public exponent", Kind::Text, "Public exponent")
    .help("an odd number from 65537 to 2147483647");

struct GenRsaKeyPair {
    bits: u32,
    /// The exponent as typed. It is parsed when the command runs, after the modulus size has been checked.
    exponent: String,
    template: Template,
}

/// The range of modulus sizes, which must also be multiples of 256.
const MODULUS_BITS: RangeInclusive<u32> = 2048..=4096;

/// The standard public exponent, F4.
const STANDARD_EXPONENT: u32 = 65537;

impl Action for GenRsaKeyPair {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> CommandOutput {
        let bits = self.bits;
        if !MODULUS_BITS.contains(&bits) || !bits.is_multiple_of(256) {
            return Err(Stop::Failed(line("Incorrect Modulus Length for FIPS mode") + &page(&COMMAND)));
        }
        let exponent = parse_exponent(&self.exponent).map_err(|error| Stop::Failed(line(&error)))?;
        // `KeySpec::Rsa` covers only the three usual sizes with the standard exponent.
        let spec = match (bits, exponent) {
            (2048 | 3072 | 4096, STANDARD_EXPONENT) => KeySpec::Rsa { bits },
            _ => KeySpec::RsaWithExponent { bits, exponent },
        };
        self.template.generate(session, spec, KeyReport { call: "GenerateKeyPair", details: Details::Pair })
    }
}

/// Parses the exponent, which must be decimal and at most `i32::MAX`. The error messages are those of AWS's KMU.
fn parse_exponent(word: &str) -> Result<u32, String> {
    if let Some(other) = word.chars().find(|char| !char.is_ascii_digit()) {
        return Err(format!("Error: char {other} is not a digit "));
    }
    let length = word.len();
    if length > 10 {
        return Err(format!("Error: input length {length} is more than 10 digits and input is {word}"));
    }
    match word.parse::<u32>() {
        Ok(number) if i32::try_from(number).is_ok() => Ok(number),
        Ok(_) | Err(_) => Err(format!("Error: exponent value {word} is more than 2147483647")),
    }
}
