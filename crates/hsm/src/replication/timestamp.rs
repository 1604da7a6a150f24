//! Timestamps that order the deletion of a key and its restoration, so that the later of the two wins.
//!
//! A key is *restored* when a user copies it to an HSM on purpose, for example with `syncKey`. A key's history cannot
//! always order a deletion and a restoration. The HSM that gets the copy may never have heard of the deletion, and the
//! HSM that deletes the key may never have heard of the copy.
//!
//! An HSM makes each new timestamp later than all that it knows for the key. So the HSMs' clocks matter only if one HSM
//! has not heard of the other's action.

use super::history::{Fate, History, Timestamp};
use crate::{Decision, Event, Hsm, Verdict};
use protocol::key::KeyHandle;
use protocol::masked::{HandleChoice, InsertOutcome, OnConflict};
use protocol::{Reply, Request};

impl Hsm {
    /// Returns the events that record when a decision deleted or restored keys. Call this before applying the decision,
    /// and append the result to the decision's events.
    #[must_use]
    pub fn timestamps(&self, request: &Request, decision: &Decision, now: u64) -> Vec<Event> {
        // A dry run and a repeated request have a reply but no events. They change nothing, so they get no timestamp.
        let (Verdict::Reply(reply), [_, ..]) = (&decision.verdict, decision.events.as_slice()) else {
            return Vec::new();
        };
        let deleted = decision.events.iter().filter_map(|event| {
            let Event::KeyDeleted(handle) = event else { return None };
            self.keys.token(*handle).is_ok().then_some(*handle)
        });
        let timestamp = |handle| {
            let in_history = self.histories.get(handle).map_or(0, History::decided_at);
            let latest_known = in_history.max(self.tombstones.last_deleted_at(handle));
            Event::KeyTimestamped { handle, at: now.max(latest_known.saturating_add(1)) }
        };
        deleted.chain(restored_keys(request, reply)).map(timestamp).collect()
    }

    /// Records the time in the key's history. The deletion or restoration itself has already been applied, so the
    /// presence of the key tells which of the two it was.
    pub(crate) fn apply_timestamp(&mut self, handle: KeyHandle, at: u64) {
        let fate = if self.keys.token(handle).is_ok() { Fate::Restored } else { Fate::Deleted };
        let mut past = self.histories.get(handle).cloned().unwrap_or_default();
        past.set_timestamp(Timestamp { at, fate });
        self.with_tombstone(handle, |hsm| hsm.histories.set(handle, past));
    }
}

/// Returns the keys that a request has restored. A key that the HSM already had counts too, because the HSM may have
/// missed the key's deletion on other HSMs.
fn restored_keys(request: &Request, reply: &Reply) -> Vec<KeyHandle> {
    // `Commit` is the last step of creating a key, and `Differs` means that the copy was not inserted.
    let if_restored = |existing: OnConflict, outcome: &InsertOutcome<KeyHandle>| {
        (existing != OnConflict::Commit && !matches!(outcome, InsertOutcome::Differs(..)))
            .then(|| *outcome.id())
    };
    match (request, reply) {
        (Request::InsertKey(insert), Reply::InsertKey(outcome))
            if insert.place == HandleChoice::SameHandle =>
        {
            Vec::from_iter(if_restored(insert.existing, outcome))
        }
        (Request::InsertKeys(insert), Reply::InsertKeys(rows)) => {
            let rows = insert.copies.iter().zip(rows);
            rows.filter_map(|(copy, row)| if_restored(copy.existing, row.as_ref().ok()?)).collect()
        }
        _ => Vec::new(),
    }
}

impl History {
    /// Returns the time of the last deletion or restoration, or 0 if none is recorded.
    pub(super) fn decided_at(&self) -> u64 {
        self.timestamps().max().map_or(0, |timestamp| timestamp.at)
    }

    /// Returns the time of the last restoration, unless a deletion followed it.
    pub(super) fn restored_at(&self) -> Option<u64> {
        let last = self.timestamps().max()?;
        (last.fate == Fate::Restored).then_some(last.at)
    }
}
