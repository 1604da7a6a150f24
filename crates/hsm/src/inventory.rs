//! Read-only access to an HSM's users and keys, for the program that runs it.

use super::{Hsm, Key, User};
use protocol::key::KeyHandle;
use protocol::quorum::Service;
use protocol::user::UserId;

impl Hsm {
    /// Returns the users, ordered by ID.
    pub fn users(&self) -> impl Iterator<Item = (UserId, &User)> {
        self.users.iter().map(|(id, user)| (*id, user))
    }

    /// Returns the token keys, ordered by handle.
    pub fn token_keys(&self) -> impl Iterator<Item = (KeyHandle, &Key)> {
        self.keys.tokens().map(|(handle, key)| (*handle, &**key))
    }

    /// Returns the M value of each service in [`Service::ALL`]: the number of users who must approve its operations. A
    /// value of 1 means that none is set. The services for keys always have 1, because each key has its own M value.
    #[must_use]
    pub fn quorum_values(&self) -> Vec<(Service, u8)> {
        self.all_m_values()
    }
}
