//! Recovery of a store that has failed, as on a full disk. The store is reopened on another thread, so that the engine
//! keeps serving reads.
//!
//! The first attempt to reopen the store starts at once. If an attempt fails, the timer of the HSM's task starts the
//! next one after a pause. A client's change does not wait for that timer, and starts an attempt itself.

use std::panic::catch_unwind;
use std::thread;
use std::time::{Duration, Instant};

use tokio::sync::{mpsc, oneshot};

use super::attempt::Attempt;
use super::job::Job;
use super::shared_store::SharedStore;
use hsm::Verdict;
use protocol::Refusal;

/// A store that has failed, and the changes that wait for the next attempt to use it.
pub(super) struct StoreRecovery {
    store: SharedStore,
    /// Whether the store is ever reopened. It is not if it is in memory, or its file is lost.
    can_reopen: bool,
    /// The queue on which an attempt reports its result.
    jobs: mpsc::WeakSender<Job>,
    is_reopening: bool,
    /// When the last attempt failed, or when it began if it is still running.
    last_attempt: Instant,
    waiting: Vec<WaitingChange>,
}

/// A change, and the channel for its outcome.
pub(super) type WaitingChange = (Box<Attempt>, oneshot::Sender<Verdict>);

/// The time from a failed attempt until the next attempt is due.
const PAUSE: Duration = Duration::from_secs(5);

impl StoreRecovery {
    /// Starts the first attempt at once. Even if the store accepts no writes, the attempt may reopen it for reading.
    pub(super) fn new(store: SharedStore, jobs: mpsc::WeakSender<Job>) -> Self {
        let mut recovery = Self {
            can_reopen: store.can_reopen(),
            store,
            jobs,
            is_reopening: false,
            last_attempt: Instant::now(),
            waiting: Vec::new(),
        };
        recovery.retry();
        recovery
    }

    /// Starts an attempt to reopen the store, unless one is running, and makes a change wait for the result. The change
    /// is refused if no attempt can be started.
    pub(super) fn wait_for_store(&mut self, (change, sender): WaitingChange) {
        self.retry();
        if self.is_reopening {
            self.waiting.push((change, sender));
        } else {
            refuse(sender);
        }
    }

    /// Returns the time until the next attempt is due. Returns `None` while an attempt is running, and for a store that
    /// is never reopened.
    pub(super) fn time_until_retry(&self) -> Option<Duration> {
        if self.is_reopening || !self.can_reopen {
            return None;
        }
        Some(PAUSE.saturating_sub(self.last_attempt.elapsed()))
    }

    /// Starts an attempt unless the last one was recent.
    pub(super) fn retry_if_due(&mut self) {
        if self.last_attempt.elapsed() >= PAUSE {
            self.retry();
        }
    }

    fn retry(&mut self) {
        if self.is_reopening || !self.can_reopen {
            return;
        }
        let jobs = self.jobs.clone();
        let store = self.store.clone();
        let work = move || {
            let reopened = catch_unwind(|| store.reopen()).unwrap_or_default();
            // The HSM may have stopped meanwhile.
            let _ = jobs.upgrade().map(|jobs| jobs.blocking_send(Job::StoreReopened(reopened.map(Box::new))));
        };
        let thread = thread::Builder::new().name("store".to_owned()).spawn(work);
        self.is_reopening = thread.is_ok();
        self.last_attempt = Instant::now();
    }

    /// Ends the recovery after a successful attempt, and returns the changes that waited.
    pub(super) fn finish(self) -> Vec<WaitingChange> {
        self.waiting
    }

    /// Refuses the changes that waited for an attempt that has failed.
    pub(super) fn attempt_failed(&mut self) {
        self.is_reopening = false;
        self.last_attempt = Instant::now();
        self.waiting.drain(..).for_each(|(_, sender)| refuse(sender));
    }
}

fn refuse(sender: oneshot::Sender<Verdict>) {
    // The client may have gone.
    let _ = sender.send(Verdict::Refused(Refusal::StoreFailure));
}
