//! The `genSymKey` command, which generates a symmetric key.

use crate::tools::grammar::{Argument, Kind, Permission, UsageError};
use crate::tools::kmu::attest::ATTEST;
use crate::tools::kmu::create::{Details, KeyReport};
use crate::tools::kmu::stop::{CommandOutput, Stop};
use crate::tools::kmu::template::{ID, LABEL, M_VALUE, MINIMUM, NEX, SESSION, TIMEOUT, Template, USERS};
use crate::tools::kmu::{Action, Command, Intent, Session, Successor};
use protocol::Refusal;
use protocol::key::{GenerateKey, KeySpec};

pub(super) static COMMAND: Command = Command {
    name: "genSymKey",
    intent: Intent::Generate,
    arguments: &[TYPE, SIZE, LABEL, ID, MINIMUM, M_VALUE, NEX, SESSION, TIMEOUT, USERS, ATTEST],
    summary: "Generates a Symmetric keys",
    description: "Generates a symmetric key on one HSM and copies it to the others under the same handle.",
    example: "genSymKey -t 31 -s 32 -l aes256",
    successor: Successor::Is("key generate-symmetric aes --key-length-bytes <key-size>"),
    permission: Some(Permission::of::<GenerateKey>()),
    build: |args| {
        let kind = RequestedKey::parse(args.number(&TYPE)?, args.number(&SIZE)?)?;
        Ok(Box::new(GenSymKey { kind, template: Template::parse(args)? }))
    },
};

const TYPE: Argument = Argument::flag("-t", "key-type", Kind::Number, "Key type")
    .help("16 = GENERIC_SECRET, 18 = RC4, 21 = DES3, 31 = AES");
const SIZE: Argument = Argument::flag("-s", "key-size", Kind::Number, "Key size")
    .help("in bytes: AES 16, 24, 32; DES3 24; generic 1 to 3584");

struct GenSymKey {
    kind: RequestedKey,
    template: Template,
}

/// The key that `-t` and `-s` ask for. RC4 and a wrong size are not usage errors, but fail when the command runs.
enum RequestedKey {
    Supported(KeySpec),
    /// A triple DES key of any size but 24 bytes. The sizes of other types are left for the HSM to check.
    TripleDesOfWrongSize,
    Rc4,
}

impl RequestedKey {
    /// Interprets `-t`, which is a PKCS #11 key type such as 31 for `CKK_AES`, and `-s`, which is the size in bytes.
    fn parse(key_type: u32, bytes: u32) -> Result<Self, UsageError> {
        Ok(match (key_type, bytes) {
            (16, bytes) => Self::Supported(KeySpec::GenericSecret { bytes }),
            (18, _) => Self::Rc4,
            (21, 24) => Self::Supported(KeySpec::TripleDes),
            (21, _) => Self::TripleDesOfWrongSize,
            (31, bytes) => Self::Supported(KeySpec::Aes { bytes }),
            _ => return Err(UsageError::Wrong("Invalid key type specified.")),
        })
    }
}

/// The call of AWS's library that the command's result line names.
const CALL: &str = "GenerateSymmetricKey";

impl Action for GenSymKey {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> CommandOutput {
        match self.kind {
            RequestedKey::Supported(spec) => {
                let details = Details::Key("Symmetric Key Created.  Key Handle: ");
                self.template.generate(session, spec, KeyReport { call: CALL, details })
            }
            RequestedKey::TripleDesOfWrongSize => {
                Err(session.build.failed(CALL, Refusal::PolicyViolation.into()))
            }
            RequestedKey::Rc4 => {
                Err(Stop::failed("\n RC4 is not allowed in FIPS mode\n\n Current FIPS mode: 00000002\n"))
            }
        }
    }
}
