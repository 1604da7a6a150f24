//! Imports and exports keys in plaintext, with a wrapping key that the caller names.
//!
//! Each direction has two steps. On import, the HSM encrypts the caller's value with the wrapping key, and
//! [`keys::create`](crate::keys::create) unwraps the result as a key. On export, the HSM wraps the key, and then
//! decrypts the result. The HSM *seals* the value that it returns, which means that it encrypts the value for a
//! one-time key of the caller.
//!
//! A caller who knows the wrapping key's value can encrypt or decrypt by itself: see [`PlaintextSide`].

use crate::cluster::Cluster;
use crate::dispatch::{DispatchError, holders_of_all, send_to_first};
use crypto::key_wrap::{unwrap_pkcs5, wrap_pkcs5};
use crypto::sealing::Recipient;
use protocol::SecretBytes;
use protocol::key::KeyHandle;
use protocol::wrap::{UnwrapHost, WrapForImport, WrapHost, WrapKey, WrappedBytes};
use protocol::wrapping::WrapMechanism;

/// The mechanism that wraps values in transit.
pub const MECHANISM: WrapMechanism = WrapMechanism::AesWrapPkcs5;

/// The side that converts between the plaintext value and the wrapped value.
#[derive(Clone, Copy)]
pub enum PlaintextSide<'a> {
    /// The HSM encrypts or decrypts the value at the caller's request.
    Hsm,
    /// The caller encrypts or decrypts the value itself. The bytes are the value of the wrapping key.
    Caller(&'a [u8]),
}

/// A key was not exported.
#[derive(Debug, thiserror::Error)]
pub enum ExportError {
    /// No HSM wrapped the key.
    #[error(transparent)]
    Wrap(DispatchError),
    /// The HSM did not decrypt what it had wrapped.
    #[error(transparent)]
    Unwrap(#[from] UnwrapValueError),
    /// The caller's key is not the wrapping key.
    #[error("this is not the value of the wrapping key")]
    OtherKey,
}

/// A wrapped value was not decrypted.
#[derive(Debug, thiserror::Error)]
pub enum UnwrapValueError {
    /// No HSM decrypted the value.
    #[error(transparent)]
    NotDone(#[from] DispatchError),
    /// The response cannot be decrypted with the caller's one-time key, or that key could not be generated.
    #[error("the HSM's response cannot be decrypted")]
    Unreadable,
}

/// Exports the value of an extractable key. The callback `wrapped` runs after the HSM has wrapped the key, and before
/// the value is decrypted.
///
/// # Errors
///
/// Returns the step that failed.
pub async fn export_key(
    cluster: &mut Cluster,
    handle: KeyHandle,
    wrapping: KeyHandle,
    plaintext_side: PlaintextSide<'_>,
    wrapped: impl FnOnce(),
) -> Result<SecretBytes, ExportError> {
    let holders = holders_of_all(cluster, &[handle, wrapping]).await;
    let wrap = WrapKey { handle, wrapping, mechanism: MECHANISM };
    let (number, bytes) = send_to_first(cluster, &holders, wrap).await.map_err(ExportError::Wrap)?;
    wrapped();
    match plaintext_side {
        PlaintextSide::Caller(key) => {
            unwrap_pkcs5(key, &bytes.bytes).map(SecretBytes::new).map_err(|_| ExportError::OtherKey)
        }
        PlaintextSide::Hsm => Ok(unwrap_value(cluster, &[number], wrapping, bytes).await?),
    }
}

/// Has one of `holders`, the HSMs that have the wrapping key, decrypt a wrapped value. The HSM seals its response, so
/// that only this caller can read it.
///
/// # Errors
///
/// Fails if none of these HSMs decrypts it, or if the response is sealed for someone else.
pub async fn unwrap_value(
    cluster: &mut Cluster,
    holders: &[usize],
    wrapping: KeyHandle,
    wrapped: WrappedBytes,
) -> Result<SecretBytes, UnwrapValueError> {
    let recipient = Recipient::new().map_err(|_| UnwrapValueError::Unreadable)?;
    let unwrap =
        UnwrapHost { wrapping, mechanism: MECHANISM, wrapped, recipient: recipient.public_key().to_vec() };
    let (_, sealed) = send_to_first(cluster, holders, unwrap).await?;
    recipient.open(&sealed).map_err(|_| UnwrapValueError::Unreadable)
}

/// A value that is ready to be unwrapped as a key.
pub struct Wrapped {
    /// The HSMs that have the wrapping key; the one that wrapped the value is first.
    pub holders: Vec<usize>,
    /// The encrypted value.
    pub bytes: WrappedBytes,
}

/// A value was not wrapped.
#[derive(Debug, thiserror::Error)]
pub enum WrapValueError {
    /// No HSM wrapped the value.
    #[error(transparent)]
    NotDone(#[from] DispatchError),
    /// The caller's key is not an AES key.
    #[error("the value cannot be wrapped with this key")]
    KeyUnfit,
}

/// Encrypts a value, so that an HSM can unwrap it as a key.
///
/// # Errors
///
/// Fails if no HSM wraps the value, or if the caller's key cannot.
pub async fn wrap_value(
    cluster: &mut Cluster,
    value: SecretBytes,
    wrapping: KeyHandle,
    plaintext_side: PlaintextSide<'_>,
) -> Result<Wrapped, WrapValueError> {
    let mut holders = holders_of_all(cluster, &[wrapping]).await;
    match plaintext_side {
        PlaintextSide::Caller(key) => {
            let bytes = wrap_pkcs5(key, value.expose()).map_err(|_| WrapValueError::KeyUnfit)?;
            Ok(Wrapped { holders, bytes: WrappedBytes { bytes, iv: Vec::new() } })
        }
        PlaintextSide::Hsm => {
            let wrap = WrapForImport(WrapHost { wrapping, mechanism: MECHANISM, data: value });
            let (number, bytes) = send_to_first(cluster, &holders, wrap).await?;
            // `false` sorts first, so this moves the HSM that wrapped the value to the front.
            holders.sort_by_key(|other| *other != number);
            Ok(Wrapped { holders, bytes })
        }
    }
}
