//! An HSM's history on disk: an event log with snapshots.
//!
//! When the HSM decides a request that changes something, the result is a list of events, called a *decision*. Stored
//! decisions are numbered from 1. The store is one redb file with these tables:
//!
//! * `history`: decision number → the events of that decision.
//! * `snapshots`: number of the last decision included → the whole HSM.
//! * `audit`: sequence number → audit record.
//! * `pruned`: the sequence number and hash of the last audit record that was pruned (deleted after an export), if any.
//!
//! Replaying the history on top of the newest snapshot gives the HSM. Each value is a format byte followed by
//! postcard. [`hsm::Replay`] decodes the first two tables, and [`audit`] the
//! others.

pub mod audit;
mod file;
mod header;
mod journal;
mod name;
mod opening;
mod overlay;
mod quiet_panics;
mod tables;

use std::io;

use redb::{CompactionMode, Database, Durability, ReadTransaction, ReadableDatabase, WriteTransaction};

use super::disk;
use files::os_error_text;
use hsm::{EVENTS, Event, Hsm};
use tables::{HISTORY, Row, SNAPSHOTS, Table, delete, encode, insert, write_rows};

pub(crate) use file::StoreFile;
pub(crate) use tables::snapshot;

/// An open store. A lock keeps other processes from writing to it.
pub struct Store {
    database: Database,
    mode: Mode,
    /// The open file. `None` for other backends, and for a store that is only read.
    file: Option<StoreFile>,
    /// The number of the last decision that was committed.
    last: u64,
    /// How much more may be committed before a snapshot is due, in decisions.
    until_snapshot: u64,
}

/// How commits are written.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Mode {
    ReadOnly,
    ReadWrite,
    /// Like `ReadWrite`, but without two-phase commits, for a store that is not reopened after a crash.
    Temporary,
}

/// An error from opening, reading or writing a store.
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the error messages describe the variants")]
pub enum StoreError {
    #[error("a store already exists")]
    Exists,
    /// Another process has the store open.
    #[error("in use by another hsmd; stop that one first")]
    InUse,
    /// The operating system reported an error.
    #[error("{}", os_error_text(.0))]
    System(#[from] io::Error),
    /// The file exists, but is not a valid store. It is never treated as an empty HSM.
    #[error("not an HSM's store, or damaged ({0}); {RESTORE}")]
    Unreadable(String),
    #[error("record {0} of the store is damaged; {RESTORE}")]
    Record(u64),
    #[error("a newer hsmd has written to it (record {0}); run that one, or a newer one")]
    Newer(u64),
    #[error("the store holds no HSM; {RESTORE}")]
    Empty,
    /// The store was copied without its journal, from a running or crashed HSM of an earlier release.
    #[error("hsm.journal is missing, which has the latest changes; {RESTORE}")]
    NoJournal,
    #[error("hsm.journal is damaged, or belongs to another copy of the store ({0}); {RESTORE}")]
    Journal(&'static str),
    #[error("the store can only be read now")]
    ReadOnly,
    #[error("the store failed: {0}")]
    Failed(#[from] Box<redb::Error>),
}

/// The advice for a store that cannot be recovered.
const RESTORE: &str = "if another member is intact, replace this HSM with `hsmd cluster remove-member` and \
    `add-member`; otherwise copy the whole directory back, or make new HSMs from a backup with `hsmd restore`";

/// The number of decisions between snapshots. Replaying this many at startup usually takes tens of milliseconds.
const SNAPSHOT_EVERY: u64 = 4096;

/// The number of decisions that a deletion of a user counts as. Such a deletion visits every key, and so takes much
/// longer to replay.
const USER_DELETION_WEIGHT: u64 = SNAPSHOT_EVERY / 8;

/// The number of decisions after which a snapshot that did not fit on the disk is tried again.
const SNAPSHOT_POSTPONEMENT: u64 = SNAPSHOT_EVERY / 8;

impl Store {
    pub(crate) fn file(&self) -> Option<StoreFile> {
        self.file.clone()
    }

    /// Returns whether the store is deleted when the process exits.
    pub(crate) fn is_temporary(&self) -> bool {
        self.mode == Mode::Temporary
    }

    /// Commits decisions atomically and durably.
    ///
    /// # Errors
    ///
    /// Fails if the decisions may not be durable. Do not write to the store again until it is reopened.
    pub fn commit(&mut self, decisions: &[&[Event]]) -> Result<(), StoreError> {
        let mut rows = Vec::new();
        let mut last = self.last;
        for events in decisions {
            last = last.saturating_add(1);
            add_rows(&mut rows, last, events)?;
        }
        let transaction = self.begin_write()?;
        write_rows(&transaction, &rows)?;
        self.finish_write(transaction)?;
        self.until_snapshot = self.until_snapshot.saturating_sub(decisions.iter().copied().map(weight).sum());
        self.last = last;
        Ok(())
    }

    /// Writes a snapshot and deletes the history before it, if enough decisions have accumulated and the disk has room.
    ///
    /// # Errors
    ///
    /// See [`commit`](Self::commit).
    pub fn compact(&mut self, hsm: &Hsm) -> Result<(), StoreError> {
        if self.until_snapshot > 0 {
            return Ok(());
        }
        let snapshot = snapshot(hsm).map_err(|_| StoreError::Record(self.last))?;
        // A snapshot that fills the disk would stop all changes, and it only serves to speed up the next start.
        if self.file.as_ref().is_some_and(|file| !disk::has_room(file.as_file(), snapshot.len() as u64)) {
            self.until_snapshot = SNAPSHOT_POSTPONEMENT;
            return Ok(());
        }
        // Use one transaction, so that a crash leaves either the old history or the snapshot.
        let transaction = self.begin_write()?;
        insert(&transaction, SNAPSHOTS, self.last, &snapshot)?;
        delete(&transaction, SNAPSHOTS, ..self.last)?;
        delete(&transaction, HISTORY, ..=self.last)?;
        self.finish_write(transaction)?;
        self.until_snapshot = SNAPSHOT_EVERY;
        Ok(())
    }

    /// Shrinks the file if much of it is free.
    fn reclaim_space(&mut self) -> Result<(), StoreError> {
        self.database.compact(CompactionMode::Balanced).map(drop).map_err(failed)
    }

    fn begin_read(&self) -> Result<ReadTransaction, StoreError> {
        self.database.begin_read().map_err(failed)
    }

    fn begin_write(&self) -> Result<WriteTransaction, StoreError> {
        // If a deletion were noticed only after the commit, the audit log would show a refused change as a success.
        self.refuse_if_lost()?;
        match self.mode {
            Mode::ReadOnly => Err(StoreError::ReadOnly),
            Mode::ReadWrite => begin_two_phase(&self.database),
            Mode::Temporary => self.database.begin_write().map_err(failed),
        }
    }

    fn finish_write(&self, transaction: WriteTransaction) -> Result<(), StoreError> {
        transaction.commit().map_err(failed)?;
        self.refuse_if_lost()
    }

    fn refuse_if_lost(&self) -> Result<(), StoreError> {
        Ok(self.file.as_ref().map_or(Ok(()), StoreFile::refuse_if_lost)?)
    }
}

/// Returns how much a decision brings the next snapshot forward.
fn weight(events: &[Event]) -> u64 {
    if events.iter().any(|event| matches!(event, Event::UserDeleted(_))) { USER_DELETION_WEIGHT } else { 1 }
}

/// Begins a two-phase transaction.
///
/// After a crash, redb may find that the last commit has wrong checksums. If that commit had one phase, redb takes it
/// for unfinished and silently drops it, although it may have been finished and then damaged. If the commit had two
/// phases, which costs a second sync, redb knows that it had finished, and reports the corruption.
fn begin_two_phase(database: &Database) -> Result<WriteTransaction, StoreError> {
    let mut transaction = database.begin_write().map_err(failed)?;
    transaction.set_durability(Durability::Immediate).map_err(failed)?;
    transaction.set_two_phase_commit(true);
    Ok(transaction)
}

fn failed(error: impl Into<redb::Error>) -> StoreError {
    StoreError::Failed(Box::new(error.into()))
}

/// Appends the rows of one decision: one history row with this number, and an audit row for each audit record.
fn add_rows(rows: &mut Vec<Row>, number: u64, events: &[Event]) -> Result<(), StoreError> {
    // Session state, such as a token or a session key, ends with the session and is not stored.
    let lasting: Vec<&Event> = events.iter().filter(|event| event.is_lasting()).collect();
    let value = encode(EVENTS, &lasting).map_err(|_| StoreError::Record(number))?;
    rows.push(Row { table: Table::History, number, value: value.into() });
    audit::add_rows(rows, events)
}
