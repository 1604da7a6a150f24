//! Remembers the keys that this HSM has fetched from a member, but could not take.
//!
//! Such a key is *blocked*. It waits for a missing user, for capacity or for the handle of a session key, or it cannot
//! be merged with this HSM's key. The member writes an audit record each time that it sends a key, so fetching a blocked
//! key in every exchange would flood that member's log.
//!
//! This HSM therefore keeps the member's offer in memory, and uses it only to test whether the obstacle is gone. Once
//! the obstacle is gone, this HSM fetches the key again, because a client may have changed the key meanwhile.

use std::collections::BTreeMap;

use hsm::{CopiedKey, Hsm, OfferedKey, ReplicationOutcome, Version};
use protocol::Refusal;
use protocol::key::KeyHandle;

/// The blocked keys of one member.
#[derive(Default)]
pub(super) struct BlockedKeys(BTreeMap<KeyHandle, (OfferedKey<CopiedKey>, Obstacle)>);

/// The reason why a key is blocked.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Obstacle {
    /// The key is newer, but this HSM refuses it for now.
    Refused(Refusal),
    /// The key cannot be merged with what this HSM has under the same handle.
    Unordered,
}

impl BlockedKeys {
    /// Selects the offers that are blocked according to `outcome`, which is this HSM's decision about the offers.
    pub(super) fn among(offers: Vec<OfferedKey<CopiedKey>>, outcome: &ReplicationOutcome) -> Self {
        let waiting = outcome.waiting.iter().map(|(handle, refusal)| (*handle, Obstacle::Refused(*refusal)));
        let unordered = outcome.unordered.iter().map(|handle| (*handle, Obstacle::Unordered));
        let obstacles: BTreeMap<_, _> = waiting.chain(unordered).collect();

        let mut blocked = BTreeMap::new();
        for offer in offers {
            if let Some(obstacle) = obstacles.get(&offer.handle) {
                blocked.insert(offer.handle, (offer, *obstacle));
            }
        }
        Self(blocked)
    }

    /// Returns the keys that are still blocked in this state of the HSM. If a full HSM now has room for one key, all
    /// but one of the keys that wait for capacity stay blocked.
    pub(super) fn still_blocked_in(&self, hsm: &Hsm) -> Self {
        // The time is only for the audit records among the events, and the events are dropped.
        const ANY_TIME: u64 = 0;
        let offers: Vec<_> = self.0.values().map(|(offer, _)| offer.clone()).collect();
        let outcome = hsm.replicate_keys(offers.clone(), ANY_TIME);
        Self::among(offers, &outcome)
    }

    /// Forgets the offers that are outdated. `wanted` has the member's current version of each key that this HSM still
    /// has to take from the member.
    pub(super) fn retain_wanted(&mut self, wanted: &BTreeMap<KeyHandle, Version>) {
        self.0.retain(|handle, (offer, _)| wanted.get(handle) == Some(&offer.version));
    }

    pub(super) fn extend(&mut self, other: Self) {
        self.0.extend(other.0);
    }

    pub(super) fn contains(&self, handle: KeyHandle) -> bool {
        self.0.contains_key(&handle)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn obstacles(&self) -> impl Iterator<Item = (KeyHandle, Obstacle)> {
        self.0.iter().map(|(handle, (_, obstacle))| (*handle, *obstacle))
    }
}
