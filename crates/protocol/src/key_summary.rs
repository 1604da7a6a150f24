//! Lists many keys with their labels, a page at a time.

use serde::{Deserialize, Serialize};

use super::key::{KeyClass, KeyHandle, KeyType};
use super::metadata::RequestMetadata;
use super::user::UserId;

/// Lists token keys. A CU gets the keys that it may use, and a CO or the AU gets all keys.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct SummarizeKeys {
    /// The last handle of the previous reply, or `None` for the first page of keys.
    pub after: Option<KeyHandle>,
}

impl RequestMetadata for SummarizeKeys {}

/// Finds the keys with one label: all token keys for a CO or the AU. A CU gets the token keys and session keys that it
/// owns or shares, with the public keys of such pairs.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct FindLabelled {
    /// The label, which must match exactly.
    pub label: String,
}

impl RequestMetadata for FindLabelled {}

/// A page of at most [`PAGE`](super::compare::PAGE) keys.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeySummaries {
    /// The keys, ordered by handle.
    pub keys: Vec<KeySummary>,
    /// Whether this is the last page.
    pub is_last: bool,
}

impl KeySummaries {
    /// Returns the request for the next page, if there is one.
    #[must_use]
    pub fn next(&self) -> Option<SummarizeKeys> {
        let last = self.keys.last().filter(|_| !self.is_last)?;
        Some(SummarizeKeys { after: Some(last.handle) })
    }
}

/// The summary of one key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeySummary {
    /// The key's handle, which is the same on all HSMs.
    pub handle: KeyHandle,
    /// A hash of the key's immutable properties, as in a [`KeyRef`](super::search::KeyRef). It tells apart two keys
    /// that have had the same handle.
    pub identity: [u8; 16],
    /// The key's class.
    pub class: KeyClass,
    /// The key's type.
    pub key_type: KeyType,
    /// For a public or private key, the check value that both keys of its pair have.
    pub pair: Option<[u8; 3]>,
    /// The label, which the owner chose and which is therefore untrusted text.
    pub label: String,
    /// The owner's ID on the responding HSM.
    pub owner: UserId,
    /// The IDs, on the responding HSM, of the users that the key is shared with.
    pub shared_with: Vec<UserId>,
    /// The key's M values, or `None` if it never needs approvals.
    pub quorum: Option<KeyQuorum>,
}

/// The numbers of users who must approve the operations on a key. The value 1 means that no approval is needed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyQuorum {
    /// The M value for using the key.
    pub to_use: u8,
    /// The M value for sharing, changing or exporting the key.
    pub to_manage: u8,
}
