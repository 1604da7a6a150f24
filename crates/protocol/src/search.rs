//! Key searches that return each key's identity with its handle.
//!
//! A handle alone can come to refer to another key: handles are reused, and an HSM that was restored from an older
//! copy assigns some handles a second time. With the identity, a later request fails instead of using the wrong key.

use serde::{Deserialize, Serialize};

use super::key::{FindKeys, KeyHandle};
use super::metadata::{Access, RequestMetadata};

/// A handle, and the identity of the key that it referred to. A call that uses the handle carries this pair in
/// its [`Terms`](super::message::Terms), for the HSM to check.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct KeyRef {
    /// The key's handle, which is the same on all HSMs.
    pub handle: KeyHandle,
    /// A hash of the key's immutable properties. It reveals nothing about the key's value.
    pub identity: [u8; 16],
}

/// Finds keys, with their identities.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum SearchKeys {
    /// Finds the caller's own keys, keys shared with the caller, and all public keys, like [`FindKeys`].
    Usable(FindKeys),
    /// Like `Usable`, but omits other users' public keys, as [`FindHeldKeys`](super::key::FindHeldKeys) does.
    Held(FindKeys),
    /// Finds the token keys of all users. Requires a crypto officer or the appliance user.
    All,
}

impl RequestMetadata for SearchKeys {
    fn access(&self, listed: Access) -> Access {
        if matches!(self, Self::All) { Access::Overseer } else { listed }
    }
}
