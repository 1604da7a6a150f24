//! Reads the audit log of a running or stopped HSM, and prunes it: deletes the oldest records once they are exported.
//!
//! A running HSM is asked through its control socket. The store of a stopped HSM is opened directly. A *head* is a
//! position in the log's hash chain: a record's sequence number and hash.

use std::io;
use std::path::{Path, PathBuf};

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
        if let Some(AuditPart { pruned, .. }) = request_records(&directory, AFTER_ALL_RECORDS)? {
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
        &self,
        mut visit: impl FnMut(&AuditRecord) -> Result<(), E>,
    ) -> Result<AuditHead, E> {
        let mut head = self.pruned.clone();
        let mut first_break = None;
        loop {
            let mut records = self.records_after(head.sequence)?;
            // An HSM returns record 0 again when asked for the records after 0, so drop what was already
            // read.
            records.retain(|record| record.sequence >= head.next_sequence());
            for record in &records {
                visit(record)?;
                if let Err(reason) = head.follow(record) {
                    first_break = first_break.or(Some(reason));
                    // Resume the chain at this record, so that the remaining records are visited, too.
                    head = record.head();
                }
            }
            if records.is_empty() {
                break;
            }
        }
        let broken = first_break.or_else(|| self.check_truncation(&head));
        match broken {
            Some(broken) => Err(LogError::Broken(self.directory.clone(), broken).into()),
            None => Ok(head),
        }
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
        let cause = match request_records(&self.directory, after)? {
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

/// Deletes the records up to and including `to`. `from` and `to` are the heads at which an exported segment begins and
/// ends.
///
/// # Errors
///
/// Fails if the segment is from another log, if earlier records were neither exported nor pruned, or if the
/// log cannot be written.
pub fn prune(directory: &Path, from: &AuditHead, to: &AuditHead) -> Result<(), LogError> {
    let response =
        control::request::<Result<(), String>>(directory, &ControlRequest::Prune(from.clone(), to.clone()));
    let directory = directory.to_owned();
    match response.map_err(|error| LogError::Running(directory.clone(), error))? {
        Some(pruned) => pruned.map_err(|error| LogError::Refused(directory, error)),
        None => {
            // The HSM is not running.
            let mut store = HsmDirectory::open(&directory)?.store;
            store.prune(from, to).map_err(|error| LogError::NotPruned(directory, error))
        }
    }
}

/// Requests records from a running HSM. Returns `None` if the HSM is not running.
fn request_records(directory: &Path, after: u64) -> Result<Option<AuditPart>, LogError> {
    let response =
        control::request::<Result<AuditPart, String>>(directory, &ControlRequest::AuditPart(after));
    match response.map_err(|error| LogError::Running(directory.to_owned(), error))? {
        Some(part) => part.map(Some).map_err(|error| LogError::Refused(directory.to_owned(), error)),
        None => Ok(None),
    }
}
