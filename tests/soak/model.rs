//! The model: what the HSMs must hold, according to their responses.

use std::collections::{BTreeMap, BTreeSet};

use client::cluster::ServerError;
use protocol::Refusal;
use protocol::key::KeyHandle;

/// The values that one key or user may have on one server. There is only one, unless the outcome of a change is in
/// doubt.
#[derive(Clone, Debug)]
pub(crate) struct Cell<T> {
    possible: BTreeSet<T>,
    /// The values of calls without a response, which the server may still execute at any time.
    lost: BTreeSet<T>,
}

impl<T: Ord + Clone> Cell<T> {
    pub(crate) fn new(value: T) -> Self {
        Self { possible: BTreeSet::from([value]), lost: BTreeSet::new() }
    }

    pub(crate) fn acknowledged(&mut self, value: T) {
        self.possible = BTreeSet::from([value]);
    }

    /// Adds the value of a commit that failed in the store: only reopening the store decides it.
    pub(crate) fn doubtful(&mut self, value: T) {
        self.possible.insert(value);
    }

    pub(crate) fn lost(&mut self, value: T) {
        self.lost.insert(value);
    }

    pub(crate) fn allows(&self, value: &T) -> bool {
        self.possible.contains(value) || self.lost.contains(value)
    }

    /// Returns whether any possible value satisfies a predicate.
    pub(crate) fn may_be(&self, is_it: impl Fn(&T) -> bool) -> bool {
        self.possible.iter().chain(&self.lost).any(is_it)
    }

    /// Returns all possible values.
    pub(crate) fn values(&self) -> impl Iterator<Item = &T> {
        self.possible.union(&self.lost)
    }

    /// Returns the value, if there is no doubt.
    pub(crate) fn known(&self) -> Option<&T> {
        let mut values = self.values();
        values.next().filter(|_| values.next().is_none())
    }

    pub(crate) fn is_lost(&self) -> bool {
        !self.lost.is_empty()
    }
}

/// A key or user on each server: the number of its label or password, or `None` if it is absent.
pub(crate) type Cells = Vec<Cell<Option<u64>>>;

/// The keys of one user. Nobody else changes them.
#[derive(Default)]
pub(crate) struct KeyModel {
    pub(crate) keys: BTreeMap<KeyHandle, Cells>,
    /// The labels of keys that a server may have generated, under a handle that it did not report.
    pub(crate) orphans: BTreeSet<(usize, u64)>,
}

impl KeyModel {
    /// Adds a key that no server is known to have yet.
    pub(crate) fn begin(&mut self, handle: KeyHandle, servers: usize) -> &mut Cells {
        self.keys.insert(handle, vec![Cell::new(None); servers]);
        self.keys.get_mut(&handle).unwrap()
    }

    /// Returns the keys that exist somewhere and have no call outstanding.
    pub(crate) fn settled(&self) -> Vec<KeyHandle> {
        let is_settled =
            |cells: &Cells| !cells.iter().any(Cell::is_lost) && cells.iter().any(|cell| !cell.allows(&None));
        self.keys.iter().filter(|(_, cells)| is_settled(cells)).map(|(handle, _)| *handle).collect()
    }

    /// Returns whether a server may hold the key with this label; `None` stands for an absent key.
    pub(crate) fn allows(&self, server: usize, handle: KeyHandle, label: Option<u64>) -> bool {
        let known = self.keys.get(&handle).map(|cells| cells[server].allows(&label));
        let is_orphan = || label.is_some_and(|label| self.orphans.contains(&(server, label)));
        known.unwrap_or(label.is_none()) || is_orphan()
    }
}

/// The effect of an error on the model.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Effect {
    /// Nothing was changed.
    Nothing,
    /// The change may have been made; if not, it never will be.
    InDoubt,
    /// The change may be made at any time.
    NoResponse,
    /// Nobody is logged in on this connection.
    LoggedOut,
    /// The key or user does not exist.
    Absent,
    /// The key or user exists already.
    Present,
    /// An error that must not occur in this test.
    Unexpected,
}

pub(crate) fn effect_of(error: &ServerError) -> Effect {
    match error {
        ServerError::NotReached(_) | ServerError::Interrupted => Effect::Nothing,
        ServerError::NoAnswer(_) => Effect::NoResponse,
        ServerError::Refused(refusal) => refused(refusal.code()),
        ServerError::Limited => Effect::Unexpected,
    }
}

/// Classifies the refusal with this code.
pub(crate) fn refused(code: u32) -> Effect {
    match Refusal::ALL.iter().find(|refusal| refusal.code() == code) {
        Some(Refusal::StoreFailure | Refusal::ShuttingDown) => Effect::InDoubt,
        Some(Refusal::NotLoggedIn) => Effect::LoggedOut,
        Some(Refusal::InvalidHandle | Refusal::NoSuchUser) => Effect::Absent,
        Some(Refusal::UserExists) => Effect::Present,
        Some(Refusal::TooManyUsers | Refusal::TooManyKeys | Refusal::OutOfResources) => Effect::Nothing,
        _ => Effect::Unexpected,
    }
}
