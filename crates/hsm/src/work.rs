//! Slow or random work that the HSM leaves to the daemon around it, and the results of that work.
//!
//! To *decide* a request is to work out its response and its changes. A decision that needs work stops and requests it,
//! and is repeated with the result. The HSM thus stays a pure function of its input, and other requests are decided
//! while a password is being hashed.
//!
//! A *clone family* is a cluster and the clusters created from its backups. A *masked object* is a copy of a key or a
//! user, encrypted under a masking key that only the family has. A *fingerprint* is a keyed hash, which lets the
//! family's HSMs compare secrets without revealing them.

use serde::{Deserialize, Serialize};

use super::{Computation, ComputationOutput, CopiedKey, CopiedObject, PasswordHash, Wrapped};
use protocol::Refusal;
use protocol::attribute::Attributes;
use protocol::compare::Fingerprint;
use protocol::key::{KeyHandle, KeySpec};

/// Work that must be done before the HSM can decide.
#[derive(Clone)]
pub enum Work {
    /// Hashes the request's new password.
    HashPassword,
    /// Compares the request's password with this hash.
    CheckPassword(PasswordHash),
    /// Generates a key or a pair.
    Generate(KeySpec),
    /// Encrypts a copy of a key or a user as a masked object.
    Mask(Box<CopiedObject>),
    /// Decrypts a masked object.
    Unmask(Vec<u8>),
    /// Encrypts copies of several keys, each as a masked object.
    MaskAll(Vec<CopiedKey>),
    /// Decrypts several masked objects.
    UnmaskAll(Vec<Vec<u8>>),
    /// Computes the fingerprints of password hashes.
    Fingerprint(Vec<PasswordHash>),
    /// Generates 32 random bytes.
    Random,
    /// Runs a computation with key values.
    Compute(Box<Computation>),
    /// Signs a statement with the cluster's key.
    Attest(Vec<u8>),
}

/// The result of [`Work`].
#[derive(Clone)]
pub enum WorkOutput {
    /// The hash of the new password.
    Hashed(PasswordHash),
    /// The result of comparing the password with `hash`.
    Checked {
        /// The hash that was compared. A decision ignores the result if the user's password has changed since.
        hash: PasswordHash,
        /// Whether the password matched.
        right: bool,
    },
    /// The key, or the pair with the public key first.
    Generated(Vec<NewKey>),
    /// The masked object.
    Masked(Vec<u8>),
    /// The decrypted copy, if the object is valid and from this clone family.
    Unmasked(Result<Box<CopiedObject>, Refusal>),
    /// The masked objects by key handle, with `None` for a key that cannot be decrypted.
    MaskedAll(Vec<(KeyHandle, Option<Vec<u8>>)>),
    /// The decrypted copies, in order.
    UnmaskedAll(Vec<Result<CopiedObject, Refusal>>),
    /// The fingerprints of the password hashes in `of`. For each hash, `prints` has the fingerprint of its parameters
    /// and then that of the whole hash. `family` is the ID of the clone family in which they can be compared.
    #[expect(missing_docs, reason = "the types are self-explanatory")]
    Printed { of: Vec<PasswordHash>, family: [u8; 16], prints: Vec<(Fingerprint, Fingerprint)> },
    /// Random bytes.
    Random([u8; 32]),
    /// The result of a computation.
    Computed {
        /// The computation that was run. A handle may refer to another key by now, so a decision ignores the result
        /// unless it still needs exactly this computation.
        of: Box<Computation>,
        /// The result, or a refusal if the values do not allow the computation.
        result: Result<ComputationOutput, Refusal>,
    },
    /// The signature of a statement.
    #[expect(missing_docs, reason = "the types are self-explanatory")]
    Attested { statement: Vec<u8>, signature: Vec<u8> },
}

/// A new key before it has a handle or an owner.
#[derive(Clone)]
#[expect(missing_docs, reason = "the types are self-explanatory")]
pub struct NewKey {
    /// The attributes that follow from the value, and the defaults of the key type. A rule may then apply the flags of
    /// the caller's template to them.
    pub attributes: Attributes,
    pub material: Material,
}

/// A key's value as an HSM stores it.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Material {
    /// The value, encrypted under the HSM's master key or, in a copy, under the clone family's masking key.
    pub wrapped: Wrapped,
    /// A keyed hash of the value. The hash is equal on all HSMs of the clone family, and reveals nothing to anyone
    /// outside the family.
    pub fingerprint: [u8; 32],
}
