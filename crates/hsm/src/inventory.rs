//! Read-only access to an HSM's users and keys, for the program that runs it.

use super::{Hsm, Key, User};
use protocol::key::KeyHandle;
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
}
