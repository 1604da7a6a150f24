//! Predicts what the members of a cluster will have once replication has nothing left to do.

use std::collections::BTreeSet;

use crate::Hsm;
use protocol::search::KeyRef;

/// The most rounds of exchanges between all members. One round spreads every change, and a second one finds nothing new
/// unless a key has had to wait for a deletion.
const MAX_ROUNDS: usize = 8;

/// Lets the members take from each other, as their exchanges would, until none takes more. `pulls` says whether the
/// member with the first index takes from the member with the second.
///
/// The results serve only for comparisons, because a key's value stays encrypted for the HSM that it came from.
pub fn settle(members: &mut [Hsm], pulls: impl Fn(usize, usize) -> bool) {
    let disputed: BTreeSet<KeyRef> =
        members.array_windows().flat_map(|[one, next]| one.records.differing(&next.records)).collect();
    for _ in 0..MAX_ROUNDS {
        let mut has_taken = false;
        for puller in 0..members.len() {
            for other in (0..members.len()).filter(|other| pulls(puller, *other)) {
                // This fails for a member and itself.
                if let Ok([puller, other]) = members.get_disjoint_mut([puller, other])
                    && puller.pull(other, &disputed)
                {
                    has_taken = true;
                }
            }
        }
        if !has_taken {
            return;
        }
    }
}

impl Hsm {
    /// Takes another member's certificates and deleted users, and its records of these keys. Returns whether any of
    /// that was new.
    fn pull(&mut self, other: &Self, keys: &BTreeSet<KeyRef>) -> bool {
        // The time goes only into audit records, which nobody reads here.
        const NOW: u64 = 0;

        let mut events = Vec::new();
        if self.certificates != other.certificates {
            let offers =
                other.certificate_versions().into_keys().filter_map(|id| other.offer_certificate(id));
            events.extend(offers.flat_map(|offer| self.replicate_certificate(offer, NOW)));
        }
        if self.records.deleted_users != other.records.deleted_users {
            let deleted = other.deleted_users().map(|(name, dots)| (name.clone(), dots.clone()));
            events.extend(self.replicate_deleted_users(deleted.collect(), NOW).events);
        }
        self.apply_all(&events);

        let differing = keys.iter().filter(|key| self.record(**key) != other.record(**key));
        let of_keys =
            self.replicate_keys(differing.filter_map(|key| other.offer(*key)).collect(), NOW).events;
        self.apply_all(&of_keys);
        !events.is_empty() || !of_keys.is_empty()
    }
}
