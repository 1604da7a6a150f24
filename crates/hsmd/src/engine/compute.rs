//! Runs the cryptographic operations that need the plaintext values of keys.
//!
//! The HSM's rules see a key's value only in encrypted form, as [`Material`]. So they describe such an operation as a
//! [`Computation`], and this module runs it. The [`Vault`] decrypts the keys that are used, and encrypts any new key.

use aws_lc_rs::rand;
use zeroize::Zeroizing;

use crate::cryptography::data;
use crate::cryptography::derivation::derive;
use crate::cryptography::keys::{self, PlaintextKey};
use crate::cryptography::signing::{self, VerifyError};
use crate::cryptography::wrapping::{KeyWrapError, WrappingKey, is_temporary_key, unwrap, unwrap_key, wrap};
use crate::storage::vault::Vault;
use crypto::sealing::{seal, seal_data};
use hsm::{Computation, ComputationOutput, Material, NewKey};
use protocol::Refusal;
use protocol::key::{KeyClass, KeyType, PublicKeyInfo, SignScheme};
use protocol::wrapping::WrapMechanism;

/// Runs a computation, with keys that the vault decrypts.
///
/// # Errors
///
/// Refuses if the key values or the client's data do not suit the operation, or if the vault or a library fails.
pub fn compute(vault: &Vault, computation: &Computation) -> Result<ComputationOutput, Refusal> {
    match computation {
        Computation::Wrap { key, wrapping, mechanism } => {
            wrap_with(vault, mechanism, wrapping, &open(vault, key)?)
        }
        Computation::WrapHost { wrapping, mechanism, data } => {
            wrap_with(vault, mechanism, wrapping, data.expose())
        }
        Computation::Unwrap { wrapping, mechanism, wrapped, class, key_type } => {
            let secret = open(vault, wrapping)?;
            let key = unwrap_key(mechanism, unwrapping_key(mechanism, &secret), wrapped, (*class, *key_type));
            new_unwrapped_key(vault, key.map_err(|_| NOT_UNWRAPPED)?)
        }
        Computation::UnwrapHost { wrapping, mechanism, wrapped, recipient } => {
            let secret = open(vault, wrapping)?;
            let unwrapping = unwrapping_key(mechanism, &secret);
            let value = unwrap(mechanism, unwrapping, wrapped).map_err(|_| NOT_UNWRAPPED)?;
            seal(recipient, &value).map(ComputationOutput::Sealed).map_err(|_| Refusal::InvalidInput)
        }
        Computation::Import { value, class, key_type } => {
            new_key(vault, keys::of_class(*class, *key_type, value.expose()).map_err(|_| NOT_UNWRAPPED)?)
        }
        Computation::ImportPublic(PublicKeyInfo(key)) => {
            new_key(vault, keys::public(key).map_err(|_| Refusal::InvalidInput)?)
        }
        Computation::ReadPublic(key) => Ok(ComputationOutput::Bytes(open(vault, key)?.to_vec())),
        Computation::Sign { key, mechanism, hash } => {
            vault.sign(key, *mechanism, hash).map(ComputationOutput::Bytes)
        }
        Computation::Verify { key, mechanism, hash, signature } => {
            signing::verify(&open(vault, key)?, *mechanism, hash, signature)?;
            Ok(ComputationOutput::Bytes(Vec::new()))
        }
        Computation::Encrypt { key, mechanism, data } => {
            let encrypted = data::encrypt(mechanism, &open(vault, key)?, data.expose());
            encrypted.map(ComputationOutput::Wrapped).map_err(|_| Refusal::InvalidInput)
        }
        Computation::Decrypt { key, mechanism, encrypted, recipient } => {
            let data = data::decrypt(mechanism, &open(vault, key)?, encrypted).map_err(|_| NOT_UNWRAPPED)?;
            seal_data(recipient, &data).map(ComputationOutput::Sealed).map_err(|_| Refusal::InvalidInput)
        }
        Computation::Authenticate { key, mechanism, data } => {
            let code = data::compute_mac(*mechanism, &open(vault, key)?, data.expose());
            code.map(ComputationOutput::Bytes).map_err(|_| Refusal::KeyUnfit)
        }
        Computation::VerifyCode { key, mechanism, data, code } => {
            data::verify(*mechanism, &open(vault, key)?, data.expose(), code)
                .map_err(|_| Refusal::BadSignature)?;
            Ok(ComputationOutput::Bytes(Vec::new()))
        }
        Computation::Derive { base, derivation, key_type, bytes } => {
            let key = derive(derivation, &open(vault, base)?, (*key_type, *bytes));
            new_key(vault, key.map_err(|_| Refusal::InvalidInput)?)
        }
        Computation::Random(bytes) => random(*bytes),
    }
}

/// Returns whether a computation is quick enough to run on the caller's thread. Such a computation takes on the order
/// of ten microseconds, and handing it to another thread would cost as much.
pub(super) fn is_quick(computation: &Computation) -> bool {
    match computation {
        Computation::Sign { mechanism, .. } => {
            mechanism.scheme == SignScheme::Ecdsa || mechanism.scheme.is_ed25519()
        }
        Computation::Verify { mechanism, .. } => {
            !matches!(mechanism.scheme.key_type(), KeyType::Dsa | KeyType::MlDsa)
        }
        Computation::Wrap { mechanism, .. }
        | Computation::WrapHost { mechanism, .. }
        | Computation::UnwrapHost { mechanism, .. } => mechanism.key_type() == KeyType::Aes,
        Computation::Encrypt { mechanism, .. } | Computation::Decrypt { mechanism, .. } => {
            mechanism.key_type() != KeyType::Rsa
        }
        Computation::ReadPublic(_)
        | Computation::Authenticate { .. }
        | Computation::VerifyCode { .. }
        | Computation::Random(_) => true,
        Computation::Unwrap { mechanism, class, .. } => {
            mechanism.key_type() == KeyType::Aes && *class == KeyClass::Secret
        }
        Computation::Import { class, .. } => *class == KeyClass::Secret,
        Computation::ImportPublic(_) | Computation::Derive { .. } => false,
    }
}

/// The refusal for every failure to unwrap or decrypt. Different refusals would give the client a padding oracle.
const NOT_UNWRAPPED: Refusal = Refusal::WrappedKeyInvalid;

fn random(bytes: u32) -> Result<ComputationOutput, Refusal> {
    let mut random = vec![0; usize::try_from(bytes).unwrap_or_default()];
    rand::fill(&mut random).map_err(|_| Refusal::OutOfResources)?;
    Ok(ComputationOutput::Bytes(random))
}

fn wrap_with(
    vault: &Vault,
    mechanism: &WrapMechanism,
    wrapping: &Material,
    value: &[u8],
) -> Result<ComputationOutput, Refusal> {
    let wrapping = open(vault, wrapping)?;
    let is_rsa = mechanism.key_type() == KeyType::Rsa;
    let wrapping = if is_rsa { WrappingKey::RsaPublic(&wrapping) } else { WrappingKey::Aes(&wrapping) };
    wrap(mechanism, wrapping, value).map(ComputationOutput::Wrapped).map_err(|reason| match reason {
        KeyWrapError::KeyUnfit | KeyWrapError::LengthUnfit => Refusal::KeyUnfit,
        KeyWrapError::LibraryFailed => Refusal::OutOfResources,
    })
}

fn unwrapping_key<'a>(mechanism: &WrapMechanism, value: &'a [u8]) -> WrappingKey<'a> {
    let is_rsa = mechanism.key_type() == KeyType::Rsa;
    if is_rsa { WrappingKey::RsaPrivate(value) } else { WrappingKey::Aes(value) }
}

/// Like [`new_key`], but tells the HSM if the unwrapped key is the temporary AES key of an RSA-AES wrap. Such a key
/// decrypts the rest of that wrap, so the HSM may have to restrict its use.
fn new_unwrapped_key(vault: &Vault, key: PlaintextKey) -> Result<ComputationOutput, Refusal> {
    if is_temporary_key(&key.value) {
        encrypt_key(vault, key).map(ComputationOutput::TemporaryKey)
    } else {
        new_key(vault, key)
    }
}

/// Returns the output of a computation that creates a key. The vault encrypts the value, for the HSM to store.
fn new_key(vault: &Vault, key: PlaintextKey) -> Result<ComputationOutput, Refusal> {
    encrypt_key(vault, key).map(ComputationOutput::Key)
}

fn encrypt_key(
    vault: &Vault,
    PlaintextKey { attributes, value }: PlaintextKey,
) -> Result<Box<NewKey>, Refusal> {
    let material = vault.encrypt_value(&value).map_err(|_| Refusal::OutOfResources)?;
    Ok(Box::new(NewKey { attributes, material }))
}

/// Decrypts a key's stored value.
fn open(vault: &Vault, material: &Material) -> Result<Zeroizing<Vec<u8>>, Refusal> {
    vault.value(material).map_err(|_| Refusal::OutOfResources)
}

impl From<VerifyError> for Refusal {
    fn from(reason: VerifyError) -> Self {
        match reason {
            VerifyError::Unfit(_) => Self::KeyUnfit,
            VerifyError::Wrong => Self::BadSignature,
        }
    }
}
