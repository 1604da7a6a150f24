//! The order in which an HSM assigns key handles.
//!
//! Each HSM of a cluster has a node ID, and its own range of handles: a handle is the node ID times
//! [`HANDLES_PER_NODE`], plus an *index*. The HSM assigns the indices in ascending order. At the end of its range it
//! starts over, and skips the handles that are in use. A freed handle is thus reused as late as possible.

use serde::{Deserialize, Serialize};

use super::{FIRST_INDEX, Keys};
use protocol::Refusal;
use protocol::key::{HANDLES_PER_NODE, KeyHandle};

/// The index at which the search for a free handle starts. During the first pass through the node's range, the number
/// is just that index. During all later passes, [`HANDLES_PER_NODE`] is added to it.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct NextIndex(u32);

impl Keys {
    /// Returns the next free handles of this node. A handle is reused only after all have been assigned once,
    /// so that a client that missed a deletion does not mistake a new key for the old one.
    pub(super) fn handles(&self, node_id: u32, count: usize) -> Result<Vec<KeyHandle>, Refusal> {
        self.handles_where(node_id, count, |_| true)
    }

    /// Like [`handles`](Self::handles), but also skips the handles that `is_allowed` rejects.
    pub(super) fn handles_where(
        &self,
        node_id: u32,
        count: usize,
        is_allowed: impl Fn(KeyHandle) -> bool,
    ) -> Result<Vec<KeyHandle>, Refusal> {
        let is_free = |handle: &KeyHandle| self.get(*handle).is_err() && is_allowed(*handle);
        let handles: Vec<_> = self.next_index.handles(node_id).filter(is_free).take(count).collect();
        if handles.len() == count { Ok(handles) } else { Err(Refusal::TooManyKeys) }
    }

    /// Advances the next index past the handle of a token key that is being stored.
    ///
    /// The key need not be new: it may be a copy, or a changed key with its old handle. So after the first pass, the
    /// index moves only if the handle is the next free one. A handle from another node's range is ignored.
    pub(super) fn mark_assigned(&mut self, node_id: u32, handle: KeyHandle) {
        if handle.0.checked_div(HANDLES_PER_NODE) == Some(node_id) {
            self.next_index = self.next_index.after(handle, || self.handles(node_id, 1) == Ok(vec![handle]));
        }
    }

    /// Like [`mark_assigned`](Self::mark_assigned), for a handle that this node is known to have just assigned. After
    /// the first pass, the index therefore always moves. A test can choose a handle from another node's range, and that
    /// handle is ignored.
    pub(super) fn mark_latest(&mut self, node_id: u32, handle: KeyHandle) {
        if handle.0.checked_div(HANDLES_PER_NODE) == Some(node_id) {
            self.next_index = self.next_index.after(handle, || true);
        }
    }
}

impl NextIndex {
    /// Returns all handles of a node, starting with the next one.
    fn handles(self, node_id: u32) -> impl Iterator<Item = KeyHandle> {
        let next = (self.0 % HANDLES_PER_NODE).max(FIRST_INDEX);
        let handle = move |index| node_id.checked_mul(HANDLES_PER_NODE)?.checked_add(index).map(KeyHandle);
        (next..HANDLES_PER_NODE).chain(FIRST_INDEX..next).filter_map(handle)
    }

    /// Returns the next index after a key has got `handle`, which is in this node's range.
    ///
    /// During the first pass, the index only grows. In a later pass, an old handle may lie on either side of the index,
    /// so the index moves only if `is_next` confirms that the handle was the next to be assigned.
    fn after(self, handle: KeyHandle, is_next: impl FnOnce() -> bool) -> Self {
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
