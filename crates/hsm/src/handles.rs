//! The order in which an HSM assigns handles: round robin, so that a freed handle is reused as late as
//! possible.

use serde::{Deserialize, Serialize};

use super::{FIRST_INDEX, Keys};
use protocol::Refusal;
use protocol::key::{HANDLES_PER_NODE, KeyHandle};

/// The index of the next handle. Once all have been assigned, [`HANDLES_PER_NODE`] is added to it.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct NextIndex(u32);

impl Keys {
    /// Returns the next free handles of this node. A handle is reused only after all have been assigned once,
    /// so that a client that missed a deletion does not mistake a new key for the old one.
    pub(super) fn handles(&self, node_id: u32, count: usize) -> Result<Vec<KeyHandle>, Refusal> {
        self.handles_where(node_id, count, |_| true)
    }

    /// Like [`handles`](Self::handles), but skips those that are not allowed.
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

    /// Marks the handles up to this one as assigned, unless it is another node's, as a copy's may be.
    pub(super) fn mark_assigned(&mut self, node_id: u32, handle: KeyHandle) {
        if handle.0.checked_div(HANDLES_PER_NODE) == Some(node_id) {
            self.next_index = self.next_index.after(handle, || self.handles(node_id, 1) == Ok(vec![handle]));
        }
    }

    /// Marks a handle as the last one that this node has assigned, unless it is another node's, as a chosen one may be.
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

    /// Returns the index after a key got a handle of this node. Copies and changes bring old handles, which
    /// never move it back.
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
