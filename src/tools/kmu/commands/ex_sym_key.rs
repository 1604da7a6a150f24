//! The `exSymKey` command of `key_mgmt_util` (KMU), which writes a symmetric key's value to a file in plaintext.

use crate::tools::grammar::{Argument, Kind, Permission};
use crate::tools::kmu::stop::CommandOutput;
use crate::tools::kmu::transport::{Export, ExportFlags, MECHANISM, WRAPPING_KEY_FILE, write_output};
use crate::tools::kmu::{Action, Command, Intent, Session, Successor};
use files::Content;
use protocol::key::KeyClass;
use protocol::wrap::WrapKey;

pub(super) static COMMAND: Command = Command {
    name: "exSymKey",
    intent: Intent::Read,
    arguments: &[KEY, WRAPPING, OUT, MECHANISM, WRAPPING_KEY_FILE],
    summary: "Exports a Symmetric key",
    description: "\
Writes the value of one of your extractable symmetric keys to a file, in plaintext. The HSM encrypts it with the
wrapping key and then decrypts it for this session; with -wk, this tool decrypts it locally. If the key has an M
value, this consumes an approved token for service 6 (MANAGE_KEY). If the wrapping key has one, each step consumes a
token for service 5 (USE_KEY).",
    example: "exSymKey -k 8 -w 6 -out aes256_H8.key",
    successor: Successor::NO_PLAINTEXT_EXPORT,
    permission: Some(Permission::of::<WrapKey>()),
    build: |args| Ok(Box::new(ExSymKey(Export::parse(args, &FLAGS)?))),
};

const FLAGS: ExportFlags = ExportFlags { key: &KEY, wrapping: &WRAPPING, out: &OUT };

const KEY: Argument = Argument::flag("-k", "key-to-export", Kind::Handle, "Handle of key to export")
    .help("handle of the key to be exported");
const WRAPPING: Argument = Argument::flag("-w", "wrapping-key", Kind::Handle, "Handle of wrapping Key")
    .help("handle of an AES key with OBJ_ATTR_WRAP and OBJ_ATTR_DECRYPT");
const OUT: Argument =
    Argument::flag("-out", "key-file", Kind::File, "Key File").help("file to write the key to");

struct ExSymKey(Export);

impl Action for ExSymKey {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> CommandOutput {
        let Self(export) = *self;
        let value = export.value(session, KeyClass::Secret, "symmetric")?;
        write_output(&export.out, value.expose(), Content::Secret)?;
        // Without `-wk`, the HSM has decrypted the key, and AWS's KMU prints an extra empty line after that step's
        // result.
        let gap = if export.wrapping_key_file.is_some() { "\n" } else { "\n\n" };
        Ok(format!("{gap}Wrapped Symmetric Key written to file \"{}\"\n", export.out))
    }
}
