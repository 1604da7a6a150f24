//! The `exportPrivateKey` command, which writes a private key to a file in plaintext.

use crate::tools::grammar::{Argument, Kind, Permission};
use crate::tools::kmu::stop::CommandOutput;
use crate::tools::kmu::transport::{Export, ExportFlags, MECHANISM, WRAPPING_KEY_FILE, write_output};
use crate::tools::kmu::{Action, Command, Intent, Session, Successor};
use files::Content;
use protocol::key::KeyClass;
use protocol::wrap::WrapKey;

pub(super) static COMMAND: Command = Command {
    name: "exportPrivateKey",
    intent: Intent::Read,
    arguments: &[KEY, WRAPPING, OUT, MECHANISM, WRAPPING_KEY_FILE],
    summary: "Exports RSA/DSA/EC private key",
    description: "\
Writes one of your extractable private keys to a file, as unencrypted PKCS #8 in PEM. The HSM encrypts it with the
wrapping key and then decrypts it for this session; with -wk, this tool decrypts it locally. If the key has an M
value, this consumes an approved token for service 6 (MANAGE_KEY). If the wrapping key has one, each step consumes a
token for service 5 (USE_KEY).",
    example: "exportPrivateKey -k 15 -w 16 -out exportKey.pem",
    successor: Successor::NO_PLAINTEXT_EXPORT,
    permission: Some(Permission::of::<WrapKey>()),
    build: |args| Ok(Box::new(ExportPrivateKey(Export::parse(args, &FLAGS)?))),
};

const FLAGS: ExportFlags = ExportFlags { key: &KEY, wrapping: &WRAPPING, out: &OUT };

const KEY: Argument = Argument::flag("-k", "private-key-handle", Kind::Handle, "Handle of key to export")
    .help("handle of the key to be exported");
const WRAPPING: Argument =
    Argument::flag("-w", "wrapping-key-handle", Kind::Handle, "Handle of wrapping Key")
        .help("handle of an AES key with OBJ_ATTR_WRAP and OBJ_ATTR_DECRYPT");
const OUT: Argument =
    Argument::flag("-out", "key-file", Kind::File, "Key File").help("file to write the key to");

struct ExportPrivateKey(Export);

impl Action for ExportPrivateKey {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> CommandOutput {
        let Self(export) = *self;
        let value = export.value(session, KeyClass::Private, "private")?;
        write_output(
            &export.out,
            key_file::encode("PRIVATE KEY", value.expose()).as_bytes(),
            Content::Secret,
        )?;
        Ok(format!("\nPEM formatted private key is written to {}\n", export.out))
    }
}
