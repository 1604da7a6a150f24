//! Keeps a late message from undoing a change to a key.
//!
//! A client may change or delete a key while one HSM does not have the key yet. A message that creates the key there
//! may still be on its way, and would bring back the earlier state. So the client *fences* the key on that HSM.

use serde::{Deserialize, Serialize};

use super::metadata::RequestMetadata;
use super::search::KeyRef;

/// Tells an HSM that a key which it lacked has been changed or deleted on the others. The HSM then rejects
/// the key's [creation](super::masked::OnConflict::Commit), and discards replicated copies that are in flight.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct FenceKey {
    /// A token key.
    pub key: KeyRef,
}

impl RequestMetadata for FenceKey {}

/// The reply to [`FenceKey`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Fenced {
    /// Whether the key has arrived meanwhile. Then this HSM needs the change, too.
    pub has_key: bool,
}
