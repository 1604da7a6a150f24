//! A key's history, as releases before 2.0.0 have stored it.

use serde::{Deserialize, Serialize};

use protocol::message::OperationId;
use protocol::migrated::Version;

/// The state in the version of a deleted key.
pub(super) const DELETED: [u8; 16] = [0; 16];

/// The change count of an entry that is a timestamp.
const TIMESTAMP: u32 = u32::MAX;

/// The first bytes of the state of an entry that names an operation. Nothing needs those entries any more.
const OPERATION: [u8; 5] = [0xff; 5];

/// The earlier versions of a key.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct History {
    /// The number of changes so far.
    pub(super) changes: u32,
    /// The versions. An entry may instead be an encoded timestamp or operation, in a form that no real version has.
    entries: Vec<Version>,
    operation: Option<OperationId>,
}

/// When a key was deleted or restored. Of two timestamps with the same time, the deletion is the later one.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Timestamp {
    /// The time, in microseconds since the Unix epoch.
    pub(super) at: u64,
    pub(super) is_deletion: bool,
}

impl History {
    pub(super) fn versions(&self) -> impl Iterator<Item = Version> {
        let is_version = |entry: &Version| entry.changes != TIMESTAMP && !entry.state.starts_with(&OPERATION);
        self.entries.iter().copied().filter(is_version)
    }

    /// Records that the key has left a version.
    pub(super) fn add_change(&mut self, from: Version) {
        self.entries.push(from);
        self.changes = from.changes.saturating_add(1);
    }

    /// Returns the last deletion or restoration, if its time was recorded.
    pub(super) fn timestamp(&self) -> Option<Timestamp> {
        // The first byte of the state is 1 for a restoration, or 2 for a deletion. The last eight are the time.
        let decode = |entry: &Version| {
            let at = u64::from_be_bytes(*entry.state.last_chunk()?);
            (entry.changes == TIMESTAMP).then(|| Timestamp { at, is_deletion: entry.state.starts_with(&[2]) })
        };
        self.entries.iter().filter_map(decode).max()
    }

    pub(super) fn set_timestamp(&mut self, Timestamp { at, is_deletion }: Timestamp) {
        let mut state = u128::from(at).to_be_bytes();
        state[0] = if is_deletion { 2 } else { 1 };
        self.entries.retain(|entry| entry.changes != TIMESTAMP);
        self.entries.push(Version { changes: TIMESTAMP, state });
    }
}
