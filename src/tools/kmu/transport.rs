//! Code shared by the commands of `key_mgmt_util` that import and export keys, and the file checks of other commands.
//!
//! An HSM imports and exports a secret or private key in wrapped form, so moving a plaintext key takes two steps. An
//! import encrypts the value with a wrapping key, and an HSM then unwraps the result as a new key. An export has an HSM
//! wrap the key, and then decrypts the result. Normally the HSM does the encrypting or decrypting too. With `-wk`, the
//! user supplies the wrapping key's value in a file, and this tool does that step locally.
//!
//! Each step that an HSM performs has a result line, such as `Cfm3WrapKey returned: 0x00 : HSM Return: SUCCESS`, which
//! names a call of AWS's library. A `call` parameter selects that name. A node is one HSM of the cluster, identified by
//! its number.

use zeroize::Zeroizing;

use super::create::{Details, KeyReport, operation_error};
use super::frame::line;
use super::template::Template;
use super::{Code, CommandOutput, Session, Stop};
use crate::tools::grammar::{Argument, Kind, ParsedArgs, UsageError};
use crate::tools::outcome::Origin;
use client::dispatch::{holders_of_all, send_to_first};
use client::transport::{
    ExportError, MECHANISM as TRANSPORT_MECHANISM, PlaintextSide, UnwrapValueError, WrapValueError, Wrapped,
    export_key, unwrap_value, wrap_value,
};
use files::{Content, check_write, is_same, metadata_to_replace, read};
use key_file::{check_replaceable_by, write};
use protocol::attribute::{Attributes, ReadAttributes};
use protocol::key::{DescribeKey, KeyClass, KeyHandle, KeyType};
use protocol::key_properties::ReadKeyProperties;
use protocol::wrap::{UnwrapKey, WrappedBytes};
use protocol::{Operation, SecretBytes};

pub(super) const WRAPPING_KEY_FILE: Argument =
    Argument::option("-wk", "wrapping key file", Kind::File, "Wrapping key file")
        .help("file with the wrapping key's value, to encrypt or decrypt locally");
pub(super) const MECHANISM: Argument =
    Argument::option("-m", "wrapping mechanism", Kind::Number, "Wrapping mechanism")
        .help("4 = NIST_AES_WRAP, the only one supported");

/// The number of AES key wrap in [`MECHANISM`].
const NIST_AES_WRAP: u32 = 4;

/// A request to export a key in plaintext.
pub(super) struct Export {
    handle: KeyHandle,
    wrapping: KeyHandle,
    /// The file with the wrapping key's value, if `-wk` is given.
    pub(super) wrapping_key_file: Option<String>,
    pub(super) out: String,
}

/// The arguments that each exporting command declares in its own words.
pub(super) struct ExportFlags {
    pub(super) key: &'static Argument,
    pub(super) wrapping: &'static Argument,
    pub(super) out: &'static Argument,
}

impl Export {
    /// Parses a command's arguments.
    pub(super) fn parse(args: &ParsedArgs<'_>, flags: &ExportFlags) -> Result<Self, UsageError> {
        let mechanism = args.optional_value(&MECHANISM, ParsedArgs::number::<u32>)?;
        if mechanism.is_some_and(|mechanism| mechanism != NIST_AES_WRAP) {
            return Err(UsageError::Wrong("Invalid wrapping mechanism specified."));
        }
        Ok(Self {
            handle: args.handle(flags.key)?,
            wrapping: args.handle(flags.wrapping)?,
            wrapping_key_file: args.optional_value(&WRAPPING_KEY_FILE, ParsedArgs::text)?,
            out: args.text(flags.out)?,
        })
    }

    /// Exports the key's value, and prints the result line of each step that an HSM performs. The caller writes the
    /// value to `out`. The key must have this `class`, which an error calls `class_name`.
    pub(super) fn value(
        &self,
        session: &mut Session<'_>,
        class: KeyClass,
        class_name: &str,
    ) -> Result<SecretBytes, Stop> {
        // If no HSM describes the key, the export goes ahead, so that the HSM's own error is shown.
        let key = attributes(session, self.handle);
        if key.as_ref().is_some_and(|key| key.class != class) {
            return Err(Stop::failed(line(&format!("{} is not a {class_name} key", self.handle))));
        }

        session.result.record_origin(Origin::Key(self.handle));
        // An export may use up other users' approvals. Check the file first, so that they are not spent on a key that
        // cannot be written.
        check_writable(&self.out)?;
        if key.is_none_or(|key| check_replaceable_by(&self.out, &key).is_err()) {
            check_before_approvals(session, &self.out, &[self.handle, self.wrapping])?;
        }
        if let Some(path) = &self.wrapping_key_file {
            check_distinct("-out", &self.out, path)?;
        }
        let local_key = self.wrapping_key_file.as_deref().map(read_wrapping_key).transpose()?;

        let build = session.build;
        let plaintext_side =
            local_key.as_deref().map_or(PlaintextSide::Hsm, |key| PlaintextSide::Caller(key));
        let exported = session.core.watched_with_console(async |cluster, console| {
            let report_wrapped =
                || console.borrow_mut().print(&build.returned("ExportWrapKey", Code::SUCCESS));
            export_key(cluster, self.handle, self.wrapping, plaintext_side, report_wrapped).await
        });

        match exported {
            Ok(value) => {
                if local_key.is_none() {
                    session.print(&build.returned(EXPORT_UNWRAP_CALL, Code::SUCCESS));
                }
                Ok(value)
            }
            Err(ExportError::Wrap(reason)) => Err(operation_error(session, "ExportWrapKey", &reason)),
            Err(ExportError::Unwrap(reason)) => Err(unwrap_error(session, EXPORT_UNWRAP_CALL, &reason)),
            Err(ExportError::OtherKey) => {
                Err(Stop::failed(line("The file does not contain the wrapping key")))
            }
        }
    }
}

/// The call that decrypts an exported key.
const EXPORT_UNWRAP_CALL: &str = "ExportUnwrapKey";

/// Has one of `nodes` decrypt wrapped bytes, and returns the plaintext. The HSM encrypts its response so that only this
/// process can read it. Prints nothing on success.
pub(super) fn unwrap_for_caller(
    session: &mut Session<'_>,
    call: &str,
    nodes: &[usize],
    wrapping: KeyHandle,
    wrapped: WrappedBytes,
) -> Result<SecretBytes, Stop> {
    let value = session.watched(async |cluster| unwrap_value(cluster, nodes, wrapping, wrapped).await);
    value.map_err(|reason| unwrap_error(session, call, &reason))
}

fn unwrap_error(session: &mut Session<'_>, call: &str, reason: &UnwrapValueError) -> Stop {
    match reason {
        UnwrapValueError::NotDone(reason) => operation_error(session, call, reason),
        UnwrapValueError::Unreadable => Stop::failed(line("Failed to decrypt what the HSM sent")),
    }
}

/// Writes a command's output file.
pub(super) fn write_output(path: &str, bytes: &[u8], kind: Content) -> Result<(), Stop> {
    write(path, bytes, kind).map_err(|reason| write_error(path, &reason))
}

/// A request to import a key's value.
pub(super) struct Import {
    pub(super) value: Zeroizing<Vec<u8>>,
    pub(super) class: KeyClass,
    pub(super) key_type: KeyType,
    pub(super) wrapping: KeyHandle,
    /// The file with the wrapping key's value, if `-wk` is given.
    pub(super) wrapping_key_file: Option<String>,
    pub(super) template: Template,
}

impl Import {
    /// Imports the key and, unless it is a session key, copies it to all HSMs. `details` is the line that shows the
    /// new key's handle.
    pub(super) fn run(self, session: &mut Session<'_>, details: Details) -> CommandOutput {
        let Self { value, class, key_type, wrapping, wrapping_key_file, template } = self;
        session.result.record_origin(Origin::Input);
        let local_key = wrapping_key_file.as_deref().map(read_wrapping_key).transpose()?;
        let plaintext_side =
            local_key.as_deref().map_or(PlaintextSide::Hsm, |key| PlaintextSide::Caller(key));
        let value = SecretBytes::new(value);
        let wrapped =
            session.watched(async |cluster| wrap_value(cluster, value, wrapping, plaintext_side).await);
        let Wrapped { holders, bytes: wrapped } = match wrapped {
            Ok(wrapped) => wrapped,
            Err(WrapValueError::NotDone(reason)) => {
                return Err(operation_error(session, "ImportWrapKey", &reason));
            }
            Err(WrapValueError::KeyUnfit) => return Err(Stop::failed(line("Failed to wrap the key"))),
        };

        if local_key.is_none() {
            session.print(&session.build.returned("ImportWrapKey", Code::SUCCESS));
        }
        // AWS's tool reports building the key's template as a call of its own. No request is needed for that here.
        session.print(&session.build.returned("ImportTemplate", Code::SUCCESS));

        let mechanism = TRANSPORT_MECHANISM;
        let unwrap_request =
            |template| UnwrapKey { wrapping, mechanism, wrapped, class, key_type, flags: None, template };
        let report = KeyReport { call: "ImportUnWrapKey", details };
        template.run(session, &holders, unwrap_request, |handle| vec![*handle], report)
    }
}

/// Runs an operation on the first of `nodes` that can be reached, and returns its reply. Success prints nothing, and a
/// failure contains the result line of `call`.
pub(super) fn quiet_step<O: Operation>(
    session: &mut Session<'_>,
    call: &str,
    nodes: &[usize],
    operation: O,
) -> Result<O::Reply, Stop> {
    let done = session.watched(async |cluster| send_to_first(cluster, nodes, operation).await);
    done.map(|(_, reply)| reply).map_err(|reason| operation_error(session, call, &reason))
}

/// Returns a key's attributes, if any HSM lets the user read them. The command goes on in either case, so no error is
/// recorded as its cause of failure.
pub(super) fn attributes(session: &mut Session<'_>, handle: KeyHandle) -> Option<Attributes> {
    let responses = session.query(ReadAttributes { handle });
    responses.into_iter().find_map(|(_, response)| response.ok())
}

/// Returns the nodes that have all these keys. Not every node will do, because a session key exists on only one.
///
/// A key that would leave no node in the list is ignored, so that the caller still sends its request and can show an
/// HSM's error.
pub(super) fn nodes_with(session: &mut Session<'_>, handles: &[KeyHandle]) -> Vec<usize> {
    session.watched(async |cluster| holders_of_all(cluster, handles).await)
}

/// Reads the value of an AES wrapping key from a file.
fn read_wrapping_key(path: &str) -> Result<Zeroizing<Vec<u8>>, Stop> {
    let value = read_key_value(path)?;
    let is_aes_key = [16, 24, 32].contains(&value.len());
    if is_aes_key { Ok(value) } else { Err(Stop::failed(line("Invalid file. Should be an AES key"))) }
}

/// Reads a key's value from a file.
pub(super) fn read_key_value(path: &str) -> Result<Zeroizing<Vec<u8>>, Stop> {
    read_file(path, MAX_VALUE).map(Zeroizing::new)
}

/// The maximum size of a key value file, in bytes.
const MAX_VALUE: u64 = 4096;

/// Reads a command's input file, which may have at most `limit` bytes.
pub(super) fn read_file(path: &str, limit: u64) -> Result<Vec<u8>, Stop> {
    read(path, limit).map_err(|reason| read_error(path, &reason))
}

pub(super) fn read_error(path: &str, reason: &dyn std::fmt::Display) -> Stop {
    Stop::failed(line(&format!("Failed to read from the file \"{path}\": {reason}")))
}

pub(super) fn write_error(path: &str, reason: &dyn std::fmt::Display) -> Stop {
    Stop::failed(line(&format!("Failed to write to the file \"{path}\": {reason}")))
}

/// The path with which a script discards a command's result.
pub(super) const NULL_DEVICE: &str = "/dev/null";

/// Checks that a command's result can be written to `path`, which may be [`NULL_DEVICE`].
pub(super) fn check_writable(path: &str) -> Result<(), Stop> {
    if path == NULL_DEVICE { Ok(()) } else { check_savable(path) }
}

/// Checks that a file can be written at `path`. Unlike [`check_writable`], this rejects [`NULL_DEVICE`], so it suits
/// data that must not be discarded.
pub(super) fn check_savable(path: &str) -> Result<(), Stop> {
    metadata_to_replace(path).and_then(|_| check_write(path)).map_err(|reason| write_error(path, &reason))
}

/// Checks that `path` has no private key. A command whose result is never a private key calls this before it consumes
/// an approval, or writes another file.
pub(super) fn check_no_private_key(path: &str) -> Result<(), Stop> {
    key_file::check_replaceable(path, &[]).map_err(|reason| write_error(path, &reason))
}

/// Like [`check_no_private_key`], for a result that may be the very key that the file has. Only that result can tell.
/// So unless one of the command's `keys` needs approvals, the command goes on, and the write decides.
pub(super) fn check_before_approvals(
    session: &mut Session<'_>,
    path: &str,
    keys: &[KeyHandle],
) -> Result<(), Stop> {
    match check_no_private_key(path) {
        Err(refusal) if keys.iter().any(|key| needs_approvals(session, *key)) => Err(refusal),
        Ok(()) | Err(_) => Ok(()),
    }
}

/// Returns whether any HSM says that a key needs approvals, for its use or for its management.
fn needs_approvals(session: &mut Session<'_>, handle: KeyHandle) -> bool {
    let descriptions = session.query(DescribeKey { handle }).into_iter();
    let properties = session.query(ReadKeyProperties { handle }).into_iter();
    let m_values = descriptions.filter_map(|(_, key)| Some(key.ok()?.m_value));
    let use_quorums = properties.filter_map(|(_, key)| key.ok()?.use_quorum);
    m_values.chain(use_quorums).any(|approvers| approvers > 1)
}

/// Checks that writing to `path`, the value of `option`, would not overwrite `other`, which is a file that the same
/// command reads or writes.
pub(super) fn check_distinct(option: &str, path: &str, other: &str) -> Result<(), Stop> {
    let error =
        || Stop::failed(line(&format!("Error: {option} is the file \"{path}\", which this command needs.")));
    if is_same(path, other) { Err(error()) } else { Ok(()) }
}

/// Keeps a copy of `input`, a file that the command has read, if the command will overwrite that file as `output`.
pub(super) fn keep_input(input: &str, output: &str) -> Result<(), Stop> {
    if !is_same(input, output) {
        return Ok(());
    }
    files::keep_copy_before_write(output, "is also an input of this command")
        .map_err(|reason| write_error(output, &reason))
}
