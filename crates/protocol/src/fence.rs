//! Fences against messages that arrive after a later change was acknowledged.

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
