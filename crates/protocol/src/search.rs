//! Key searches whose results stay valid.
//!
//! A handle alone can come to refer to another key: handles are reused, and an HSM restored from an older
//! copy assigns some twice.

use serde::{Deserialize, Serialize};

use super::key::{FindKeys, KeyHandle};
use super::metadata::{Access, RequestMetadata};

/// A handle, and the identity of the key that it referred to. A call carries it in its
/// [`Terms`](super::message::Terms).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct KeyRef {
    /// The key's handle, which is the same on all HSMs.
    pub handle: KeyHandle,
    /// A hash of the key's immutable properties. It reveals nothing about the value.
    pub identity: [u8; 16],
}

/// Finds keys, with their identities.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum SearchKeys {
    /// Searches like [`FindKeys`].
    Usable(FindKeys),
    /// Searches like [`FindHeldKeys`](super::key::FindHeldKeys).
    Held(FindKeys),
    /// Finds the token keys of all users. Requires a CO or the AU.
    All,
}

impl RequestMetadata for SearchKeys {
    fn access(&self, listed: Access) -> Access {
        if matches!(self, Self::All) { Access::Overseer } else { listed }
    }
}
