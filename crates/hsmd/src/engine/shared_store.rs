//! The open store of an HSM, which the core shares with the threads that do longer work on it or reopen it.
//!
//! A writer waits for the disk on its own thread, and blocks no other task.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread;

use tokio::task::block_in_place;

use crate::storage::store::{Store, StoreFile};
use hsm::Hsm;

#[derive(Clone)]
pub(super) struct SharedStore {
    /// The store, or `None` once it was closed or work on it has panicked.
    slot: Arc<Mutex<Option<Store>>>,
    /// The store's file, which stays open while the store is closed. `None` for a store in memory.
    file: Option<StoreFile>,
}

pub(super) type StoreTask = Box<dyn FnOnce(&mut Store) + Send>;

impl SharedStore {
    pub(super) fn new(store: Store) -> Self {
        Self { file: store.file(), slot: Arc::new(Mutex::new(Some(store))) }
    }

    /// Runs a function on the store; `None` if the store is closed, or if this or an earlier function panicked.
    /// Meanwhile, the runtime moves this thread's other tasks elsewhere.
    pub(super) fn with<T>(&self, work: impl FnOnce(&mut Store) -> T) -> Option<T> {
        block_in_place(|| run(&self.slot, work))
    }

    /// Runs longer work on a thread of its own. The work locks the store, so [`with`](Self::with) may have to wait for
    /// it.
    pub(super) fn spawn(&self, work: StoreTask) {
        let store = Arc::clone(&self.slot);
        // If no thread can be started, the work is dropped, which closes the channel for its result.
        let _ = thread::Builder::new().name("store".to_owned()).spawn(move || run(&store, work));
    }

    /// Reopens a failed store, and returns its HSM if it accepts writes. Otherwise the store is opened read-only if
    /// possible, so that the audit log stays readable.
    pub(super) fn reopen(&self) -> Option<Hsm> {
        let file = self.file.as_ref()?;
        let takes_writes = file.takes_writes();
        let mut slot = self.slot.lock().unwrap_or_else(PoisonError::into_inner);
        if file.is_lost() {
            return None;
        }
        let mut hsm = None;
        if takes_writes {
            // Drop the old store first, because that releases the lock on the file.
            *slot = None;
            (*slot, hsm) = Store::reopen(file).ok().unzip();
        }
        if slot.is_none() {
            *slot = Store::reopen_to_read(file).ok();
        }
        hsm
    }

    pub(super) fn is_lost(&self) -> bool {
        self.file.as_ref().is_some_and(StoreFile::is_lost)
    }

    pub(super) fn can_reopen(&self) -> bool {
        self.file.as_ref().is_some_and(|file| !file.is_lost())
    }

    /// Closes the store, which releases its lock.
    pub(super) fn close(&self) {
        block_in_place(|| drop(self.slot.lock().unwrap_or_else(PoisonError::into_inner).take()));
    }
}

fn run<T>(shared: &Mutex<Option<Store>>, work: impl FnOnce(&mut Store) -> T) -> Option<T> {
    let mut slot = shared.lock().unwrap_or_else(PoisonError::into_inner);
    let mut store = slot.take()?;
    // The store moves into the closure, so that a panic drops it during unwinding. It then does not record a clean
    // shutdown.
    let outcome = catch_unwind(AssertUnwindSafe(move || {
        let result = work(&mut store);
        (store, result)
    }));
    let (store, result) = outcome.ok()?;
    *slot = Some(store);
    Some(result)
}
