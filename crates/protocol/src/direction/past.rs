//! The request for what an HSM remembers of the past of users and keys.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::dots::{Dot, Dots};
use crate::key_properties::KeyProperties;
use crate::metadata::RequestMetadata;
use crate::migrated::Migrated;
use crate::right::Right;
use crate::search::KeyRef;
use crate::user::UserType;

/// Requests the past of users and keys. A CU gets nothing about the existing keys of other users.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct RecallPast {
    /// At most [`MAX_RECALLED`] users.
    pub users: Vec<Account>,
    /// At most [`MAX_RECALLED`] keys.
    pub keys: Vec<KeyRef>,
}

impl RequestMetadata for RecallPast {}

/// The number of users, and of keys, that fit in one [`RecallPast`].
pub const MAX_RECALLED: usize = 1024;

/// The reply to [`RecallPast`]. It leaves out the users and keys of which the HSM knows nothing.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "the types say it")]
pub struct Past {
    pub users: BTreeMap<Account, UserPast>,
    pub keys: BTreeMap<KeyRef, Arc<KeyPast>>,
    /// The requested keys for which the reply had no room.
    pub remaining: Vec<KeyRef>,
    /// Whether the HSM needs approvals for user management.
    pub has_user_quorum: bool,
}

/// Requests the life of each user, which tells which of several namesakes an HSM has. That needs no login, so a client can
/// ask a member that its configuration lacks. A life does not depend on a password, or on a change of one.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ListLives;

impl RequestMetadata for ListLives {}

/// The reply to [`ListLives`].
pub type Lives = BTreeMap<Account, Life>;

/// A user's type and name. Users who have had the same account, one after the other, are *namesakes*.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Account {
    /// The type.
    pub user_type: UserType,
    /// The name, in lower case.
    pub name: String,
}

/// What tells a user from a namesake, and from the same user before a deletion. A user from before release 2.1.0 has
/// the default.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Life {
    /// The dot of the user's creation, which is the same on all HSMs that took part in it.
    pub identity: Dot,
    /// The stamp of the creation, or of the latest restoration. In a deletion, it is the stamp of that deletion.
    pub stamp: u64,
}

/// What an HSM remembers of an [`Account`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct UserPast {
    /// The user who has the account now.
    pub life: Option<Life>,
    /// This HSM's latest deletion of each identity.
    pub deletions: Vec<Life>,
    /// For a CU, the withdrawals of all shares with that name. Unlike the deletions, these replicate.
    pub ended_shares: Dots,
}

/// What an HSM remembers of a key, which may be deleted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyPast {
    /// The insertions of the key. If none is open, this is a tombstone.
    pub copies: Dots,
    /// The rights that the key has, sorted. They include the shares of users whom the HSM lacks.
    pub held: Vec<Right>,
    /// The withdrawals of each right since release 2.0.0. A right that was granted and never withdrawn has an empty
    /// entry only if the key is `migrated`. For other keys, `held` shows the grant, which saves memory.
    pub rights: BTreeMap<Right, Dots>,
    /// What is known of the other rights.
    pub migrated: Migrated,
    /// The label and the ID, each after its stamp.
    pub texts: [(u64, String); 2],
    /// The properties of an existing key.
    pub properties: KeyProperties,
    /// The number of approved changes and the marks; see [`KeyFingerprint`](crate::compare::KeyFingerprint).
    pub approved: u32,
    /// The number of users who must approve a change.
    pub m_value: u8,
}

impl Account {
    /// Returns the account with this name, in any letter case.
    #[must_use]
    pub fn new(user_type: UserType, name: &str) -> Self {
        Self { user_type, name: name.to_ascii_lowercase() }
    }
}

impl Life {
    /// Returns whether this deletion covers a user.
    #[must_use]
    pub fn covers(self, user: Self) -> bool {
        self.identity == user.identity && self.stamp > user.stamp
    }
}

impl UserPast {
    /// Returns the stamp of the latest deletion of a user of this account that the HSM knows of.
    #[must_use]
    pub fn last_deletion(&self) -> Option<u64> {
        let of_shares = (!self.ended_shares.is_empty()).then(|| self.ended_shares.latest_stamp());
        self.deletions.iter().map(|deletion| deletion.stamp).chain(of_shares).max()
    }
}
