//! `key wrap` and `key unwrap`. The *payload* is the key that is wrapped, as opposed to the wrapping key.

use clap::{Args, ValueEnum, ValueHint};
use data_encoding::{BASE64, HEXLOWER};
use files::{Content, check_write, read};
use key_file::write;
use serde::Serialize;

use super::attributes::{Setting, new_key};
use super::create::{CreationOptions, Quorum, create_keys};
use super::mechanism::{Mechanism, hexadecimal};
use super::view::reference;
use super::{Condition, KeyFilter};
use crate::tools::cli::approval::{ApprovalOption, submit};
use crate::tools::cli::response::{CliError, CliResult, success, success_with};
use crate::tools::cli::session::Session;
use crate::tools::outcome::Origin;
use crate::ui::hex;
use client::ops::WrappedKey;
use protocol::key::{KeyClass, KeyType};
use protocol::wrap::WrappedBytes;
use protocol::wrapping::WrapMechanism;

#[derive(Args)]
pub struct Wrap {
    /// Select the key to wrap
    #[arg(long, required = true, num_args = 0.., value_name = "FILTER")]
    payload_filter: Vec<Condition>,
    /// Select the wrapping key
    #[arg(long, required = true, num_args = 0.., value_name = "FILTER")]
    wrapping_filter: Vec<Condition>,
    /// File to write the wrapped key to
    #[arg(long, value_hint = ValueHint::FilePath)]
    path: Option<String>,
    /// Signed quorum token file for the wrapping key (key-usage)
    #[arg(long, value_hint = ValueHint::FilePath)]
    wrapping_approval: Option<String>,
    /// Signed quorum token file for the key to wrap (key-management)
    #[arg(long, value_hint = ValueHint::FilePath)]
    payload_approval: Option<String>,
}

#[derive(Serialize)]
struct Wrapped {
    payload_key_reference: String,
    wrapping_key_reference: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    iv: Option<String>,
    wrapped_key_data: String,
}

/// The response for `rsa-aes` and `rsa-oaep`. For these two, AWS's CLI has hyphens in the field names, not underscores.
#[derive(Serialize)]
#[serde(rename_all = "kebab-case")]
struct WrappedByRsa {
    payload_key_reference: String,
    wrapping_key_reference: String,
    wrapped_key_data: String,
}

pub(super) fn wrap(session: &mut Session<'_>, mechanism: Mechanism<Wrap>) -> CliResult {
    let (mechanism, options) = mechanism.parts()?;
    let payload = Condition::available(session, &options.payload_filter)?;
    let wrapper = Condition::available(session, &options.wrapping_filter)?;

    // Wrapping uses up the approvals. Check the file first, so that they are not spent on a key that cannot be written.
    let cannot_write = |path: &str, error| CliError(format!("cannot write {path}: {error}"));
    if let Some(path) = &options.path {
        check_write(path)
            .and_then(|()| key_file::check_replaceable(path, &[]))
            .map_err(|error| cannot_write(path, error))?;
    }
    for approval in [&options.wrapping_approval, &options.payload_approval].into_iter().flatten() {
        submit(session, approval)?;
    }

    let payload_handle = payload.handle;
    let wrapping_handle = wrapper.handle;
    session.result.record_wrapping(&mechanism, [payload_handle, wrapping_handle]);
    let has_hyphenated_fields = matches!(mechanism, WrapMechanism::RsaAes(_) | WrapMechanism::RsaOaep(_));
    let WrappedBytes { bytes, iv } =
        session.run(async |cluster| cluster.wrap_key(&wrapper, mechanism, &payload).await)?;

    if let Some(path) = &options.path {
        write(path, &bytes, Content::WrappedKey).map_err(|error| cannot_write(path, error))?;
    }

    let payload_key_reference = reference(payload_handle);
    let wrapping_key_reference = reference(wrapping_handle);
    let wrapped_key_data = BASE64.encode(&bytes);
    // Record the values that may differ between runs of a transcript.
    session.result.record_random("wrapped", &wrapped_key_data);
    session.result.record_random("iv", &HEXLOWER.encode(&iv));
    if has_hyphenated_fields {
        return success(WrappedByRsa { payload_key_reference, wrapping_key_reference, wrapped_key_data });
    }
    let iv = (!iv.is_empty()).then(|| hex::format_bytes(&iv));
    success(Wrapped { payload_key_reference, wrapping_key_reference, iv, wrapped_key_data })
}

#[derive(Args)]
pub struct Unwrap {
    #[command(flatten)]
    key_filter: KeyFilter,
    /// Type and class of the wrapped key
    #[arg(long)]
    key_type_class: WrappedKind,
    /// Label of the new key
    #[arg(long)]
    label: String,
    /// File to read the wrapped key from
    #[arg(long, required_unless_present = "data", conflicts_with = "data", value_hint = ValueHint::FilePath)]
    data_path: Option<String>,
    /// Wrapped key, Base64-encoded
    #[arg(long)]
    data: Option<String>,
    /// Additional attributes of the new key, such as encrypt=true
    #[arg(long, num_args = 0.., value_name = "NAME=VALUE")]
    attributes: Vec<Setting>,
    /// For aes-gcm: the IV that `key wrap` returned
    #[arg(long)]
    iv: Option<String>,
    #[command(flatten)]
    creation: CreationOptions,
    #[command(flatten)]
    quorum: Quorum,
    #[command(flatten)]
    approval_option: ApprovalOption,
}

#[derive(Clone, Copy, ValueEnum)]
enum WrappedKind {
    Aes,
    Des3,
    EcPrivate,
    GenericSecret,
    RsaPrivate,
}

impl WrappedKind {
    fn class_and_type(self) -> (KeyClass, KeyType) {
        match self {
            Self::Aes => (KeyClass::Secret, KeyType::Aes),
            Self::Des3 => (KeyClass::Secret, KeyType::TripleDes),
            Self::GenericSecret => (KeyClass::Secret, KeyType::GenericSecret),
            Self::EcPrivate => (KeyClass::Private, KeyType::Ec),
            Self::RsaPrivate => (KeyClass::Private, KeyType::Rsa),
        }
    }
}

/// The size limit for a wrapped key, in bytes.
const MAX_WRAPPED: u64 = 64 * 1024;

pub(super) fn unwrap(session: &mut Session<'_>, mechanism: Mechanism<Unwrap>) -> CliResult {
    let (mechanism, options) = mechanism.parts()?;
    let iv = match (&mechanism, &options.iv) {
        (WrapMechanism::AesGcm(_), Some(iv)) => hexadecimal("--iv", iv)?,
        (WrapMechanism::AesGcm(_), None) => {
            return Err(CliError::new("aes-gcm needs --iv, which the wrapping returned"));
        }
        (_, None) => Vec::new(),
        (_, Some(_)) => return Err(CliError::new("--iv is for aes-gcm only")),
    };
    let bytes = read_bytes(options.data.as_deref(), options.data_path.as_deref(), MAX_WRAPPED)?;
    let (class, key_type) = options.key_type_class.class_and_type();
    let key = new_key(class, &options.label, options.creation.lifetime(), &options.attributes)?;

    let wrapping = options.key_filter.find(session)?;
    options.approval_option.submit(session)?;

    session.result.record_origin(Origin::Input);
    let wrapped = WrappedKey { mechanism, wrapped: WrappedBytes { bytes, iv }, class, key_type };
    let created = create_keys(
        session,
        [(class, key)],
        &options.creation,
        options.quorum.values()?,
        async |cluster, [key]| Ok([cluster.unwrap_key(&wrapping, wrapped, key).await?]),
    )?;
    success_with("key", created.first())
}

/// Reads bytes from a Base64 option or from a file.
pub(in crate::tools::cli) fn read_bytes(
    data: Option<&str>,
    path: Option<&str>,
    limit: u64,
) -> Result<Vec<u8>, CliError> {
    match (data, path) {
        (Some(data), _) => {
            BASE64.decode(data.trim().as_bytes()).map_err(|_| CliError::new("The data is not Base64"))
        }
        (None, Some(path)) => read(path, limit).map_err(|error| CliError(format!("{path}: {error}"))),
        (None, None) => Err(CliError::new("No data was given")),
    }
}
