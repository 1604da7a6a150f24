//! The times of deletions and restorations, of which the later one wins.
//!
//! A key's history cannot order them: the HSM that gets a deliberate copy may never have heard of the deletion, and the
//! one that deletes the key may never have heard of the copy. An HSM's timestamp is later than any that it knows for the
//! key, so the clocks matter only in those cases.

use super::{Decision, Event, History, Hsm, KeyState, Verdict, Version};
use protocol::key::KeyHandle;
use protocol::masked::{HandleChoice, InsertOutcome, OnConflict};
use protocol::{Reply, Request};

/// When a key was deleted or restored.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Timestamp {
    /// The time, in microseconds since the Unix epoch.
    pub(super) at: u64,
    pub(super) fate: Fate,
}

/// What happened to a key. At equal times, the last variant wins.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Fate {
    Restored,
    Deleted,
}

impl Hsm {
    /// Returns the events that record when a decision deleted or restored keys. They must follow its own events.
    #[must_use]
    pub fn timestamps(&self, request: &Request, decision: &Decision, now: u64) -> Vec<Event> {
        // A dry run and a repeated request have no events.
        let (Verdict::Reply(reply), [_, ..]) = (&decision.verdict, decision.events.as_slice()) else {
            return Vec::new();
        };
        let deleted = decision.events.iter().filter_map(|event| {
            let Event::KeyDeleted(handle) = event else { return None };
            self.keys.token(*handle).is_ok().then_some(*handle)
        });
        let timestamp = |handle| {
            let known = self.histories.get(handle).map_or(0, History::decided_at);
            let known = known.max(self.tombstones.latest(handle));
            Event::KeyTimestamped { handle, at: now.max(known.saturating_add(1)) }
        };
        deleted.chain(restored(request, reply)).map(timestamp).collect()
    }

    pub(super) fn apply_timestamp(&mut self, handle: KeyHandle, at: u64) {
        let fate = if self.keys.token(handle).is_ok() { Fate::Restored } else { Fate::Deleted };
        let mut past = self.histories.get(handle).cloned().unwrap_or_default();
        past.set_timestamp(Timestamp { at, fate });
        self.with_tombstone(handle, |hsm| hsm.histories.set(handle, past));
    }
}

/// Returns the keys that a request has copied on purpose. That includes a key which the HSM had already, because it may
/// have missed the deletion.
fn restored(request: &Request, reply: &Reply) -> Vec<KeyHandle> {
    let restored = |existing: OnConflict, outcome: &InsertOutcome<KeyHandle>| {
        (existing != OnConflict::Commit && !matches!(outcome, InsertOutcome::Differs(..)))
            .then(|| *outcome.id())
    };
    match (request, reply) {
        (Request::InsertKey(insert), Reply::InsertKey(outcome))
            if insert.place == HandleChoice::SameHandle =>
        {
            Vec::from_iter(restored(insert.existing, outcome))
        }
        (Request::InsertKeys(insert), Reply::InsertKeys(rows)) => {
            let rows = insert.copies.iter().zip(rows);
            rows.filter_map(|(copy, row)| restored(copy.existing, row.as_ref().ok()?)).collect()
        }
        _ => Vec::new(),
    }
}

impl History {
    /// Returns the time of the last deletion or restoration, or 0 if none is recorded.
    pub(super) fn decided_at(&self) -> u64 {
        self.timestamp().map_or(0, |timestamp| timestamp.at)
    }

    /// Returns the time of the last restoration, unless a deletion followed it.
    pub(super) fn restored_at(&self) -> Option<u64> {
        self.timestamp().filter(|timestamp| timestamp.fate == Fate::Restored).map(|timestamp| timestamp.at)
    }

    pub(super) fn set_timestamp(&mut self, timestamp: Timestamp) {
        self.versions.retain(|entry| Timestamp::of(entry).is_none());
        self.add(timestamp.entry());
    }

    fn timestamp(&self) -> Option<Timestamp> {
        self.versions.iter().filter_map(Timestamp::of).max()
    }
}

impl Timestamp {
    /// Encodes the timestamp as a version that no key has. HSMs of earlier releases keep it and pass it on.
    fn entry(self) -> Version {
        let mut state = u128::from(self.at).to_be_bytes();
        state[0] = match self.fate {
            Fate::Restored => RESTORED,
            Fate::Deleted => DELETED,
        };
        Version { changes: u32::MAX, state: KeyState(state) }
    }

    fn of(entry: &Version) -> Option<Self> {
        let fate = match (entry.changes, entry.state.0) {
            (u32::MAX, [RESTORED, ..]) => Fate::Restored,
            (u32::MAX, [DELETED, ..]) => Fate::Deleted,
            _ => return None,
        };
        Some(Self { at: u64::from_be_bytes(*entry.state.0.last_chunk()?), fate })
    }
}

/// The first byte of an encoded timestamp.
const RESTORED: u8 = 1;
const DELETED: u8 = 2;
