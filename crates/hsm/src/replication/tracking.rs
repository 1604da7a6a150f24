//! Writes this HSM's own changes into the histories of its keys: the version before each change, and a record of the
//! operation that the change belongs to.

use std::sync::Arc;

use imbl::OrdMap;
use serde::{Deserialize, Serialize};

use super::history::{Access, History, OperationHash, Step};
use super::version::{KeyState, Version};
use crate::{Hsm, Key};
use protocol::key::KeyHandle;
use protocol::message::OperationId;

/// The history of every key that was changed or deleted. A key without one is as it was created.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Histories {
    of: OrdMap<KeyHandle, Arc<History>>,
    /// The keys that the events of the current request have changed so far, for [`Self::attribute_to`].
    #[serde(skip)]
    touched: Vec<KeyHandle>,
    /// What those events have done to each key that they were applied to, for the records in the keys' histories.
    #[serde(skip)]
    steps: Vec<KeyStep>,
}

/// A step of one key, whose operation is not known yet.
#[derive(Clone, PartialEq, Eq)]
struct KeyStep {
    handle: KeyHandle,
    fingerprint: [u8; 32],
    step: Step,
    access: Access,
}

impl Histories {
    pub(crate) fn get(&self, handle: KeyHandle) -> Option<&History> {
        self.of.get(&handle).map(Arc::as_ref)
    }

    pub(super) fn set(&mut self, handle: KeyHandle, past: History) {
        if past == History::default() {
            self.forget(handle);
        } else {
            self.of.insert(handle, Arc::new(past));
        }
    }

    pub(crate) fn forget(&mut self, handle: KeyHandle) {
        self.of.remove(&handle);
    }

    pub(super) fn handles(&self) -> impl Iterator<Item = KeyHandle> {
        self.of.keys().copied()
    }

    /// Like [`handles`](Self::handles), but only for keys that have changed at least once. A key that has never changed
    /// can have a history, too, which holds a timestamp.
    pub(crate) fn changed_handles(&self) -> impl Iterator<Item = KeyHandle> {
        self.of.iter().filter(|(_, past)| past.changes > 0).map(|(handle, _)| *handle)
    }

    /// Returns whether both values share their memory, as they do after `clone` until either is modified.
    fn is_same(&self, other: &Self) -> bool {
        self.of.ptr_eq(&other.of)
    }

    /// Records that a key has changed.
    fn record_change(&mut self, handle: KeyHandle, step: Step) {
        let past = Arc::make_mut(self.of.entry(handle).or_default());
        past.add_version(step.from);
        past.carry_records_over(step);
        past.changes = step.to.changes;
        past.operation = None;
        self.touched.push(handle);
    }

    /// Records which operation of a client the events since the last call belong to.
    ///
    /// If the operation has changed only one key, it also becomes that key's [`History::operation`]. If the client
    /// retries the operation on an HSM that received the change by replication, that HSM can then replay the reply.
    pub(crate) fn attribute_to(&mut self, operation: OperationId) {
        for KeyStep { handle, fingerprint, step, access } in &self.steps {
            // A key without a history has never changed. It can cover no other version, so it needs no record.
            if let Some(past) = self.of.get_mut(handle) {
                Arc::make_mut(past).record_operation(
                    OperationHash::new(operation, *fingerprint),
                    *step,
                    *access,
                );
            }
        }
        if let [handle] = *self.touched.as_slice()
            && let Some(past) = self.of.get_mut(&handle)
        {
            Arc::make_mut(past).operation = Some(operation);
        }
        self.end_request();
    }

    /// Keeps [`Self::attribute_to`] from setting [`History::operation`] for the keys that have changed so far, so that
    /// no other HSM answers a retry as done. The keys still get their records of the operation.
    pub(crate) fn withhold_operation(&mut self) {
        self.touched.clear();
    }

    /// Keeps the changes so far from being attributed to a later operation.
    pub(crate) fn end_request(&mut self) {
        self.touched.clear();
        self.steps.clear();
    }
}

impl Hsm {
    /// Runs `apply`, which may change the keys with these handles, and adds a version to each key that it changed.
    pub(crate) fn track_changes(&mut self, handles: &[KeyHandle], apply: impl FnOnce(&mut Self)) {
        let before = |handle: &KeyHandle| {
            Some((*handle, self.version(*handle)?, self.keys.token(*handle).ok().cloned()))
        };
        let before: Vec<_> = handles.iter().filter_map(before).collect();
        apply(self);
        for (handle, from, key_before) in before {
            let state = self.state(handle).unwrap_or(KeyState::DELETED);
            let mut step = Step { from, to: from };
            if state != from.state {
                step.to = Version { changes: from.changes.saturating_add(1), state };
                self.histories.record_change(handle, step);
            }
            // A deletion and a restoration are ordered by their timestamps, and so get no record of their operation.
            if let (Some(key_before), Ok(key)) = (key_before, self.keys.token(handle)) {
                let access = Access::between(&key_before, key);
                self.histories.steps.push(KeyStep {
                    handle,
                    fingerprint: key.material.fingerprint,
                    step,
                    access,
                });
            }
        }
    }

    /// Returns whether one HSM was made from the other by [`Clone::clone`], and the keys, certificates and users of
    /// neither have been modified since. This only compares pointers, so it takes constant time.
    #[must_use]
    pub fn has_keys_and_users_of(&self, other: &Self) -> bool {
        self.histories.is_same(&other.histories)
            && self.keys.is_same(&other.keys)
            && self.users.ptr_eq(&other.users)
            && self.certificates.changes.ptr_eq(&other.certificates.changes)
    }
}

impl Access {
    /// Returns `Revoked` if a share or the trust has ended. Permissions such as `encrypt` are left out on purpose: in
    /// simulations, including them saved no further revocation, and made replication lose more grants.
    fn between(before: &Key, after: &Key) -> Self {
        let keeps_trust = after.attributes.trusted || !before.attributes.trusted;
        if keeps_trust && after.shared_with.is_superset(&before.shared_with) {
            Self::Kept
        } else {
            Self::Revoked
        }
    }
}
