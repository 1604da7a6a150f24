//! Recovery of a store that has failed, as on a full disk. It is tried again, with a pause between attempts, away from
//! the engine, which goes on reading.

use std::panic::catch_unwind;
use std::path::PathBuf;
use std::thread;
use std::time::{Duration, Instant};

use tokio::sync::{mpsc, oneshot};

use super::attempt::Attempt;
use super::job::Job;
use super::shared_store::SharedStore;
use hsm::Verdict;
use protocol::Refusal;

/// A store that has failed, and the changes that wait for the next attempt to use it.
pub(super) struct Trouble {
    store: SharedStore,
    /// `None` if the store is not a file, and is not tried again.
    path: Option<PathBuf>,
    /// An attempt says here how it ended.
    jobs: mpsc::WeakSender<Job>,
    is_being_tried: bool,
    begun: Instant,
    waiting: Vec<Waiting>,
}

/// A change, and who waits for its outcome.
pub(super) type Waiting = (Box<Attempt>, oneshot::Sender<Verdict>);

/// Between attempts that no change asks for.
const PAUSE: Duration = Duration::from_secs(5);

impl Trouble {
    /// Tries the store at once: it may be readable.
    pub(super) fn new(store: SharedStore, path: Option<PathBuf>, jobs: mpsc::WeakSender<Job>) -> Self {
        let mut trouble =
            Self { store, path, jobs, is_being_tried: false, begun: Instant::now(), waiting: Vec::new() };
        trouble.try_again();
        trouble
    }

    /// Tries the store for a change, which waits.
    pub(super) fn wait(&mut self, (attempt, sender): Waiting) {
        self.try_again();
        if self.is_being_tried {
            self.waiting.push((attempt, sender));
        } else {
            refuse(sender);
        }
    }

    /// Tries the store for somebody who looks whether it works, if that was long ago.
    pub(super) fn look_again(&mut self) {
        if self.begun.elapsed() >= PAUSE {
            self.try_again();
        }
    }

    fn try_again(&mut self) {
        let Some(path) = self.path.clone().filter(|_| !self.is_being_tried) else { return };
        let (jobs, store) = (self.jobs.clone(), self.store.clone());
        let work = move || {
            let tried = catch_unwind(|| store.reopen(&path)).unwrap_or_default();
            // The HSM may have stopped meanwhile.
            let _ = jobs.upgrade().map(|jobs| jobs.blocking_send(Job::Tried(tried.map(Box::new))));
        };
        let thread = thread::Builder::new().name("store".to_owned()).spawn(work);
        (self.is_being_tried, self.begun) = (thread.is_ok(), Instant::now());
    }

    /// The attempt was a success: the changes that waited can be made.
    pub(super) fn over(self) -> Vec<Waiting> {
        self.waiting
    }

    /// The attempt has failed.
    pub(super) fn lasts(&mut self) {
        self.is_being_tried = false;
        self.waiting.drain(..).for_each(|(_, sender)| refuse(sender));
    }
}

fn refuse(sender: oneshot::Sender<Verdict>) {
    // The client may have gone.
    let _ = sender.send(Verdict::Refused(Refusal::StoreFailure));
}
