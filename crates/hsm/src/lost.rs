//! Makes one HSM *lose* a user or a key, as an injected fault, so that tests can exercise the repair.
//!
//! Unlike a deletion, a loss does not spread to the other HSMs of the cluster.

use imbl::OrdMap;
use serde::{Deserialize, Serialize};

use super::{Event, History, Hsm, User, UserName};
use protocol::Refusal;
use protocol::key::KeyHandle;
use protocol::user::{UserId, UserType};

/// For each key, the names of the lost crypto users that the key was shared with.
///
/// Clients do not see these shares, but replication still counts them as part of the key. Otherwise the loss would look
/// like a change that unshares the key, and the other HSMs would replicate that change.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct LostShares(OrdMap<KeyHandle, Vec<UserName>>);

/// An object to remove from one HSM.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LostObject {
    /// A user, by type and name.
    User(UserType, String),
    /// A key, by handle.
    Key(KeyHandle),
}

impl Hsm {
    /// Returns the events that remove a user or a key. No client requested this, so it is not audited.
    ///
    /// # Errors
    ///
    /// Fails if the object does not exist, or is a user who owns keys.
    pub fn lose(&self, lost: &LostObject) -> Result<Vec<Event>, Refusal> {
        match lost {
            LostObject::User(user_type, name) => {
                let (id, _) = self.find_user(*user_type, name)?;
                if self.keys.owns_any(id) {
                    Err(Refusal::UserOwnsKeys)
                } else {
                    Ok(vec![Event::UserLost(id)])
                }
            }
            // `KeyDeleted` would leave a record of the deletion, which would spread to the other HSMs. This event
            // removes the key together with its history, as if the HSM had never had it.
            LostObject::Key(handle) => {
                self.keys.get(*handle)?;
                Ok(vec![Event::KeyReplicated { handle: *handle, key: None, past: History::default() }])
            }
        }
    }

    /// Removes a user, and remembers which keys were shared with that user.
    pub(super) fn lose_user(&mut self, id: UserId) {
        let Some(user) = self.users.get(&id) else { return };
        for handle in self.keys.shared_with(id) {
            self.lost_shares.0.entry(handle).or_default().push(user.name.clone());
        }
        self.erase_user(id);
    }

    /// Shares with a new user the keys that were shared with a lost user of the same name. Replication sees no change
    /// in these keys, because it has counted the lost shares all along.
    pub(super) fn restore_shares(&mut self, id: UserId, user: &User) {
        for (handle, names) in self.lost_shares.0.clone() {
            let (matching, others): (Vec<_>, Vec<_>) =
                names.into_iter().partition(|name| user.has_name(UserType::Cu, name.as_str()));
            if matching.is_empty() {
                continue;
            }
            self.keys.change(handle, |key| key.shared_with.extend([id]));
            if others.is_empty() {
                self.lost_shares.forget(handle);
            } else {
                self.lost_shares.0.insert(handle, others);
            }
        }
    }
}

impl LostShares {
    pub(super) fn of(&self, handle: KeyHandle) -> &[UserName] {
        self.0.get(&handle).map_or(&[], Vec::as_slice)
    }

    /// Forgets the lost shares of a key that is replaced or deleted.
    pub(super) fn forget(&mut self, handle: KeyHandle) {
        self.0.remove(&handle);
    }
}
