//! Reads the audit log of a running or stopped HSM, and prunes it: deletes the oldest records once they are exported.
//!
//! A running HSM is asked through its control socket. The store of a stopped HSM is opened directly. A *head* is a
//! position in the log's hash chain: a record's sequence number and hash.

use std::path::{Path, PathBuf};
use std::{io, vec};

use serde::de::DeserializeOwned;

use crate::serving::control::{self, ControlRequest};
use crate::storage::directory::{DirectoryError, HsmDirectory, hsm_directories};
use crate::storage::store::audit::{AuditPart, PruneError};
use crate::storage::store::{Store, StoreError};
use files::os_error_text;
use hsm::audit::{AuditHead, AuditRecord, ChainError};

/// A sequence number that no record follows. Asking for the records after it returns only the head of the pruned
/// records.
const AFTER_ALL_RECORDS: u64 = u64::MAX;

/// An HSM's audit log, opened for reading.
pub struct Log {
    directory: PathBuf,
    source: Source,
    /// The head after the last pruned record, which the first remaining record follows.
    pub pruned: AuditHead,
}

enum Source {
    Running,
    /// The store, and the end of the log according to the HSM's state.
    Stopped(Box<Store>, AuditHead),
}

/// The records of a log, oldest first, of which only one batch is in memory at a time. An error is the last item.
///
/// If the hash chain is broken, all records are still returned, and the first break follows them.
pub struct Records {
    log: Log,
    batch: vec::IntoIter<AuditRecord>,
    /// The head after the last record that was returned.
    head: AuditHead,
    first_break: Option<ChainError>,
    has_ended: bool,
}

/// An error from reading or pruning an audit log.
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the error messages describe the variants")]
pub enum LogError {
    #[error(transparent)]
    Directory(#[from] DirectoryError),
    #[error("{directory}: the running HSM does not respond: {error}", directory = .0.display(), error = os_error_text(.1))]
    Running(PathBuf, io::Error),
    #[error("{directory}: {1}", directory = .0.display())]
    Refused(PathBuf, String),
    #[error("{directory}: {1}", directory = .0.display())]
    Store(PathBuf, StoreError),
    #[error("{directory}: {1}", directory = .0.display())]
    Broken(PathBuf, ChainError),
    #[error("{directory}: not pruned: {1}", directory = .0.display())]
    NotPruned(PathBuf, PruneError),
}

impl Log {
    /// Opens the log of a running or stopped HSM.
    ///
    /// # Errors
    ///
    /// Fails if a running HSM does not respond, or if the data directory cannot be read.
    pub fn open(directory: &Path) -> Result<Self, LogError> {
        // A cluster's directory holds several HSMs, each with a log of its own, so it is rejected.
        if hsm_directories(directory)?.as_slice() != [directory] {
            return Err(DirectoryError::Cluster(directory.to_owned()).into());
        }
        let directory = directory.to_owned();
        if let Some(AuditPart { pruned, .. }) =
            ask_running_hsm(&directory, &ControlRequest::AuditPart(AFTER_ALL_RECORDS))?
        {
            return Ok(Self { directory, source: Source::Running, pruned });
        }
        let HsmDirectory { store, hsm, .. } = HsmDirectory::open_to_read(&directory)?;
        let part =
            store.audit_part(AFTER_ALL_RECORDS).map_err(|error| LogError::Store(directory.clone(), error))?;
        let source = Source::Stopped(Box::new(store), hsm.audit_head().clone());
        Ok(Self { directory, source, pruned: part.pruned })
    }

    /// Passes every record to `visit`, oldest first, even if the hash chain is broken. Returns the head of
    /// the log.
    ///
    /// # Errors
    ///
    /// Returns the first error of `visit`, or else the first break in the chain. Also fails if a running HSM stops, or
    /// prunes unread records, before the end of its log is reached.
    pub fn read<E: From<LogError>>(
        self,
        mut visit: impl FnMut(&AuditRecord) -> Result<(), E>,
    ) -> Result<AuditHead, E> {
        let mut records = self.records();
        for record in &mut records {
            visit(&record?)?;
        }
        Ok(records.head)
    }

    /// Returns the records that [`read`](Self::read) would visit.
    #[must_use]
    pub fn records(self) -> Records {
        let head = self.pruned.clone();
        Records { log: self, batch: vec::IntoIter::default(), head, first_break: None, has_ended: false }
    }

    /// Returns the next batch of records after a sequence number. The batch is empty at the end of the log.
    fn records_after(&self, after: u64) -> Result<Vec<AuditRecord>, LogError> {
        let part = match &self.source {
            Source::Running => self.part_of_running_hsm(after)?,
            Source::Stopped(store, _) => {
                store.audit_part(after).map_err(|error| LogError::Store(self.directory.clone(), error))?
            }
        };
        part.records().map_err(|error| LogError::Store(self.directory.clone(), error))
    }

    /// Requests the records after a sequence number. An empty part means the end of the log, so this fails if the
    /// records are unavailable for any other reason.
    fn part_of_running_hsm(&self, after: u64) -> Result<AuditPart, LogError> {
        let cause = match ask_running_hsm::<AuditPart>(&self.directory, &ControlRequest::AuditPart(after))? {
            None => "the HSM stopped",
            Some(part) if part.pruned.sequence > after => "records were pruned",
            Some(part) => return Ok(part),
        };
        let reason = format!("{cause} while the audit log was being read; run the command again");
        Err(LogError::Refused(self.directory.clone(), reason))
    }

    /// Checks that a stopped HSM's log, which was read up to `end`, ends where the HSM's state says. A running HSM's
    /// log grows while it is read, so it is not checked.
    fn check_truncation(&self, end: &AuditHead) -> Option<ChainError> {
        match &self.source {
            Source::Stopped(_, expected) if expected.next_sequence() > end.next_sequence() => {
                Some(ChainError::Missing(end.next_sequence()))
            }
            Source::Stopped(_, expected) if expected != end => Some(ChainError::Unchained(end.sequence)),
            Source::Running | Source::Stopped(..) => None,
        }
    }
}

impl Iterator for Records {
    type Item = Result<AuditRecord, LogError>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.has_ended {
            return None;
        }
        let item = self.read_next().transpose();
        self.has_ended = !matches!(item, Some(Ok(_)));
        item
    }
}

impl Records {
    fn read_next(&mut self) -> Result<Option<AuditRecord>, LogError> {
        if self.batch.as_slice().is_empty() {
            let mut records = self.log.records_after(self.head.sequence)?;
            // An HSM returns record 0 again when asked for the records after 0, so drop what was already read.
            records.retain(|record| record.sequence >= self.head.next_sequence());
            self.batch = records.into_iter();
        }

        let Some(record) = self.batch.next() else {
            let broken = self.first_break.take().or_else(|| self.log.check_truncation(&self.head));
            return broken
                .map_or(Ok(None), |broken| Err(LogError::Broken(self.log.directory.clone(), broken)));
        };
        if let Err(reason) = self.head.follow(&record) {
            self.first_break.get_or_insert(reason);
            // Resume the chain at this record, so that the remaining records are returned, too.
            self.head = record.head();
        }
        Ok(Some(record))
    }
}

/// Deletes the records up to and including `to`. `from` and `to` are the heads at which an exported segment begins and
/// ends.
///
/// # Errors
///
/// Fails if the segment is from another log, if earlier records were neither exported nor pruned, or if the
/// log cannot be written.
pub fn prune(directory: &Path, from: &AuditHead, to: &AuditHead) -> Result<(), LogError> {
    if ask_running_hsm::<()>(directory, &ControlRequest::Prune(from.clone(), to.clone()))?.is_some() {
        return Ok(());
    }
    // The HSM is not running.
    let mut store = HsmDirectory::open(directory)?.store;
    store.prune(from, to).map_err(|error| LogError::NotPruned(directory.to_owned(), error))
}

/// Sends a request that the HSM may refuse. Returns `None` if the HSM is not running.
fn ask_running_hsm<T: DeserializeOwned>(
    directory: &Path,
    request: &ControlRequest,
) -> Result<Option<T>, LogError> {
    let response = control::request::<Result<T, String>>(directory, request);
    let response = response.map_err(|error| LogError::Running(directory.to_owned(), error))?;
    response.transpose().map_err(|reason| LogError::Refused(directory.to_owned(), reason))
}
