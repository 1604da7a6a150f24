//! Creates and opens stores. The newest snapshot and the history after it give the HSM.
//!
//! redb writes to every file that it opens. An existing store is therefore first verified through an `Overlay`, which
//! keeps those writes in memory, so that a rejected store stays unchanged, byte for byte.

use std::cell::Cell;
use std::fs::{self, File, TryLockError};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;
use std::rc::Rc;
use std::time::{Duration, Instant};
use std::{io, thread};

use redb::{
    Builder, Database, DatabaseError, ReadableDatabase, ReadableTable, StorageBackend, WriteTransaction,
};

use super::file::StoreFile;
use super::header::prefer_newest_commit;
use super::journal::{self, Journal};
use super::overlay::Overlay;
use super::quiet_panics::catch_quietly;
use super::tables::{HISTORY, SNAPSHOTS, insert, read_table, snapshot, write_rows};
use super::{Mode, SNAPSHOT_EVERY, Store, StoreError, add_rows, audit, begin_two_phase, failed, weight};
use crate::storage::disk;
use crate::storage::private_files::Durability;
use hsm::{Event, Hsm, Replay, StoredFormatError};

/// The size of redb's page cache, in bytes. Its default is 1 GiB, for each HSM.
const CACHE_SIZE: usize = 16 * 1024 * 1024;

/// The size of the page cache of a store that is only read. Such a store is read from start to end, so a larger cache
/// would only fill up, and `hsmd audit --brief` has the stores of all HSMs open at once.
const READING_CACHE_SIZE: usize = 256 * 1024;

/// How long to wait for the lock. The kernel releases a killed hsmd's lock only when its last thread has
/// exited, and a service manager may start the next hsmd before that.
const LOCK_TIMEOUT: Duration = Duration::from_secs(2);

impl Store {
    /// Creates the store of a new HSM, whose history begins with these events. The caller syncs the directory as a
    /// whole. Fails if the file already exists, and does not touch that file.
    pub(crate) fn create_unsynced(path: &Path, history: &[Event]) -> Result<(), StoreError> {
        write_history(&create_file(path)?, history)
    }

    /// Like [`create_unsynced`](Self::create_unsynced), from another HSM's state and the first record of a new audit
    /// log.
    pub(crate) fn create_unsynced_from(path: &Path, hsm: &Hsm, record: &Event) -> Result<(), StoreError> {
        let database = create_file(path)?;
        let transaction = begin_two_phase(&database)?;
        write_first(&transaction, hsm, record)?;
        transaction.commit().map_err(failed)
    }

    /// Creates a store that is to replace this store. The new store has a snapshot of `hsm` and no history. Its audit
    /// log is a copy of this store's log, followed by `record`.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be written or already exists, or if this store cannot be read.
    pub fn create_next(&self, path: &Path, hsm: &Hsm, record: &Event) -> Result<(), StoreError> {
        let database = create_file(path)?;
        let transaction = begin_two_phase(&database)?;
        self.copy_audit(&transaction)?;
        write_first(&transaction, hsm, record)?;
        transaction.commit().map_err(failed)?;
        drop(database);
        Ok(File::open(path)?.sync_all()?)
    }

    /// Opens an existing store and replays it.
    ///
    /// # Errors
    ///
    /// Fails if it does not exist, is in use, or cannot be read.
    pub fn open(path: &Path) -> Result<(Self, Hsm), StoreError> {
        let file = File::options().read(true).write(true).open(path)?;
        lock(|| file.try_lock())?;
        let opened = Self::open_locked(&StoreFile::new(file, path, Durability::Durable)?, Some(path))?;
        // Loses nothing: if an earlier release has left a journal file, `load` has moved its changes into the store.
        match fs::remove_file(journal::path(path)) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error.into()),
            Ok(()) | Err(_) => Ok(opened),
        }
    }

    /// Opens the file of a store again, after that store has failed and was dropped.
    pub(crate) fn reopen(file: &StoreFile) -> Result<(Self, Hsm), StoreError> {
        lock(|| file.as_file().try_lock())?;
        Self::open_locked(file, None)
    }

    /// Like [`reopen`](Self::reopen), but changes nothing, and rejects commits.
    pub(crate) fn reopen_to_read(file: &StoreFile) -> Result<Self, StoreError> {
        lock(|| file.as_file().try_lock_shared())?;
        Self::verify(&builder(), file.as_file().try_clone()?, None).map(|(store, _)| store)
    }

    /// Verifies and loads a file. `path` is where an earlier release may have left its journal.
    fn open_locked(file: &StoreFile, path: Option<&Path>) -> Result<(Self, Hsm), StoreError> {
        let was_repaired = Rc::new(Cell::new(false));
        let mut verifier = builder();
        let repaired = Rc::clone(&was_repaired);
        verifier.set_repair_callback(move |_| repaired.set(true));
        Self::verify(&verifier, file.as_file().try_clone()?, path)?;
        file.refuse_if_lost()?;
        if was_repaired.get() {
            // redb had to repair the store, so it was not closed cleanly, perhaps because a sync failed. Some of its
            // pages may then exist only in the kernel's cache, so write them all again.
            disk::rewrite(file.as_file())?;
        }
        prefer_newest_commit(file)?;
        let database = builder().create_with_backend(file.clone()).map_err(unreadable)?;
        let (store, hsm) = Self::load(database, path, Mode::ReadWrite)?;
        Ok((Self { file: Some(file.clone()), ..store }, hsm))
    }

    /// Opens a store that this process has just created, and deletes when it exits. It is neither verified nor synced.
    pub(crate) fn open_temporary(path: &Path) -> Result<(Self, Hsm), StoreError> {
        let file = File::options().read(true).write(true).open(path)?;
        lock(|| file.try_lock())?;
        let file = StoreFile::new(file, path, Durability::Temporary)?;
        let database = builder().create_with_backend(file.clone()).map_err(unreadable)?;
        let (store, hsm) = Self::load(database, None, Mode::Temporary)?;
        Ok((Self { file: Some(file), ..store }, hsm))
    }

    /// Like [`open`](Self::open), but creates, changes and removes no file, and rejects commits.
    ///
    /// # Errors
    ///
    /// See [`open`](Self::open).
    pub fn open_to_read(path: &Path) -> Result<(Self, Hsm), StoreError> {
        let file = File::open(path)?;
        lock(|| file.try_lock_shared())?;
        Self::verify(builder().set_cache_size(READING_CACHE_SIZE), file, Some(path))
    }

    /// Opens a store on a backend other than a file. If the backend is empty, creates the store with
    /// `history`.
    ///
    /// # Errors
    ///
    /// See [`open`](Self::open).
    pub fn on(storage: impl StorageBackend, history: &[Event]) -> Result<(Self, Hsm), StoreError> {
        let database = builder().create_with_backend(storage).map_err(failed)?;
        let is_new = read_table(&database.begin_read().map_err(failed)?, HISTORY)?.is_none();
        if is_new {
            write_history(&database, history)?;
        }
        Self::load(database, None, Mode::ReadWrite)
    }

    /// Checks every page of a locked file, and replays it. The returned store is read-only, and the file is unchanged.
    fn verify(builder: &Builder, file: File, path: Option<&Path>) -> Result<(Self, Hsm), StoreError> {
        if file.metadata()?.len() == 0 {
            return Err(StoreError::Unreadable("the file is empty".to_owned()));
        }
        let opened = catch_quietly(|| {
            let overlay = Overlay::over(file.try_clone()?)?;
            if prefer_newest_commit(&overlay)? {
                // redb's header describes two commits. The one that is not marked as current looks newer, so the
                // overlay now lets redb choose by checksums. But the cause may be a damaged transaction ID in the
                // current commit, and redb would then silently roll back. So first open the file with its header
                // unchanged, which makes redb report that damage.
                builder.create_with_backend(Overlay::over(file)?).map_err(unreadable)?;
            }
            let mut database = builder.create_with_backend(overlay).map_err(unreadable)?;
            let is_intact = database.check_integrity().map_err(unreadable)?;
            if is_intact { Self::load(database, path, Mode::ReadOnly) } else { Err(damaged()) }
        });
        // redb panics on corrupt pages. A damaged store must be reported, not crash all HSMs.
        match opened.unwrap_or_else(|| Err(damaged()))? {
            (store, hsm) if store.last > 0 => Ok((store, hsm)),
            _ => Err(StoreError::Empty),
        }
    }

    /// Rebuilds the HSM from an open database. If an earlier release has left a journal file beside `path`, its changes
    /// are moved into the tables first.
    fn load(database: Database, path: Option<&Path>, mode: Mode) -> Result<(Self, Hsm), StoreError> {
        // A write transaction creates missing tables, so the code below need not handle their absence.
        let transaction = begin_two_phase(&database)?;
        let journal = match path {
            Some(path) => Journal::migrate(path, &transaction)?,
            None => None,
        };
        let (last_in_snapshot, mut rebuilt) = newest_snapshot(&transaction)?;
        let (last, replayed) = replay(&transaction, last_in_snapshot, &mut rebuilt)?;
        // Until the next snapshot, the data of an earlier release is converted at every start.
        let until_snapshot = if rebuilt.is_migrated() { 0 } else { SNAPSHOT_EVERY.saturating_sub(replayed) };
        let hsm = rebuilt.finish();
        if let Some(journal) = journal {
            journal.verify(&transaction, &hsm)?;
            transaction.commit().map_err(failed)?;
        } else {
            transaction.abort().map_err(failed)?;
        }
        Ok((Self { database, mode, file: None, last, until_snapshot }, hsm))
    }
}

/// Returns the newest snapshot, and the number of the last decision that it includes. Without a snapshot, returns 0 and
/// an empty HSM.
fn newest_snapshot(tables: &WriteTransaction) -> Result<(u64, Replay), StoreError> {
    let snapshots = tables.open_table(SNAPSHOTS).map_err(failed)?;
    let Some((number, value)) = snapshots.last().map_err(failed)? else { return Ok((0, Replay::default())) };
    Ok((number.value(), Replay::from_snapshot(value.value()).map_err(decode_error(number.value()))?))
}

/// Applies the decisions after `last`. Returns the number of the last one applied, and the [`weight`] of them all.
fn replay(tables: &WriteTransaction, mut last: u64, rebuilt: &mut Replay) -> Result<(u64, u64), StoreError> {
    let mut replayed = 0;
    for row in tables.open_table(HISTORY).map_err(failed)?.range(last.saturating_add(1)..).map_err(failed)? {
        let (number, events) = row.map_err(failed)?;
        last = number.value();
        let events = rebuilt.apply(events.value()).map_err(decode_error(last))?;
        replayed += weight(&events);
    }
    Ok((last, replayed))
}

/// Writes the first decision of a new store.
fn write_history(database: &Database, events: &[Event]) -> Result<(), StoreError> {
    let mut rows = Vec::new();
    add_rows(&mut rows, 1, events)?;
    let transaction = begin_two_phase(database)?;
    write_rows(&transaction, &rows)?;
    transaction.commit().map_err(failed)
}

/// Writes a new store's initial state, and the audit record of its creation.
fn write_first(transaction: &WriteTransaction, hsm: &Hsm, record: &Event) -> Result<(), StoreError> {
    let mut rows = Vec::new();
    audit::add_rows(&mut rows, std::slice::from_ref(record))?;
    write_rows(transaction, &rows)?;
    insert(transaction, SNAPSHOTS, 1, &snapshot(hsm).map_err(|_| StoreError::Record(1))?)
}

/// Creates an empty database whose commits are not synced. A new store is of no use before it is complete, so the
/// caller syncs the file once, at the end.
fn create_file(path: &Path) -> Result<Database, StoreError> {
    match File::options().read(true).write(true).create_new(true).mode(0o600).open(path) {
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => Err(StoreError::Exists),
        file => {
            builder().create_with_backend(StoreFile::new(file?, path, Durability::Temporary)?).map_err(failed)
        }
    }
}

fn builder() -> Builder {
    let mut builder = Builder::new();
    builder.set_cache_size(CACHE_SIZE);
    // redb's integrity check reads the whole file and writes to it, so `verify` runs that check on an overlay instead.
    // After a crash, redb runs the check regardless of this setting.
    builder.set_check_integrity_on_open(false);
    builder
}

/// Locks a store's file, waiting briefly if it is in use.
fn lock(attempt: impl Fn() -> Result<(), TryLockError>) -> Result<(), StoreError> {
    let deadline = Instant::now() + LOCK_TIMEOUT;
    loop {
        match attempt() {
            Ok(()) => return Ok(()),
            Err(TryLockError::WouldBlock) if Instant::now() < deadline => {
                thread::sleep(Duration::from_millis(20));
            }
            Err(TryLockError::WouldBlock) => return Err(StoreError::InUse),
            Err(TryLockError::Error(error)) => return Err(error.into()),
        }
    }
}

/// Converts an error from opening. System errors are kept apart, because they do not mean that the store is
/// damaged.
fn unreadable(error: DatabaseError) -> StoreError {
    match redb::Error::from(error) {
        redb::Error::Io(error) if error.raw_os_error().is_some() => StoreError::System(error),
        error => StoreError::Unreadable(error.to_string()),
    }
}

fn damaged() -> StoreError {
    StoreError::Unreadable("its pages are inconsistent".to_owned())
}

fn decode_error(number: u64) -> impl Fn(StoredFormatError) -> StoreError {
    move |error| match error {
        StoredFormatError::Newer => StoreError::Newer(number),
        StoredFormatError::Damaged => StoreError::Record(number),
    }
}
