//! The contents of HSMs in a form that can be compared: names, and fingerprints instead of values.

use serde::{Deserialize, Serialize};

use super::key_handle::KeyHandle;
use super::metadata::RequestMetadata;
use super::user::{UserId, UserType};

#[expect(deprecated, reason = "keeps the earlier path")]
pub use crate::deprecated::{KeyPrint, KeyPrints, Print, UserPrint, UserPrints};

/// A keyed fingerprint of a value. Within one clone family, equal values have equal fingerprints. It reveals
/// nothing about the value.
pub type Fingerprint = [u8; 16];

/// Requests the fingerprints of all users.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[doc(alias = "FingerprintUsers")]
pub struct PrintUsers;

impl RequestMetadata for PrintUsers {}

/// The fingerprints of all users of an HSM, which always fit in one frame.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct UserFingerprints {
    /// The ID of the clone family. Fingerprints from different families cannot be compared.
    pub family: [u8; 16],
    /// The users, ordered by ID.
    pub users: Vec<UserFingerprint>,
}

/// The identity and fingerprints of one user.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct UserFingerprint {
    /// The user's ID on the responding HSM.
    pub id: UserId,
    /// The user's type. Together with the name, it identifies the user on all HSMs.
    pub user_type: UserType,
    /// The name, as it was typed when the user was created.
    pub name: String,
    /// The details, or `None` if the caller may not compare users.
    pub details: Option<UserDetails>,
}

/// The properties that may differ between two copies of a user.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct UserDetails {
    /// The fingerprint of the password's hash parameters. If these differ, so do the fingerprints of equal
    /// passwords.
    pub method: Fingerprint,
    /// The fingerprint of the password's hash.
    pub password: Fingerprint,
    /// The fingerprint of the key registered for approvals or as a second factor.
    pub quorum_key: Option<Fingerprint>,
    /// Whether the user signs with that key to log in.
    pub second_factor: bool,
    /// Whether the user is locked out.
    pub locked: bool,
}

/// Requests the fingerprints of token keys: a CU's own, or all for a CO or the AU.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[doc(alias = "FingerprintKeys")]
pub struct PrintKeys {
    /// The last handle of the previous page.
    pub after: Option<KeyHandle>,
}

impl RequestMetadata for PrintKeys {}

/// A page of key fingerprints.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyFingerprints {
    /// The keys, ordered by handle.
    pub keys: Vec<KeyFingerprint>,
    /// Whether this is the last page.
    pub is_last: bool,
    /// The keys on this page that replication cannot merge with another HSM's version, and leaves unchanged.
    pub unordered: Vec<KeyHandle>,
}

/// The users and fingerprints of one key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyFingerprint {
    /// The key's handle, which is the same on all HSMs.
    pub handle: KeyHandle,
    /// The owner's ID on the responding HSM.
    pub owner: UserId,
    /// The IDs, on the responding HSM, of the users that the key is shared with.
    pub shared_with: Vec<UserId>,
    /// The fingerprint of the key's value.
    pub value: Fingerprint,
    /// The fingerprint of all attributes.
    pub attributes: Fingerprint,
    /// The number of users who must approve the key's use.
    pub m_value: u8,
    /// The key's [approved changes](Self::approved_changes) and [marks](Self::marks).
    pub approved: u32,
    /// The approximate size of the key's masked object, in bytes.
    pub size: u32,
}

impl KeyFingerprint {
    /// Returns the number of approved changes to the key.
    #[must_use]
    pub fn approved_changes(&self) -> u32 {
        self.approved & !MARKS
    }

    /// Returns the flags of a key that may protect other keys, or 0.
    #[must_use]
    pub fn marks(&self) -> u32 {
        self.approved & MARKS
    }
}

/// The bits of a key's number of approved changes that are flags. HSMs of every release store and copy them.
pub const MARKS: u32 = 0b11 << 30;

/// The maximum number of keys on a page, which keeps it within a few hundred kilobytes.
pub const PAGE: usize = 4096;
