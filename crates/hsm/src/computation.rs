//! Computations with key values, which rules never see in plaintext.

use super::{Context, Material, NewKey, RuleError, Work, WorkOutput};
use protocol::cipher::{CipherMechanism, MacMechanism};
use protocol::derivation::Derivation;
use protocol::key::{KeyClass, KeyType, PublicKeyInfo, SignMechanism};
use protocol::wrap::{SealedBytes, WrappedBytes};
use protocol::wrapping::WrapMechanism;
use protocol::{Refusal, SecretBytes};

/// A computation that a rule delegates to the HSM's cryptography.
#[derive(Clone, PartialEq, Eq)]
#[expect(missing_docs, reason = "the types are self-explanatory")]
pub enum Computation {
    /// Wraps a key.
    Wrap { key: Material, wrapping: Material, mechanism: WrapMechanism },
    /// Unwraps a key.
    Unwrap {
        wrapping: Material,
        mechanism: WrapMechanism,
        wrapped: WrappedBytes,
        class: KeyClass,
        key_type: KeyType,
    },
    /// Encrypts the caller's data with a wrapping mechanism.
    WrapHost { wrapping: Material, mechanism: WrapMechanism, data: SecretBytes },
    /// Decrypts data with a wrapping mechanism, and encrypts it to a recipient.
    UnwrapHost { wrapping: Material, mechanism: WrapMechanism, wrapped: WrappedBytes, recipient: Vec<u8> },
    /// Imports a public key.
    #[doc(alias = "ImportPublic")]
    TakeInPublic(PublicKeyInfo),
    /// Decrypts the stored value of a public key.
    ReadPublic(Material),
    /// Signs a hash with a private key.
    Sign { key: Material, mechanism: SignMechanism, hash: Vec<u8> },
    /// Verifies a signature with a public key.
    Verify { key: Material, mechanism: SignMechanism, hash: Vec<u8>, signature: Vec<u8> },
    /// Encrypts data.
    Encrypt { key: Material, mechanism: CipherMechanism, data: SecretBytes },
    /// Decrypts data, and encrypts it to a recipient.
    Decrypt { key: Material, mechanism: CipherMechanism, encrypted: WrappedBytes, recipient: Vec<u8> },
    /// Computes a MAC.
    Authenticate { key: Material, mechanism: MacMechanism, data: SecretBytes },
    /// Verifies a MAC.
    VerifyCode { key: Material, mechanism: MacMechanism, data: SecretBytes, code: Vec<u8> },
    /// Derives a secret key from another key.
    Derive { base: Material, derivation: Derivation, key_type: KeyType, bytes: u32 },
    /// Generates this many random bytes.
    Random(u32),
    /// Imports a secret or private key from its value.
    Import { value: SecretBytes, class: KeyClass, key_type: KeyType },
}

/// The result of a [`Computation`].
#[derive(Clone)]
pub enum ComputationOutput {
    /// The result of [`Computation::Wrap`], [`Computation::WrapHost`] and [`Computation::Encrypt`].
    Wrapped(WrappedBytes),
    /// The result of the computations that unwrap, import or derive a key.
    Key(Box<NewKey>),
    /// The result of [`Computation::UnwrapHost`] and [`Computation::Decrypt`].
    Sealed(SealedBytes),
    /// The result of all others: a SubjectPublicKeyInfo in DER, a signature, or nothing.
    Bytes(Vec<u8>),
    /// The result of [`Computation::Unwrap`] if an HSM generated the value for an RSA-AES wrap.
    TemporaryKey(Box<NewKey>),
}

impl ComputationOutput {
    pub(super) fn wrapped(&self) -> Option<&WrappedBytes> {
        if let Self::Wrapped(wrapped) = self { Some(wrapped) } else { None }
    }

    pub(super) fn key(&self) -> Option<&NewKey> {
        if let Self::Key(key) | Self::TemporaryKey(key) = self { Some(key) } else { None }
    }

    pub(super) fn temporary_key(&self) -> Option<&NewKey> {
        if let Self::TemporaryKey(key) = self { Some(key) } else { None }
    }

    pub(super) fn sealed(&self) -> Option<&SealedBytes> {
        if let Self::Sealed(sealed) = self { Some(sealed) } else { None }
    }

    pub(super) fn bytes(&self) -> Option<&Vec<u8>> {
        if let Self::Bytes(bytes) = self { Some(bytes) } else { None }
    }
}

impl<'a> Context<'a> {
    /// Returns the result of a computation, or requests it. The result of a different computation is ignored,
    /// because a handle may refer to another key by now.
    pub(super) fn computed<T>(
        &self,
        computation: Computation,
        extract: fn(&'a ComputationOutput) -> Option<&'a T>,
    ) -> Result<&'a T, RuleError> {
        match self.env.worked {
            Some(WorkOutput::Computed { of, result: Ok(result) }) if **of == computation => {
                extract(result).ok_or_else(|| Refusal::OutOfResources.into())
            }
            Some(WorkOutput::Computed { of, result: Err(refusal) }) if **of == computation => {
                Err((*refusal).into())
            }
            _ => Err(RuleError::Needs(Work::Compute(Box::new(computation)))),
        }
    }
}
