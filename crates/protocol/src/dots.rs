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

use serde::{Deserialize, Serialize};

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

/// A dot and its state. The greater entry wins, so the order of the fields matters.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct Entry {
    stamp: u64,
    is_closed: bool,
    actor: u64,
}

/// What the dry run of a change has seen. The client [joins](Self::join) the contexts of all HSMs, and sends the result
/// with every commit and retry. So all HSMs make the same change, and a late retry cannot undo a later command.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangeContext {
    /// The key that the request's handle refers to, if the request changes a key, and the HSM has it.
    pub key: Option<KeyRef>,
    /// The dots of the rights that the request grants or withdraws, or of the key that it deletes.
    pub seen: Dots,
    /// A new dot, whose stamp is greater than any that the change has to succeed.
    pub fresh: Dot,
}

impl Dots {
    /// Returns one open dot.
    #[must_use]
    pub fn open(Dot { stamp, actor }: Dot) -> Self {
        Self(vec![Entry { stamp, is_closed: false, actor }])
    }

    /// Returns the same dots, all closed.
    #[must_use]
    pub fn closed(&self) -> Self {
        Self::from(Vec::from_iter(self.0.iter().map(|entry| Entry { is_closed: true, ..*entry })))
    }

    /// Returns these dots closed, and `fresh` open. That is a withdrawal which succeeds them.
    #[must_use]
    pub fn succeeded_by(&self, fresh: Dot) -> Self {
        let mut dots = self.closed();
        dots.join(&Self::open(fresh));
        dots
    }

    /// Takes each actor's later dot. A closed dot is later than the same dot while it was open.
    pub fn join(&mut self, other: &Self) {
        if !other.0.is_empty() {
            *self = Self::from([self.0.as_slice(), &other.0].concat());
        }
    }

    /// Returns the actors whose dots are open.
    pub fn open_actors(&self) -> impl Iterator<Item = u64> {
        self.0.iter().filter(|entry| !entry.is_closed).map(|entry| entry.actor)
    }

    /// Returns whether any dot is open.
    #[must_use]
    pub fn is_open(&self) -> bool {
        self.open_actors().next().is_some()
    }

    /// Returns the greatest stamp, or 0 if there is no dot.
    #[must_use]
    pub fn latest_stamp(&self) -> u64 {
        self.0.first().map_or(0, |entry| entry.stamp)
    }
}

/// Keeps each actor's greatest entry, and of those the `MAX_ACTORS` greatest, in descending order.
impl From<Vec<Entry>> for Dots {
    fn from(mut entries: Vec<Entry>) -> Self {
        if entries.len() > 1 {
            entries.sort_unstable_by_key(|entry| (entry.actor, Reverse(*entry)));
            entries.dedup_by_key(|entry| entry.actor);
            entries.sort_unstable_by_key(|entry| Reverse(*entry));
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
        self.fresh = self.fresh.max(other.fresh);
    }
}
