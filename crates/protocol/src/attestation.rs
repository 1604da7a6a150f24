//! Attestation: statements about keys, signed with the cluster's key.

use serde::{Deserialize, Serialize};

use super::attribute::Attributes;
use super::key_handle::KeyHandle;
use super::metadata::RequestMetadata;

/// Requests a signed statement about keys that the caller may use.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Attest {
    /// From one to [`MAX_ATTESTED`] keys that are the caller's own, shared or public.
    pub handles: Vec<KeyHandle>,
    /// A random value chosen by the caller, which prevents replay.
    pub nonce: [u8; 32],
}

impl RequestMetadata for Attest {}

/// The maximum number of keys in one attestation.
pub const MAX_ATTESTED: usize = 16;

/// The statement that an HSM signs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Statement {
    /// The caller's nonce.
    pub nonce: [u8; 32],
    /// The ID of the HSM that holds the keys.
    pub hsm_id: String,
    /// The keys and their attributes, in the order of the request.
    pub keys: Vec<(KeyHandle, Attributes)>,
}

/// An HSM's statement about keys, and its signature.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Attestation {
    /// The encoded [`Statement`], exactly as it was signed.
    pub statement: Vec<u8>,
    /// The signature by the cluster's key. The key's type determines the algorithm: RSA-PSS with SHA-256, or
    /// ECDSA in DER.
    pub signature: Vec<u8>,
}

/// The prefix of an encoded statement. The cluster's key also signs TLS handshakes and CSRs, and the prefix keeps a
/// statement from being mistaken for one of them. The digit is the format version.
const MAGIC: &[u8] = b"CHSMATT1";

impl Statement {
    /// Returns the bytes to be signed.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        // Postcard fails only on a sequence of unknown length, and a statement has none.
        [MAGIC, &postcard::to_vec(self).unwrap_or_default()].concat()
    }

    /// Decodes the output of [`encode`](Self::encode). Returns `None` for anything else.
    #[must_use]
    pub fn decode(bytes: &[u8]) -> Option<Self> {
        postcard::from_bytes_exact(bytes.strip_prefix(MAGIC)?).ok()
    }
}
