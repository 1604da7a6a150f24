//! The `importPrivateKey` command, which imports a private key from a PEM file.

use crate::tools::grammar::{Argument, Kind, ParsedArgs, Permission};
use crate::tools::kmu::attest::ATTEST;
use crate::tools::kmu::create::Details;
use crate::tools::kmu::stop::CommandOutput;
use crate::tools::kmu::template::{ID, LABEL, M_VALUE, MINIMUM, SESSION, TIMEOUT, Template, USERS};
use crate::tools::kmu::transport::{Import, WRAPPING_KEY_FILE, read_error};
use crate::tools::kmu::{Action, Command, Intent, Session, Successor};
use key_file::{PrivateKeyFile, UnsupportedKeyError, private_key};
use protocol::key::{KeyClass, KeyHandle};
use protocol::wrap::UnwrapKey;

pub(super) static COMMAND: Command = Command {
    name: "importPrivateKey",
    intent: Intent::Change,
    arguments: &[LABEL, FILE, WRAPPING, ID, M_VALUE, MINIMUM, SESSION, TIMEOUT, USERS, WRAPPING_KEY_FILE, ATTEST],
    summary: "Imports RSA/DSA/EC private key",
    description: "\
Imports a private key from a PEM file, and copies it to all HSMs under the same handle. The HSM encrypts the key
with the wrapping key and then unwraps it; with -wk, this tool encrypts it locally. If the wrapping key needs
approvals, each step consumes an approved token for service 5 (USE_KEY). RSA keys must have 2048 to 4096 bits and an
odd public exponent of at least 65537. EC keys must be on P-224, P-256, P-384, P-521 or secp256k1.",
    example: "importPrivateKey -f rsa2048.key -l rsa2048-imported -w 6",
    successor: Successor::NO_PLAINTEXT_IMPORT,
    permission: Some(Permission::of::<UnwrapKey>()),
    build: |args| {
        Ok(Box::new(ImportPrivateKey {
            file: args.text(&FILE)?,
            wrapping: args.handle(&WRAPPING)?,
            wrapping_key_file: args.optional_value(&WRAPPING_KEY_FILE, ParsedArgs::text)?,
            template: Template::parse(args)?,
        }))
    },
};

const FILE: Argument = Argument::flag("-f", "key-file", Kind::File, "File name")
    .help("file with an unencrypted key in PEM: PKCS #8, or the older encodings of RSA, EC and DSA keys");
const WRAPPING: Argument = Argument::flag("-w", "wrapping-key-handle", Kind::Handle, "wrapping key handle")
    .help("handle of an AES key with OBJ_ATTR_ENCRYPT and OBJ_ATTR_UNWRAP");

struct ImportPrivateKey {
    file: String,
    wrapping: KeyHandle,
    wrapping_key_file: Option<String>,
    template: Template,
}

impl Action for ImportPrivateKey {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> CommandOutput {
        let Self { file, wrapping, wrapping_key_file, template } = *self;
        let (value, key_type) = match private_key(&file).map_err(|reason| read_error(&file, &reason))? {
            PrivateKeyFile::Real(key) => match UnsupportedKeyError::of_private_key(&key.pkcs8) {
                // Reject an unsupported key here, before the import uses up any approvals for the wrapping key. An HSM
                // would say only that it cannot unwrap the key.
                Some(unsupported) => return Err(read_error(&file, &unsupported)),
                None => (key.pkcs8, key.key_type),
            },
            // This is a fake PEM file, such as `getCaviumPrivKey` writes.
            PrivateKeyFile::Handle(handle) => {
                let reason = format!("it holds the handle {handle} of a key, not a key");
                return Err(read_error(&file, &reason));
            }
        };
        // The length varies from key to key, so record that the number after this label may differ between runs.
        session.result.record_measurement("BER encoded key length is");
        session.print(&format!("BER encoded key length is {}\n", value.len()));
        let class = KeyClass::Private;
        let details = Details::Key(session.build.imported());
        Import { value, class, key_type, wrapping, wrapping_key_file, template }.run(session, details)
    }
}
