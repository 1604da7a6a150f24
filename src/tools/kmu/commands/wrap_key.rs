//! The `wrapKey` command, which encrypts a key with another key inside an HSM, and writes the result to a file.

use crate::tools::grammar::{Argument, KeyOfPair, Kind, ParsedArgs, Permission, UsageError};
use crate::tools::kmu::frame::line;
use crate::tools::kmu::stop::{CommandOutput, Stop};
use crate::tools::kmu::transport::{
    NULL_DEVICE, attributes, check_distinct, check_no_private_key, check_savable, check_writable, keep_input,
    nodes_with, quiet_step, write_output,
};
use crate::tools::kmu::wrapping::{AAD, HASH, IV, MECHANISM, NO_HEADER, TAG_SIZE, WrapOptions};
use crate::tools::kmu::{Action, Code, Command, Intent, Session, Successor};
use files::Content;
use protocol::attribute::Attributes;
use protocol::flags::Flags;
use protocol::key::{KeyClass, KeyHandle};
use protocol::wrap::{WrapKey as Operation, WrappedBytes};
use protocol::wrapped_file::{Header, WrappedFile};
use protocol::wrapping::WrapMechanism;

pub(super) static COMMAND: Command = Command {
    name: "wrapKey",
    intent: Intent::Read,
    arguments: &[KEY, WRAPPING, OUT, MECHANISM, AAD, HASH, NO_HEADER, IV, IV_FILE, TAG_SIZE],
    summary: "Wraps a key from from HSM using the specified handle",
    description: "\
Encrypts one of your extractable secret or private keys with another key inside the HSM, and writes it to a file. A
header records what unWrapKey needs: the mechanism, class, type, label, ID and allowed uses. It omits the key's
sharing and M value, so an unwrapped copy needs no approvals. If the key has an M value, this consumes an approved
token for service 6 (MANAGE_KEY). If the wrapping key has one, it consumes a token for service 5 or 6.",
    example: "wrapKey -k 7 -w 6 -out key.wrapped -m 4",
    successor: Successor::Is(
            "key wrap <mechanism> --payload-filter key-reference=<handle> --wrapping-filter key-reference=<handle>",
        ),
    permission: Some(Permission::of::<Operation>()),
    build: |args| {
        Ok(Box::new(WrapKey {
            handle: args.handle(&KEY)?,
            wrapping: args.handle(&WRAPPING)?,
            out: args.text(&OUT)?,
            options: WrapOptions::parse(args)?,
            format: FileFormat::parse(args)?,
        }))
    },
};

const KEY: Argument = Argument::flag("-k", "exported-key-handle", Kind::Handle, "key to be wrapped")
    .help("handle of the key to be wrapped");
const WRAPPING: Argument = Argument::flag("-w", "wrapping-key-handle", Kind::Handle, "wrapping Key handle")
    .help("handle of an AES key or an RSA public key with OBJ_ATTR_WRAP")
    .taking(KeyOfPair::Public);
const OUT: Argument =
    Argument::flag("-out", "output-file", Kind::File, "Wrapped Key File").help("file to write to");
const IV_FILE: Argument = Argument::option("-iv_file", "IV file", Kind::File, "IV file")
    .help("file to write the HSM's IV to, with -noheader and AES_GCM");

struct WrapKey {
    handle: KeyHandle,
    wrapping: KeyHandle,
    out: String,
    options: WrapOptions,
    format: FileFormat,
}

/// The format of the wrapped key file.
enum FileFormat {
    /// The file begins with a header that describes the key and the mechanism.
    WithHeader,
    /// With `-noheader`, the file has only the wrapped bytes. The IV of `AES_GCM` then goes to a file of its own.
    Bare { iv_file: Option<String> },
}

impl FileFormat {
    fn parse(args: &ParsedArgs<'_>) -> Result<Self, UsageError> {
        let iv_file = args.optional_value(&IV_FILE, ParsedArgs::text)?;
        match args.has(&NO_HEADER) {
            true => Ok(Self::Bare { iv_file }),
            false if iv_file.is_some() || args.has(&IV) => {
                Err(UsageError::Wrong("-i and -iv_file are valid with -noheader only."))
            }
            false => Ok(Self::WithHeader),
        }
    }
}

/// The call of AWS's library that the command's result line names. AWS's guide shows this call with the prefix `Cfm2`,
/// where most others have `Cfm3`.
const CALL: &str = "Cfm2WrapKey";

impl Action for WrapKey {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> CommandOutput {
        let mechanism = self.options.selected()?;
        self.check_iv_file(&mechanism)?;
        // Wrapping may use up other users' approvals. Check the file first, so that they are not spent on a key that
        // cannot be written.
        check_writable(&self.out)?;
        check_no_private_key(&self.out)?;
        self.keep_aad_file()?;

        let key_attributes = attributes(session, self.handle);
        let nodes = nodes_with(session, &[self.handle, self.wrapping]);
        let handle = self.handle;
        let wrapping = self.wrapping;
        // Record what the wrapped bytes depend on: the two keys and, for some mechanisms, randomness.
        session.result.record_wrapping(&mechanism, [handle, wrapping]);
        let wrap = Operation { handle, wrapping, mechanism: mechanism.clone() };
        let wrapped = quiet_step(session, CALL, &nodes, wrap)?;
        let may_be_private = key_attributes.as_ref().is_none_or(|key| key.class == KeyClass::Private);
        if may_be_private {
            // A private key's DER is shorter if one of its numbers happens to be short. Record that the length in the
            // message below may differ between runs.
            session.result.record_measurement("\" length");
        }

        let content = match (&self.format, key_attributes) {
            (FileFormat::Bare { iv_file }, _) => {
                if let Some(path) = iv_file {
                    write_output(path, &wrapped.iv, Content::WrappedKey)?;
                }
                wrapped.bytes
            }
            (FileFormat::WithHeader, Some(key)) => encode_with_header(mechanism, key, wrapped)?,
            (FileFormat::WithHeader, None) => {
                return Err(Stop::failed(line("No HSM described the key; the wrapped key is not written")));
            }
        };

        write_output(&self.out, &content, Content::WrappedKey)?;
        let written = format!("Wrapped Key written to file \"{}\" length {}", self.out, content.len());
        Ok(line("Key Wrapped.") + &line(&written) + &session.build.returned(CALL, Code::SUCCESS))
    }
}

impl WrapKey {
    /// Keeps a copy of the file of `-aad` if an output will replace it, because unwrapping needs the same data.
    fn keep_aad_file(&self) -> Result<(), Stop> {
        let Some(aad_file) = &self.options.aad_file else { return Ok(()) };
        if let FileFormat::Bare { iv_file: Some(iv_file) } = &self.format {
            keep_input(aad_file, iv_file)?;
        }
        keep_input(aad_file, &self.out)
    }

    /// Checks that the IV of AES-GCM can be saved, because the key could not be unwrapped without it.
    fn check_iv_file(&self, mechanism: &WrapMechanism) -> Result<(), Stop> {
        match (&self.format, mechanism) {
            (FileFormat::Bare { iv_file: None }, WrapMechanism::AesGcm(_)) => {
                Err(Stop::failed(line("Error: IV file (-iv_file) is missing.")))
            }
            (FileFormat::Bare { iv_file: Some(path) }, WrapMechanism::AesGcm(_)) => {
                // The IV may be discarded only together with the wrapped key.
                if path == NULL_DEVICE && self.out == NULL_DEVICE {
                    return Ok(());
                }
                check_distinct("-iv_file", path, &self.out)?;
                check_savable(path)?;
                check_no_private_key(path)
            }
            (FileFormat::Bare { iv_file: Some(_) }, _) => {
                Err(Stop::failed(line("Error: -iv_file is valid with mechanism 10 (AES_GCM) only.")))
            }
            (FileFormat::Bare { iv_file: None } | FileFormat::WithHeader, _) => Ok(()),
        }
    }
}

fn encode_with_header(
    mechanism: WrapMechanism,
    key: Attributes,
    WrappedBytes { bytes, iv }: WrappedBytes,
) -> Result<Vec<u8>, Stop> {
    let flags = Flags::of(&key);
    let Attributes { class, key_type, label, id, .. } = key;
    let header = Header { mechanism, iv, class, key_type, label, id, flags };
    let encoded = WrappedFile { header, wrapped: bytes }.encode();
    encoded.map_err(|error| Stop::failed(line(&error.to_string())))
}
