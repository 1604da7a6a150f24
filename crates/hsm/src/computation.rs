//! Computations with key values. The rules that decide requests have those values only in encrypted form, as
//! [`Material`]. So a rule asks for a [`Computation`], and the request is decided again with the result.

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
    /// Decrypts data with a wrapping mechanism, and encrypts the plaintext for `recipient`, a key of the caller.
    UnwrapHost { wrapping: Material, mechanism: WrapMechanism, wrapped: WrappedBytes, recipient: Vec<u8> },
    /// Imports a public key.
    ImportPublic(PublicKeyInfo),
    /// Decrypts the stored value of a public key.
    ReadPublic(Material),
    /// Signs a hash with a private key.
    Sign { key: Material, mechanism: SignMechanism, hash: Vec<u8> },
    /// Verifies a signature with a public key.
    Verify { key: Material, mechanism: SignMechanism, hash: Vec<u8>, signature: Vec<u8> },
    /// Encrypts data.
    Encrypt { key: Material, mechanism: CipherMechanism, data: SecretBytes },
    /// Decrypts data, and encrypts the plaintext for `recipient`, a key of the caller.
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
    /// The result of all other computations: a SubjectPublicKeyInfo in DER, a signature, a MAC, random bytes, or no
    /// bytes after a successful verification.
    Bytes(Vec<u8>),
    /// The result of [`Computation::Unwrap`] if the unwrapped value is the temporary AES key of an RSA-AES wrap. An HSM
    /// recognizes the temporary keys that HSMs generate by a checksum in their value.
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
    /// Returns the result of a computation, or asks for the computation with [`RuleError::Needs`]. `extract` selects
    /// the variant of the output that the caller expects, such as [`ComputationOutput::bytes`].
    ///
    /// A result counts only if it is for an equal computation, because a handle may have come to refer to another key
    /// since the previous attempt.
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
