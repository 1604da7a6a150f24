//! The requests with which one HSM repeats the deletions of another, for `syncHSM -delete`.
//!
//! The HSM stores the other HSM's stamps and dots, and makes none of its own. So whatever is newer than the original
//! deletion is newer than the repeated one, too. An HSM that needs approvals for user management refuses a CO these
//! requests.

use serde::{Deserialize, Serialize};

use super::direction::{Account, Life};
use super::dots::Dots;
use super::masked::MaskedObject;
use super::metadata::RequestMetadata;
use super::search::KeyRef;
use super::user_type::UserType;

/// Requests the proof that an HSM has deleted keys.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ProveDeletions {
    /// At most [`MAX_BATCH`](super::masked::MAX_BATCH) keys.
    pub keys: Vec<KeyRef>,
}

impl RequestMetadata for ProveDeletions {}

/// The reply to [`ProveDeletions`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeletionProof {
    /// The keys' tombstones, which only an HSM of the clone family can have made.
    pub object: MaskedObject,
    /// The number of keys, from the first, that the proof had room for.
    pub count: usize,
}

/// Deletes keys that another HSM has deleted. A CO needs no owner's password for that, and a CU may delete only their
/// own keys. The reply has a row for each key, and a key that is gone already counts as deleted.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct RepeatKeyDeletions {
    /// The object of a [`DeletionProof`].
    pub proof: MaskedObject,
    /// The keys to delete, which the proof must cover.
    pub keys: Vec<KeyRef>,
}

impl RequestMetadata for RepeatKeyDeletions {}

/// Deletes a user whom another HSM has deleted, with the checks of [`DeleteUser`](super::user::DeleteUser).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RepeatUserDeletion {
    /// The user.
    pub account: Account,
    /// The other HSM's deletion, which must cover the user.
    pub deletion: Life,
    /// The dots with which that deletion has ended the user's shares.
    pub ended_shares: Dots,
}

impl RequestMetadata for RepeatUserDeletion {
    fn subject(&self) -> Option<(UserType, &str)> {
        Some((self.account.user_type, &self.account.name))
    }
}
