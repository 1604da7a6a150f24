//! How the HSMs of a cluster tell which of two changes of a key has heard of the other, without trusting a clock.
//!
//! A [`Dot`] stands for one withdrawal of a right, or for one insertion of a key. It is *open* until a command that has
//! seen it *closes* it. A right is held while it has no open dot, and a key exists while it has one. So a grant undoes
//! exactly the withdrawals that it has seen, and a deletion undoes exactly the insertions that it has seen.
//!
//! # Example
//!
//! In the dry run of an unshare, HSM A offers the dot (A, 10), and HSM B offers (B, 12). The client sends the greater
//! one with both commits, so both HSMs store `{B: 12 open}`. A later share on A alone stores `{B: 12 closed}`, which
//! wins on B, too. Had each HSM used its own dot, B's would have stayed open, and undone the share.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::device::Member;
use super::right::Right;
use super::search::KeyRef;

/// The number of actors that [`Dots`] remembers.
const MAX_ACTORS: usize = 32;

/// A unique name for one withdrawal or insertion.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Dot {
    /// A number that grows with each dot of the actor. It is about the time in microseconds since the Unix epoch.
    pub stamp: u64,
    /// The random number that an HSM has drawn at its start. The actor 0 stands for the creation of a key.
    pub actor: u64,
}

/// The latest dot of each actor, open or closed. An actor's later dot stands for its earlier ones, too.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "Vec<Entry>")]
pub struct Dots(Vec<Entry>);

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Entry {
    stamp: u64,
    state: State,
    actor: u64,
}

/// Whether a dot is open, and what has made it.
///
/// New variants must be appended: their order is the storage format.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
enum State {
    Open,
    Closed,
    /// The dot is open, and a copy has made it; see [`Dots::of_copy`].
    OpenByCopy,
    /// The dot is closed, and only tells when a key was deleted.
    Deletion,
}

/// What the dry run of a change has seen. The client [joins](Self::join) the contexts of all HSMs, and sends the result
/// with every commit and retry. So all HSMs make the same change, and a late retry cannot undo a later command.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangeContext {
    /// The key that the request's handle refers to, if the request changes a key, and the HSM has it.
    pub key: Option<KeyRef>,
    /// The dots of the key that the request deletes, or of all shares of the user whom it deletes or creates.
    pub seen: Dots,
    /// The dots of each right that the request grants or withdraws. They are kept apart, because an actor's later dot
    /// of one right says nothing about that actor's earlier withdrawal of another.
    pub rights: BTreeMap<Right, Dots>,
    /// A new dot, whose stamp is greater than any that the change has to succeed.
    pub fresh: Dot,
    /// For the creation of a user, the members that have accepted the dry run.
    pub accepting: Vec<Member>,
}

impl Dots {
    /// Returns one open dot.
    #[must_use]
    pub fn open(Dot { stamp, actor }: Dot) -> Self {
        Self(vec![Entry { stamp, state: State::Open, actor }])
    }

    /// Returns one open dot that is marked as a copy's. Among a key's insertions, that is a *restoration*. Among the
    /// withdrawals of a right, it says only that the copy's source lacked the right.
    ///
    /// The dot gets an actor of its own, so that it neither stands for the HSM's other dots, nor they for it.
    #[must_use]
    pub fn of_copy(Dot { stamp, actor }: Dot) -> Self {
        Self(vec![Entry { stamp, state: State::OpenByCopy, actor: !actor }])
    }

    /// Returns the same dots, all closed.
    #[must_use]
    pub fn closed(&self) -> Self {
        let close =
            |entry: &Entry| if entry.is_open() { Entry { state: State::Closed, ..*entry } } else { *entry };
        Self::from(Vec::from_iter(self.0.iter().map(close)))
    }

    /// Returns these insertions of a key closed, and `fresh` as the time of that deletion.
    #[must_use]
    pub fn deleted_at(&self, Dot { stamp, actor }: Dot) -> Self {
        self.closed().joined(&Self(vec![Entry { stamp, state: State::Deletion, actor }]))
    }

    /// Returns these dots closed, and `fresh` open. That is a withdrawal which succeeds them.
    #[must_use]
    pub fn succeeded_by(&self, fresh: Dot) -> Self {
        self.closed().joined(&Self::open(fresh))
    }

    /// Takes each actor's later dot. A closed dot is later than the same dot while it was open.
    pub fn join(&mut self, other: &Self) {
        if !other.0.is_empty() {
            *self = Self::from([self.0.as_slice(), &other.0].concat());
        }
    }

    /// Like [`join`](Self::join), but returns the result.
    #[must_use]
    pub fn joined(mut self, other: &Self) -> Self {
        self.join(other);
        self
    }

    /// Returns the open dots.
    pub fn open_dots(&self) -> impl Iterator<Item = Dot> {
        self.0.iter().filter(|entry| entry.is_open()).map(|entry| entry.dot())
    }

    /// Returns the open dots that [a copy has made](Self::of_copy).
    #[must_use]
    pub fn open_by_copy(&self) -> Self {
        Self(self.0.iter().filter(|entry| entry.state == State::OpenByCopy).copied().collect())
    }

    /// Returns the other open dots. Among the withdrawals of a right, each of them was somebody's decision.
    pub fn open_by_command(&self) -> impl Iterator<Item = Dot> {
        self.0.iter().filter(|entry| entry.state == State::Open).map(|entry| entry.dot())
    }

    /// Returns the stamp of a key's latest deletion. It is 0 for a deletion from before release 2.1.0.
    #[must_use]
    pub fn latest_deletion(&self) -> u64 {
        self.0.iter().find(|entry| entry.state == State::Deletion).map_or(0, |entry| entry.stamp)
    }

    /// Returns whether these insertions of a key have a restoration that another cluster's tombstone has not seen, and
    /// that is later than its deletion. Other insertions do not count, because earlier releases have made one for every
    /// copy.
    #[must_use]
    pub fn is_restored_after(&self, tombstone: &Self) -> bool {
        self.clone().joined(tombstone).open_by_copy().latest_stamp() > tombstone.latest_deletion()
    }

    /// Returns whether there is no dot, open or closed.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns whether any dot is open.
    #[must_use]
    pub fn is_open(&self) -> bool {
        self.open_dots().next().is_some()
    }

    /// Returns the greatest stamp, or 0 if there is no dot.
    #[must_use]
    pub fn latest_stamp(&self) -> u64 {
        self.0.first().map_or(0, |entry| entry.stamp)
    }
}

impl Entry {
    fn dot(self) -> Dot {
        Dot { stamp: self.stamp, actor: self.actor }
    }

    fn is_open(self) -> bool {
        matches!(self.state, State::Open | State::OpenByCopy)
    }

    /// Of two entries of one actor, the one with the greater rank wins.
    fn rank(self) -> (u64, bool, u64, State) {
        (self.stamp, !self.is_open(), self.actor, self.state)
    }
}

/// Keeps each actor's greatest entry, and of those the `MAX_ACTORS` greatest, in descending order.
impl From<Vec<Entry>> for Dots {
    fn from(mut entries: Vec<Entry>) -> Self {
        if entries.len() > 1 {
            entries.sort_unstable_by_key(|entry| (entry.actor, Reverse(entry.rank())));
            entries.dedup_by_key(|entry| entry.actor);
            entries.sort_unstable_by_key(|entry| Reverse(entry.rank()));
            entries.truncate(MAX_ACTORS);
        }
        Self(entries)
    }
}

impl ChangeContext {
    /// Adds what another HSM has seen in the same dry run.
    pub fn join(&mut self, other: &Self) {
        self.key = self.key.or(other.key);
        self.seen.join(&other.seen);
        for (right, dots) in &other.rights {
            self.rights.entry(right.clone()).or_default().join(dots);
        }
        self.fresh = self.fresh.max(other.fresh);
        self.accepting.extend_from_slice(&other.accepting);
    }

    /// Returns the greatest stamp that the dry run has seen.
    #[must_use]
    pub fn latest_seen(&self) -> u64 {
        self.rights.values().map(Dots::latest_stamp).fold(self.seen.latest_stamp(), u64::max)
    }
}
