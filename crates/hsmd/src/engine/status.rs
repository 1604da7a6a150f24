//! The state of an HSM and of its engine, in numbers.

use hsm::{Event, Totals};

/// An HSM's status at one moment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(missing_docs, reason = "the types say it")]
pub struct Status {
    /// Whether the HSM accepts changes.
    pub changes: WriteState,
    pub totals: Totals,
    pub counters: Counters,
}

/// Whether an HSM accepts changes. It serves reads in any case.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WriteState {
    /// Changes are accepted.
    Writable,
    /// The cluster is not initialized: only public requests are served.
    NotInitialized,
    /// The store has failed, as on a full disk, and is tried again before each change.
    StoreFailed,
    /// The store's file has been deleted or overwritten, which only a restart mends.
    StoreLost,
}

/// Totals since the program started.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counters {
    /// Commits of the store, each of one or more decisions. The one at the start is not counted.
    pub commits: u64,
    /// Failures of the store.
    pub store_failures: u64,
    /// Wrong passwords and second factors that count towards a user's lockout.
    pub login_failures: u64,
}

impl Counters {
    /// Counts one commit with the events of these decisions.
    pub fn count(&mut self, decisions: &[&[Event]]) {
        let is_login_failure = |event: &&Event| matches!(event, Event::LoginFailed(_));
        let failures = decisions.iter().copied().flatten().filter(is_login_failure).count();
        self.commits = self.commits.saturating_add(1);
        self.login_failures = self.login_failures.saturating_add(failures as u64);
    }
}
