//! Keeps the late commit of a key's creation from undoing a change of that key.
//!
//! If this HSM has deleted the key, its tombstone rejects the commit. If this HSM lacked the key while a client changed
//! or deleted it on the other HSMs, the client *fences* the key here, which has the same effect.

use crate::{Accepted, Context, Decide, Event, Hsm, RuleResult};
use protocol::fence::{FenceKey, Fenced};
use protocol::search::KeyRef;

/// Any user who knows a key's identity may fence the key. That does no harm, because this HSM still gets the key by
/// replication.
impl Decide for FenceKey {
    fn decide(&self, context: &Context<'_>) -> RuleResult<Fenced> {
        let has_key = context.hsm.records.has_key(self.key);
        let events = if has_key { Vec::new() } else { vec![Event::KeyFenced(self.key)] };
        Ok(Accepted::new(Fenced { has_key }, events))
    }
}

impl Hsm {
    /// Returns whether the commit of a key's creation comes too late, because the key was already deleted, or was
    /// changed on other HSMs.
    pub(crate) fn is_superseded(&self, key: KeyRef) -> bool {
        self.fences.get(key).is_some() || self.records.get(key).is_some_and(|record| !record.exists())
    }

    /// Fences a key, and deletes it if this HSM has it only provisionally, that is, not yet committed. A fence is not
    /// stored, because a restart closes the connections on which a late message could arrive.
    pub(crate) fn fence(&mut self, key: KeyRef) {
        self.fences.push(key, ());
        if self.keys.provisional(key.handle).is_some() && self.key_ref(key.handle) == Ok(key) {
            self.delete_key(key.handle);
        }
    }
}
