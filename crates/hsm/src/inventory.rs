//! What an HSM holds, for a program that runs it.

use super::{Hsm, Key, User};
use protocol::key::KeyHandle;
use protocol::quorum::Service;
use protocol::user::UserId;

impl Hsm {
    /// In the order of their ids.
    pub fn users(&self) -> impl Iterator<Item = (UserId, &User)> {
        self.users.iter().map(|(id, user)| (*id, user))
    }

    /// In the order of their handles.
    pub fn token_keys(&self) -> impl Iterator<Item = (KeyHandle, &Key)> {
        self.keys.tokens().map(|(handle, key)| (*handle, &**key))
    }

    /// The M value of each service.
    #[must_use]
    pub fn quorum_values(&self) -> Vec<(Service, u8)> {
        self.all_m_values()
    }
}
