//! The order in which an HSM assigns handles: round robin, so that a freed handle is reused as late as
//! possible.

use serde::{Deserialize, Serialize};

use super::FIRST_INDEX;
use protocol::key::{HANDLES_PER_NODE, KeyHandle};

/// The index of the next handle. Once all have been assigned, [`HANDLES_PER_NODE`] is added to it.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct NextIndex(u32);

impl NextIndex {
    /// Returns all handles of a node, starting with the next one.
    pub(super) fn handles(self, node_id: u32) -> impl Iterator<Item = KeyHandle> {
        let next = (self.0 % HANDLES_PER_NODE).max(FIRST_INDEX);
        let handle = move |index| node_id.checked_mul(HANDLES_PER_NODE)?.checked_add(index).map(KeyHandle);
        (next..HANDLES_PER_NODE).chain(FIRST_INDEX..next).filter_map(handle)
    }

    /// Returns the index after a key got a handle of this node. Copies and changes bring old handles, which
    /// never move it back.
    pub(super) fn after(self, handle: KeyHandle, is_next: impl FnOnce() -> bool) -> Self {
        let next = (handle.0 % HANDLES_PER_NODE).saturating_add(1);
        match self.0 {
            ..HANDLES_PER_NODE => Self(self.0.max(next)),
            _ if is_next() => Self(HANDLES_PER_NODE.saturating_add(next)),
            _ => self,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{HANDLES_PER_NODE, KeyHandle};
    use crate::Keys;

    #[test]
    fn a_freed_handle_is_not_assigned_again_at_once_after_all_were_used() {
        let mut keys = Keys::default();
        keys.mark_assigned(0, KeyHandle(HANDLES_PER_NODE - 2));
        for expected in [HANDLES_PER_NODE - 1, 6, 7, 8] {
            assert_eq!(keys.handles(0, 1), Ok(vec![KeyHandle(expected)]));
            keys.mark_assigned(0, KeyHandle(expected));
            keys.mark_assigned(0, KeyHandle(500));
        }
    }
}
