//! Lists everything that prevents the deletion of a user. A refusal of the deletion itself names only one cause.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::key_handle::KeyHandle;
use super::metadata::RequestMetadata;
use super::user_type::UserType;

/// Requests the [`Obstacles`] to deleting a user.
#[derive(Clone, Serialize, Deserialize)]
pub struct ListObstacles {
    /// The user's type.
    pub user_type: UserType,
    /// The user's name, which is case-insensitive.
    pub name: String,
}

impl RequestMetadata for ListObstacles {}

/// The handles of keys, grouped by the name of a CU in lower case.
pub type KeysByUser = BTreeMap<String, BTreeSet<KeyHandle>>;

/// What depends on a user on one HSM.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Obstacles {
    /// Whether the user is logged in on any connection.
    pub is_logged_in: bool,
    /// Whether too few COs would remain for one of the cluster's M values.
    pub is_needed_officer: bool,
    /// The token keys that the user owns. Session keys are not listed, because they end with the user's logins.
    pub owned: BTreeSet<KeyHandle>,
    /// The owned keys that are shared, by each user who has a share.
    pub shared: KeysByUser,
    /// The keys that have enough users for one of their M values, but would have too few without this user, by owner.
    pub needing: KeysByUser,
}
