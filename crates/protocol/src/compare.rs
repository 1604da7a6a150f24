//! The contents of HSMs in a form that can be compared: names, and fingerprints instead of values.
//!
//! In [`PrintUsers`] and [`PrintKeys`], "print" is short for "fingerprint". Fingerprints can be compared only within a
//! *clone family*: a cluster together with the clusters that were made from its backups.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::direction::Life;
use super::key_handle::KeyHandle;
use super::metadata::RequestMetadata;
use super::search::KeyRef;
use super::stored_certificate::{CertificateId, CertificatePrint};
use super::user::{UserId, UserType};

/// A keyed hash of a value. Within one clone family, equal values have equal fingerprints. A fingerprint reveals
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
    /// The stored certificates, including the removed ones. They are few, so they need no request of their own.
    pub certificates: BTreeMap<CertificateId, CertificatePrint>,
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
    /// When the password and the key were set. Equal credentials may have different stamps.
    pub stamps: Stamps,
    /// What tells the user from a namesake. Equal users may have different lives.
    pub life: Life,
}

/// For each of a user's two credentials, a number that is greater on the HSM on which it was set later. The number is 0
/// if the credential dates from before release 2.0.0.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stamps {
    /// The stamp of the password.
    pub password: u64,
    /// The stamp of the key for approvals or as a second factor, or of that key's absence.
    pub key: u64,
}

impl Stamps {
    /// Returns whether either credential both differs from that of `other`, and was set later.
    #[must_use]
    pub fn has_newer(self, other: Self, password_differs: bool, key_differs: bool) -> bool {
        (password_differs && self.password > other.password) || (key_differs && self.key > other.key)
    }
}

/// Requests the fingerprints of token keys: a CU's own, or all for a CO or the AU.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[doc(alias = "FingerprintKeys")]
pub struct PrintKeys {
    /// The last handle of the previous reply, or `None` for the first page of keys.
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
    /// The handles on this page under which another HSM of the cluster has a key that cannot be merged with this HSM's.
    /// Replication leaves these keys unchanged.
    pub unordered: Vec<KeyHandle>,
}

/// The users and fingerprints of one key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyFingerprint {
    /// The key's handle, which is the same on all HSMs.
    pub handle: KeyHandle,
    /// The key's identity; see [`KeyRef`].
    #[serde(with = "serde_bytes")]
    pub identity: [u8; 16],
    /// The owner's ID on the responding HSM.
    pub owner: UserId,
    /// The IDs, on the responding HSM, of the users that the key is shared with.
    pub shared_with: Vec<UserId>,
    /// The fingerprint of the key's value.
    #[serde(with = "serde_bytes")]
    pub value: Fingerprint,
    /// The fingerprint of all attributes.
    #[serde(with = "serde_bytes")]
    pub attributes: Fingerprint,
    /// The number of users who must approve a use or change of the key. If the key has a
    /// [`use_quorum`](crate::key_properties::KeyProperties::use_quorum), this number applies only to changes.
    pub m_value: u8,
    /// Two values in one number: the [marks](Self::marks) in the bits of [`MARKS`], and the number of
    /// [approved changes](Self::approved_changes) in the other bits.
    pub approved: u32,
    /// A digest of the withdrawals of the key's rights. Equal keys differ in it if one HSM has missed both a grant and a
    /// withdrawal of the same right, or if only one HSM has a share that waits for its user.
    pub withdrawals: u64,
    /// The approximate size in bytes of the key's masked object, the encrypted form in which HSMs copy it.
    pub size: u32,
}

impl KeyFingerprint {
    /// Returns the handle together with the identity.
    #[must_use]
    pub fn reference(&self) -> KeyRef {
        KeyRef { handle: self.handle, identity: self.identity }
    }

    /// Returns the number of changes to the key that its users have approved as a quorum. A copy from before such a
    /// change has a lower number.
    #[must_use]
    pub fn approved_changes(&self) -> u32 {
        self.approved & !MARKS
    }

    /// Returns the key's marks, or 0 if it has none. A mark is a bit that permanently records that the key may protect
    /// other keys, for example because it is or was a trusted wrapping key.
    #[must_use]
    pub fn marks(&self) -> u32 {
        self.approved & MARKS
    }
}

/// The two highest bits of [`KeyFingerprint::approved`], which hold the key's marks. The number of approved changes
/// never gets that high. Stores and masked objects have the marks as a part of that number.
pub const MARKS: u32 = 0b11 << 30;

/// The maximum number of keys in one reply, or page. This keeps a reply within a few hundred kilobytes.
pub const PAGE: usize = 4096;
