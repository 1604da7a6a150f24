//! The open store of an HSM. Whoever writes it waits for the disk on their own thread, and holds up nobody else.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};
use std::thread;

use tokio::task::block_in_place;

use crate::storage::disk;
use crate::storage::store::Store;
use hsm::Hsm;

/// `None` once it was closed, or work on it has panicked.
#[derive(Clone)]
pub(super) struct SharedStore(Arc<Mutex<Option<Store>>>);

pub(super) type Task = Box<dyn FnOnce(&mut Store) + Send>;

impl SharedStore {
    pub(super) fn new(store: Store) -> Self {
        Self(Arc::new(Mutex::new(Some(store))))
    }

    /// Runs a function on the store; `None` if it, or an earlier one, panicked. The runtime has another thread do what
    /// else this one would.
    pub(super) fn with<T>(&self, work: impl FnOnce(&mut Store) -> T) -> Option<T> {
        block_in_place(|| run(&self.0, work))
    }

    /// Has something longer done on a thread of its own, between two calls of [`with`](Self::with).
    pub(super) fn later(&self, work: Task) {
        let store = Arc::clone(&self.0);
        // Without a thread, the work is dropped, and who waits for its result learns that.
        let _ = thread::Builder::new().name("store".to_owned()).spawn(move || run(&store, work));
    }

    /// Opens a store again that has failed, and returns its HSM if it takes changes. Otherwise it is open to read the
    /// audit log, if possible.
    pub(super) fn reopen(&self, path: &Path) -> Option<Hsm> {
        let takes_writes = disk::must_take_writes(path).is_ok();
        let mut place = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let mut hsm = None;
        if takes_writes {
            // First, as it holds the lock on the file.
            *place = None;
            (*place, hsm) = Store::open(path).ok().unzip();
        }
        if place.is_none() {
            *place = Store::open_to_read(path).ok().map(|(store, _)| store);
        }
        hsm
    }

    /// Closes the store, which releases its lock.
    pub(super) fn close(&self) {
        block_in_place(|| drop(self.0.lock().unwrap_or_else(PoisonError::into_inner).take()));
    }
}

fn run<T>(shared: &Mutex<Option<Store>>, work: impl FnOnce(&mut Store) -> T) -> Option<T> {
    let mut place = shared.lock().unwrap_or_else(PoisonError::into_inner);
    let mut store = place.take()?;
    // The store goes with the panic, so that it knows of it when it is dropped.
    let done = catch_unwind(AssertUnwindSafe(move || {
        let done = work(&mut store);
        (store, done)
    }));
    let (store, done) = done.ok()?;
    *place = Some(store);
    Some(done)
}
