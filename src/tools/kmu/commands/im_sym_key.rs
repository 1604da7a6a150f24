//! The `imSymKey` command, which imports the bytes of a file as a symmetric key.

use crate::tools::grammar::{Argument, Kind, ParsedArgs, Permission, UsageError};
use crate::tools::kmu::attest::ATTEST;
use crate::tools::kmu::create::Details;
use crate::tools::kmu::frame::line;
use crate::tools::kmu::stop::{CommandOutput, Stop};
use crate::tools::kmu::template::{ID, LABEL, MINIMUM, SESSION, TIMEOUT, Template, USERS};
use crate::tools::kmu::transport::{Import, WRAPPING_KEY_FILE, read_key_value};
use crate::tools::kmu::{Action, Command, Intent, Session, Successor};
use protocol::key::{KeyClass, KeyHandle, KeyType};
use protocol::wrap::UnwrapKey;

pub(super) static COMMAND: Command = Command {
    name: "imSymKey",
    intent: Intent::Change,
    arguments: &[TYPE, FILE, WRAPPING, LABEL, ID, MINIMUM, SESSION, TIMEOUT, USERS, WRAPPING_KEY_FILE, ATTEST],
    summary: "Imports a Symmetric key",
    description: "\
Imports the bytes of a file as a symmetric key, and copies it to all HSMs under the same handle. The HSM encrypts
the bytes with the wrapping key and then unwraps them; with -wk, this tool encrypts them locally. If the wrapping
key needs approvals, each step consumes an approved token for service 5 (USE_KEY).",
    example: "imSymKey -f aes256.key -w 6 -t 31 -l imported",
    successor: Successor::NO_PLAINTEXT_IMPORT,
    permission: Some(Permission::of::<UnwrapKey>()),
    build: |args| {
        Ok(Box::new(ImSymKey {
            key_type: RequestedType::parse(args.number(&TYPE)?)?,
            file: args.text(&FILE)?,
            wrapping: args.handle(&WRAPPING)?,
            wrapping_key_file: args.optional_value(&WRAPPING_KEY_FILE, ParsedArgs::text)?,
            template: Template::parse(args)?,
        }))
    },
};

const TYPE: Argument = Argument::flag("-t", "key-type", Kind::Number, "Key type")
    .help("16 = GENERIC_SECRET, 18 = RC4, 21 = DES3, 31 = AES");
const FILE: Argument = Argument::flag("-f", "key-file", Kind::File, "Key filename")
    .help("file with the key's bytes: AES 16, 24, 32; DES3 24; generic 1 to 3584");
const WRAPPING: Argument = Argument::flag("-w", "wrapping-key-handle", Kind::Handle, "wrapping key handle")
    .help("handle of an AES key with OBJ_ATTR_ENCRYPT and OBJ_ATTR_UNWRAP");

const NEEDS_BYTES: &str = "The file has hexadecimal text, but imSymKey needs the key's bytes. To convert it, run in a shell: xxd -r -p FILE > NEW_FILE";

struct ImSymKey {
    key_type: RequestedType,
    file: String,
    wrapping: KeyHandle,
    wrapping_key_file: Option<String>,
    template: Template,
}

/// The key type that `-t` asks for. RC4 is not a usage error, but fails when the command runs.
enum RequestedType {
    Supported(KeyType),
    Rc4,
}

impl RequestedType {
    /// Interprets a PKCS #11 key type, such as 31 for `CKK_AES`.
    fn parse(number: u32) -> Result<Self, UsageError> {
        match number {
            16 => Ok(Self::Supported(KeyType::GenericSecret)),
            18 => Ok(Self::Rc4),
            21 => Ok(Self::Supported(KeyType::TripleDes)),
            31 => Ok(Self::Supported(KeyType::Aes)),
            _ => Err(UsageError::Wrong("Invalid key type specified.")),
        }
    }
}

impl Action for ImSymKey {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> CommandOutput {
        let Self { file, wrapping, wrapping_key_file, template, .. } = *self;
        let RequestedType::Supported(key_type) = self.key_type else {
            return Err(Stop::failed("\n RC4 is not allowed in FIPS mode\n\n Current FIPS mode: 00000002\n"));
        };
        let value = read_key_value(&file)?;
        if !is_valid_length(key_type, value.len()) {
            let length = value.len();
            let number = key_type.number();
            let stop = Stop::failed(line(&format!("Invalid key size {length} for key type {number}")));
            let is_hexadecimal = length > 1 && value.trim_ascii().iter().all(u8::is_ascii_hexdigit);
            return Err(stop.with_cause(session, is_hexadecimal.then(|| NEEDS_BYTES.to_owned())));
        }
        let class = KeyClass::Secret;
        let details = Details::Key("Symmetric Key Unwrapped.  Key Handle: ");
        Import { value, class, key_type, wrapping, wrapping_key_file, template }.run(session, details)
    }
}

/// Returns whether a key of this type can have `length` bytes. The tool checks this itself for a clearer error, since
/// the HSM would say only that it cannot unwrap the value.
fn is_valid_length(key_type: KeyType, length: usize) -> bool {
    match key_type {
        KeyType::Aes => [16, 24, 32].contains(&length),
        KeyType::TripleDes => length == 24,
        KeyType::GenericSecret => (1..=3584).contains(&length),
        KeyType::Rsa | KeyType::Ec | KeyType::Dsa | KeyType::MlDsa => false,
    }
}
