//! Removes a user or key from one HSM, so that tests can exercise the repair.

use super::{Event, History, Hsm};
use protocol::Refusal;
use protocol::key::KeyHandle;
use protocol::user::UserType;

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
                    Ok(vec![Event::UserDeleted(id)])
                }
            }
            // Leave no tombstone, which would spread the deletion to the other HSMs.
            LostObject::Key(handle) => {
                self.keys.get(*handle)?;
                Ok(vec![Event::KeyFollowed { handle: *handle, key: None, past: History::default() }])
            }
        }
    }
}
