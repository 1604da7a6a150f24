//! An HSM's history on disk: an event log with snapshots.
//!
//! One redb file with the tables `history` (number → the changes of one decision), `snapshots` (number of the last
//! decision in it → the whole HSM), `audit` (sequence number → record) and, once the audit log was pruned, `pruned`
//! (where it begins). Replaying the history on top of the newest snapshot gives the HSM. Each value is a byte with the
//! number of its format, and postcard. [`Event::read_stored`] and [`Hsm::read_snapshot`] know the formats of the first two
//! tables, [`audit`] those of the others.

pub mod audit;
mod header;
mod journal;
mod opening;
mod overlay;
mod tables;

use std::io;
use std::path::{Path, PathBuf};

use redb::{Database, ReadTransaction, ReadableDatabase, WriteTransaction};

use files::without_number;
use hsm::{EVENTS, Event, Hsm};
use tables::{HISTORY, Row, SNAPSHOTS, Table, encode, write_rows, write_snapshot};

pub(crate) use tables::snapshot;

/// An open store; no other process writes to it.
pub struct Store {
    database: Database,
    mode: Mode,
    /// `None` if it is not a file.
    path: Option<PathBuf>,
    last: u64,
    since_snapshot: u64,
}

/// Whether commits reach the disk.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Mode {
    ReadOnly,
    ReadWrite,
    /// As `ReadWrite`, for a store that is not opened again after a crash.
    Temporary,
}

/// Why a store cannot be opened, read or written.
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the messages say it")]
pub enum StoreError {
    #[error("a store already exists")]
    Exists,
    /// Another process has it open.
    #[error("in use by another hsmd; stop that one first")]
    InUse,
    /// The system does not let it be opened.
    #[error("{}", without_number(.0))]
    System(#[from] io::Error),
    /// There is a file, but not a store. It is never taken for an empty HSM.
    #[error("not an HSM's store, or damaged ({0}); {RESTORE}")]
    Unreadable(String),
    #[error("record {0} of the store is damaged; {RESTORE}")]
    Record(u64),
    #[error("a newer hsmd has written to it (record {0}); run that one, or a newer one")]
    Newer(u64),
    #[error("the store holds no HSM; {RESTORE}")]
    Empty,
    /// The store was copied without it, from an HSM of an earlier release that ran or had crashed.
    #[error("hsm.journal is missing, which has the latest changes; {RESTORE}")]
    NoJournal,
    #[error("hsm.journal is damaged, or belongs to another copy of the store ({0}); {RESTORE}")]
    Journal(&'static str),
    #[error("the store can only be read now")]
    ReadOnly,
    #[error("the store failed: {0}")]
    Failed(#[from] Box<redb::Error>),
}

/// The advice for a store that is lost.
const RESTORE: &str =
    "copy the whole folder back, or make new HSMs from a backup with `hsmd cluster init --from-backup`";

/// Decisions between two snapshots. Replaying this many takes some tens of milliseconds at the start.
const SNAPSHOT_EVERY: u64 = 4096;

impl Store {
    /// Its file.
    #[must_use]
    pub fn path(&self) -> Option<&Path> {
        self.path.as_deref()
    }

    /// Saves the second sync of each commit, for a store that is removed when the program ends.
    pub fn set_temporary(&mut self) {
        if self.mode == Mode::ReadWrite {
            self.mode = Mode::Temporary;
        }
    }

    /// Makes decisions durable, all or none.
    ///
    /// # Errors
    ///
    /// If they may not be durable. The store should not be written again until it is reopened.
    pub fn commit(&mut self, decisions: &[&[Event]]) -> Result<(), StoreError> {
        let (mut rows, mut last) = (Vec::new(), self.last);
        for events in decisions {
            last = last.saturating_add(1);
            add_rows(&mut rows, last, events)?;
        }
        let transaction = self.begin_write()?;
        write_rows(&transaction, &rows)?;
        transaction.commit().map_err(failed)?;
        self.since_snapshot = self.since_snapshot.saturating_add(last.saturating_sub(self.last));
        self.last = last;
        Ok(())
    }

    /// Writes a snapshot and drops the history before it, once that is long enough.
    ///
    /// # Errors
    ///
    /// As [`commit`](Self::commit).
    pub fn compact(&mut self, hsm: &Hsm) -> Result<(), StoreError> {
        if self.since_snapshot < SNAPSHOT_EVERY {
            return Ok(());
        }
        // In one transaction: a crash leaves either the old history or the snapshot.
        let transaction = self.begin_write()?;
        write_snapshot(&transaction, self.last, hsm)?;
        transaction
            .open_table(SNAPSHOTS)
            .map_err(failed)?
            .retain_in(..self.last, |_, _| false)
            .map_err(failed)?;
        transaction
            .open_table(HISTORY)
            .map_err(failed)?
            .retain_in(..=self.last, |_, _| false)
            .map_err(failed)?;
        transaction.commit().map_err(failed)?;
        self.since_snapshot = 0;
        Ok(())
    }

    /// Makes the file shorter, if much of it is free.
    fn give_back_space(&mut self) -> Result<(), StoreError> {
        self.database.compact().map(drop).map_err(failed)
    }

    fn begin_read(&self) -> Result<ReadTransaction, StoreError> {
        self.database.begin_read().map_err(failed)
    }

    fn begin_write(&self) -> Result<WriteTransaction, StoreError> {
        match self.mode {
            Mode::ReadOnly => Err(StoreError::ReadOnly),
            Mode::ReadWrite => begin_two_phase(&self.database),
            Mode::Temporary => self.database.begin_write().map_err(failed),
        }
    }
}

/// After a crash, redb drops a last commit whose checksums are wrong, as one that never finished. With two phases, which
/// cost a second sync, it knows that the commit had finished, and reports the damage.
fn begin_two_phase(database: &Database) -> Result<WriteTransaction, StoreError> {
    let mut transaction = database.begin_write().map_err(failed)?;
    transaction.set_two_phase_commit(true);
    Ok(transaction)
}

fn failed(error: impl Into<redb::Error>) -> StoreError {
    StoreError::Failed(Box::new(error.into()))
}

/// The rows of one decision.
fn add_rows(rows: &mut Vec<Row>, number: u64, events: &[Event]) -> Result<(), StoreError> {
    // A session's own state, such as a login or a session key, ends with it.
    let lasting: Vec<&Event> = events.iter().filter(|event| event.is_lasting()).collect();
    let value = encode(EVENTS, &lasting).map_err(|_| StoreError::Record(number))?;
    rows.push(Row { table: Table::History, number, value: value.into() });
    audit::add_rows(rows, events)
}
