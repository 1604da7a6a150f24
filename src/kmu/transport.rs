//! Code shared by the commands that import and export keys.
//!
//! With `-wk`, the caller has the wrapping key's value too, and does its own encryption or decryption without the HSM.

use zeroize::Zeroizing;

use super::create::{KeyReport, operation_error};
use super::frame::line;
use super::template::Template;
use super::{Code, CommandOutput, Session, Stop};
use crate::command::{Argument, Kind, ParsedArgs, UsageError};
use crate::outcome::Origin;
use client::dispatch::{holders_of_all, send_to_first};
use client::transport::{
    ExportError, MECHANISM as MECHANISM_OF_VALUES, PlaintextSide, UnwrapValueError, WrapValueError, Wrapped,
    export_key, unwrap_value, wrap_value,
};
use files::{Readers, is_same, metadata_to_replace, read, write};
use protocol::attribute::{Attributes, ReadAttributes};
use protocol::key::{KeyClass, KeyHandle, KeyType};
use protocol::wrap::{UnwrapKey, WrappedBytes};
use protocol::{Operation, SecretBytes};

pub(super) const LOCAL: Argument =
    Argument::option("-wk", "wrapping key file", Kind::File, "Wrapping key file")
        .help("file with the wrapping key's value, to encrypt or decrypt locally");
pub(super) const MECHANISM: Argument =
    Argument::option("-m", "wrapping mechanism", Kind::Number, "Wrapping mechanism")
        .help("4 = NIST_AES_WRAP, the only one supported");

/// Checks that [`MECHANISM`], if given, selects AES key wrap.
pub(super) fn check_aes_wrap(args: &ParsedArgs<'_>) -> Result<(), UsageError> {
    match args.optional_value(&MECHANISM, ParsedArgs::number::<u32>)? {
        None | Some(4) => Ok(()),
        Some(_) => Err(UsageError::Wrong("Invalid wrapping mechanism specified.")),
    }
}

/// A request to export a key in plaintext.
pub(super) struct Export {
    pub(super) handle: KeyHandle,
    pub(super) wrapping: KeyHandle,
    pub(super) local: Option<String>,
    pub(super) out: String,
}

impl Export {
    /// Exports the key's value, and prints the result lines of both steps.
    pub(super) fn value(&self, session: &mut Session<'_>) -> Result<SecretBytes, Stop> {
        session.result.follows_from(Origin::Key(self.handle));
        // Check first, so that no approvals are spent on a key that cannot be written.
        check_writable(&self.out)?;
        if let Some(path) = &self.local {
            check_distinct("-out", &self.out, path)?;
        }
        let local = self.local.as_deref().map(local_key).transpose()?;

        let handle = self.handle;
        let wrapping = self.wrapping;
        let build = session.build;
        let plain = local.as_deref().map_or(PlaintextSide::Hsm, |key| PlaintextSide::Caller(key));
        let exported = session.core.watched_with_console(async |cluster, console| {
            let wrapped = || console.borrow_mut().print(&build.returned("ExportWrapKey", Code::SUCCESS));
            export_key(cluster, handle, wrapping, plain, wrapped).await
        });

        match exported {
            Ok(value) => {
                if local.is_none() {
                    session.print(&build.returned(UNWRAP, Code::SUCCESS));
                }
                Ok(value)
            }
            Err(ExportError::Wrap(reason)) => Err(operation_error(session, "ExportWrapKey", &reason)),
            Err(ExportError::Unwrap(reason)) => Err(unwrap_error(session, UNWRAP, &reason)),
            Err(ExportError::OtherKey) => {
                Err(Stop::failed(line("The file does not contain the wrapping key")))
            }
        }
    }
}

/// The call that decrypts an exported key.
const UNWRAP: &str = "ExportUnwrapKey";

/// Has an HSM decrypt wrapped bytes so that only the caller can read them. Prints nothing on success.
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

/// Writes a secret to a file. A new file is readable only by its owner.
pub(super) fn write_secret(path: &str, bytes: &[u8]) -> Result<(), Stop> {
    write(path, bytes, Readers::Owner).map_err(|reason| write_error(path, &reason))
}

/// Writes public data to a file.
pub(super) fn write_public(path: &str, bytes: &[u8]) -> Result<(), Stop> {
    write(path, bytes, Readers::Everybody).map_err(|reason| write_error(path, &reason))
}

/// A request to import a key's value.
pub(super) struct Import {
    pub(super) value: Zeroizing<Vec<u8>>,
    pub(super) class: KeyClass,
    pub(super) key_type: KeyType,
    pub(super) wrapping: KeyHandle,
    pub(super) local: Option<String>,
    pub(super) template: Template,
}

impl Import {
    /// Imports the key, and copies it to all HSMs.
    pub(super) fn run(self, session: &mut Session<'_>, details: fn(&[KeyHandle]) -> String) -> CommandOutput {
        session.result.follows_from(Origin::Input);
        let local = self.local.as_deref().map(local_key).transpose()?;
        let plain = local.as_deref().map_or(PlaintextSide::Hsm, |key| PlaintextSide::Caller(key));
        let value = SecretBytes::new(self.value);
        let wrapping = self.wrapping;
        let wrapped = session.watched(async |cluster| wrap_value(cluster, value, wrapping, plain).await);
        let Wrapped { holders, bytes: wrapped } = match wrapped {
            Ok(wrapped) => wrapped,
            Err(WrapValueError::NotDone(reason)) => {
                return Err(operation_error(session, "ImportWrapKey", &reason));
            }
            Err(WrapValueError::KeyUnfit) => return Err(Stop::failed(line("Failed to wrap the key"))),
        };

        if local.is_none() {
            session.print(&session.build.returned("ImportWrapKey", Code::SUCCESS));
        }
        session.print(&session.build.returned("ImportTemplate", Code::SUCCESS));

        let mechanism = MECHANISM_OF_VALUES;
        let class = self.class;
        let key_type = self.key_type;
        let unwrap =
            |template| UnwrapKey { wrapping, mechanism, wrapped, class, key_type, flags: None, template };
        let report = KeyReport { call: "ImportUnWrapKey", details };
        self.template.run(session, &holders, unwrap, |handle| vec![*handle], report)
    }
}

/// Runs one step on one HSM. Its result line is printed only on failure.
pub(super) fn quiet_step<O: Operation>(
    session: &mut Session<'_>,
    call: &str,
    nodes: &[usize],
    operation: O,
) -> Result<(usize, O::Reply), Stop> {
    let done = session.watched(async |cluster| send_to_first(cluster, nodes, operation).await);
    done.map_err(|reason| operation_error(session, call, &reason))
}

/// Returns a key's attributes, if any HSM lets the user read them.
pub(super) fn attributes(session: &mut Session<'_>, handle: KeyHandle) -> Option<Attributes> {
    let responses = session.execute(&session.node_numbers(), ReadAttributes { handle });
    responses.into_iter().find_map(|(_, response)| response.ok())
}

/// Returns the nodes that have all these keys, because a session key exists on only one. If there are none, returns all
/// nodes, so that their errors are shown.
pub(super) fn nodes_with(session: &mut Session<'_>, handles: &[KeyHandle]) -> Vec<usize> {
    session.watched(async |cluster| holders_of_all(cluster, handles).await)
}

/// Reads the value of an AES wrapping key from a file.
fn local_key(path: &str) -> Result<Zeroizing<Vec<u8>>, Stop> {
    let value = read_key_value(path)?;
    let is_aes_key = [16, 24, 32].contains(&value.len());
    if is_aes_key { Ok(value) } else { Err(Stop::failed(line("Invalid file. Should be an AES key"))) }
}

/// Reads a key's value from a file.
pub(super) fn read_key_value(path: &str) -> Result<Zeroizing<Vec<u8>>, Stop> {
    read(path, MAX_VALUE).map(Zeroizing::new).map_err(|reason| read_error(path, &reason))
}

/// The maximum size of a key value file, in bytes.
const MAX_VALUE: u64 = 4096;

pub(super) fn read_error(path: &str, reason: &dyn std::fmt::Display) -> Stop {
    Stop::failed(line(&format!("Failed to read from the file \"{path}\": {reason}")))
}

fn write_error(path: &str, reason: &dyn std::fmt::Display) -> Stop {
    Stop::failed(line(&format!("Failed to write to the file \"{path}\": {reason}")))
}

/// The path with which a script discards a command's result.
pub(super) const NULL_DEVICE: &str = "/dev/null";

/// Checks that a command's result can be written to `path`, which may be [`NULL_DEVICE`].
pub(super) fn check_writable(path: &str) -> Result<(), Stop> {
    if path == NULL_DEVICE { Ok(()) } else { check_savable(path) }
}

/// Like [`check_writable`], but for data that must not be discarded.
pub(super) fn check_savable(path: &str) -> Result<(), Stop> {
    metadata_to_replace(path).map(|_| ()).map_err(|reason| write_error(path, &reason))
}

/// Checks that `path` is not another file that the same command reads or writes.
pub(super) fn check_distinct(option: &str, path: &str, other: &str) -> Result<(), Stop> {
    let same =
        || Stop::failed(line(&format!("Error: {option} is the file \"{path}\", which this command needs.")));
    if is_same(path, other) { Err(same()) } else { Ok(()) }
}
