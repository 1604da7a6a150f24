//! Searches whose results stay valid. A handle can come to name another key: handles are reused, and an HSM restored from
//! an older copy assigns some twice.

use serde::{Deserialize, Serialize};

use super::about::{About, Access};
use super::key::{FindKeys, KeyHandle};

/// A handle, and the key that it named. A call carries it in its [`Terms`](super::message::Terms).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct KeyRef {
    /// The same on all HSMs.
    pub handle: KeyHandle,
    /// A hash of the properties that never change. It tells nothing about the value.
    pub identity: [u8; 16],
}

/// Finds keys, with their identities.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum SearchKeys {
    /// As [`FindKeys`].
    Usable(FindKeys),
    /// As [`FindHeldKeys`](super::key::FindHeldKeys).
    Held(FindKeys),
    /// The token keys of all users, for a CO or the AU.
    All,
}

impl About for SearchKeys {
    fn access(&self, listed: Access) -> Access {
        if matches!(self, Self::All) { Access::Overseer } else { listed }
    }
}
