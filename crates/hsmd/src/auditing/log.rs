//! Reads and prunes the audit log of a running or stopped HSM.

use std::io;
use std::path::{Path, PathBuf};

use crate::serving::control::{self, Ask};
use crate::storage::folder::{Folder, FolderError, hsm_folders};
use crate::storage::store::audit::{AuditPart, NotPruned};
use crate::storage::store::{Store, StoreError};
use files::without_number;
use hsm::audit::{AuditHead, AuditRecord, Broken};

/// An HSM's audit log, opened for reading.
pub struct Log {
    folder: PathBuf,
    source: Source,
    /// The head of the pruned prefix, which the first remaining record follows.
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
    Folder(#[from] FolderError),
    #[error("{folder}: the running HSM does not answer: {error}", folder = .0.display(), error = without_number(.1))]
    Running(PathBuf, io::Error),
    #[error("{folder}: {1}", folder = .0.display())]
    Refused(PathBuf, String),
    #[error("{folder}: {1}", folder = .0.display())]
    Store(PathBuf, StoreError),
    #[error("{folder}: {1}", folder = .0.display())]
    Broken(PathBuf, Broken),
    #[error("{folder}: not pruned: {1}", folder = .0.display())]
    NotPruned(PathBuf, NotPruned),
}

impl Log {
    /// Opens the log of a running or stopped HSM.
    ///
    /// # Errors
    ///
    /// Fails if a running HSM does not respond, or if the data directory cannot be read.
    pub fn open(folder: &Path) -> Result<Self, LogError> {
        if hsm_folders(folder)?.as_slice() != [folder] {
            return Err(FolderError::Cluster(folder.to_owned()).into());
        }
        let folder = folder.to_owned();
        if let Some(AuditPart { pruned, .. }) = ask(&folder, u64::MAX)? {
            return Ok(Self { folder, source: Source::Running, pruned });
        }
        let Folder { store, hsm, .. } = Folder::open_to_read(&folder)?;
        let part = store.audit_part(u64::MAX).map_err(|error| LogError::Store(folder.clone(), error))?;
        let source = Source::Stopped(Box::new(store), hsm.audit_head().clone());
        Ok(Self { folder, source, pruned: part.pruned })
    }

    /// Passes every record to `visit`, oldest first, even if the hash chain is broken. Returns the head of
    /// the log.
    ///
    /// # Errors
    ///
    /// Returns the first error of `visit`, or else the first break in the chain.
    pub fn read<E: From<LogError>>(
        &self,
        mut take: impl FnMut(&AuditRecord) -> Result<(), E>,
    ) -> Result<AuditHead, E> {
        let (mut head, mut broken) = (self.pruned.clone(), None);
        loop {
            let mut records = self.part(head.sequence)?;
            // An HSM returns record 0 again when asked for the records after 0, so drop what was already
            // read.
            records.retain(|record| record.sequence >= head.next_sequence());
            for record in &records {
                take(record)?;
                if let Err(reason) = head.follow(record) {
                    broken = broken.or(Some(reason));
                    head = record.head();
                }
            }
            if records.is_empty() {
                break;
            }
        }
        let broken = broken.or_else(|| self.cut(&head));
        match broken {
            Some(broken) => Err(LogError::Broken(self.folder.clone(), broken).into()),
            None => Ok(head),
        }
    }

    fn part(&self, after: u64) -> Result<Vec<AuditRecord>, LogError> {
        let part = match &self.source {
            Source::Running => ask(&self.folder, after)?.unwrap_or_default(),
            Source::Stopped(store, _) => {
                store.audit_part(after).map_err(|error| LogError::Store(self.folder.clone(), error))?
            }
        };
        part.records().map_err(|error| LogError::Store(self.folder.clone(), error))
    }

    /// Checks a stopped HSM's log for truncation. A running HSM's log grows while it is read, so it is not
    /// checked.
    fn cut(&self, end: &AuditHead) -> Option<Broken> {
        match &self.source {
            Source::Stopped(_, known) if known.next_sequence() > end.next_sequence() => {
                Some(Broken::Missing(end.next_sequence()))
            }
            Source::Stopped(_, known) if known != end => Some(Broken::Unchained(end.sequence)),
            Source::Running | Source::Stopped(..) => None,
        }
    }
}

/// Deletes the records up to `to`, given the bounds of an exported segment.
///
/// # Errors
///
/// Fails if the segment is from another log, if earlier records were neither exported nor pruned, or if the
/// log cannot be written.
pub fn prune(folder: &Path, from: &AuditHead, to: &AuditHead) -> Result<(), LogError> {
    let running = control::ask::<Result<(), String>>(folder, &Ask::Prune(from.clone(), to.clone()));
    let folder = folder.to_owned();
    match running.map_err(|error| LogError::Running(folder.clone(), error))? {
        Some(pruned) => pruned.map_err(|error| LogError::Refused(folder, error)),
        None => {
            let mut store = Folder::open(&folder)?.store;
            store.prune(from, to).map_err(|error| LogError::NotPruned(folder, error))
        }
    }
}

/// Requests records from a running HSM. Returns `None` if the HSM is not running.
fn ask(folder: &Path, after: u64) -> Result<Option<AuditPart>, LogError> {
    let asked = control::ask::<Result<AuditPart, String>>(folder, &Ask::AuditPart(after));
    match asked.map_err(|error| LogError::Running(folder.to_owned(), error))? {
        Some(part) => part.map(Some).map_err(|error| LogError::Refused(folder.to_owned(), error)),
        None => Ok(None),
    }
}
