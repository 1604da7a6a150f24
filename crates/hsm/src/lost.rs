//! Makes one HSM *lose* a user or a key, as an injected fault, so that tests can exercise the repair.
//!
//! Unlike a deletion, a loss does not spread to the other HSMs of the cluster. A lost key leaves no tombstone. The
//! shares of a lost user stay in the records, and return with the user.

use super::{Event, Hsm};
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
                    Ok(vec![Event::UserLost(id)])
                }
            }
            LostObject::Key(handle) => Ok(vec![Event::KeyLost(self.key_ref(*handle)?)]),
        }
    }
}
