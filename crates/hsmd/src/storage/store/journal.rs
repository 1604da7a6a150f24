//! Migrates the `hsm.journal` that an earlier release left beside its store when it was killed. Current
//! releases write no journal.
//!
//! That release appended each change to the journal as a *record*, which has the rows that the change adds to the
//! store's tables. To migrate the journal is to write those rows to the tables.
//!
//! The journal has a fixed size. A record consists of the length of its rows in four bytes, a hash, and the rows. The
//! hash covers the previous record's hash and the rows. For the first record, a *seed* from the `history` table takes
//! the place of the previous hash.
//!
//! When the journal was full or the store was closed, a *checkpoint* wrote all the journal's rows and a new seed to the
//! tables, and the journal restarted at offset 0. The last record is therefore followed only by zeros, old rows that
//! are already in the tables, and at most one *torn* record, whose write a crash has cut short. Anything else is
//! corruption.

use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::{fs, io};

use aws_lc_rs::digest::{SHA256, digest};
use redb::{ReadableTable, WriteTransaction};

use super::tables::{AUDIT, HISTORY, Row, SNAPSHOTS, Table, write_rows};
use super::{StoreError, failed};
use hsm::{Event, Hsm};

/// A journal whose records were moved into a transaction.
pub(super) struct Journal {
    /// The bytes after the last valid record.
    rest: Vec<u8>,
    /// The hash of the last valid record, or the seed if no record is valid. `None` if the tables have no seed, and so
    /// expect no records.
    last_hash: Option<Vec<u8>>,
    /// Whether the tables have a seed, and the file is all zeros but not sparse. That suggests that its records were
    /// wiped, because a journal that was never written is sparse.
    is_zeroed: bool,
}

/// A candidate record, not yet verified.
struct Record<'a> {
    /// The length of the rows in bytes, as the record states it.
    length: usize,
    hash: &'a [u8; 32],
    /// The record's rows, followed by the rest of the journal.
    body: &'a [u8],
}

/// The size of every journal, in bytes.
const SIZE: u64 = 128 * 1024;

/// The key of the `history` row that holds a format byte and the seed.
const SEED: u64 = u64::MAX;

/// Returns the path of a store's journal.
pub(super) fn path(store: &Path) -> PathBuf {
    store.with_file_name("hsm.journal")
}

impl Journal {
    /// Writes the valid records into the tables. Returns `None` if the store has no journal and needs none.
    ///
    /// The caller must [`verify`](Self::verify) the journal before committing.
    pub(super) fn migrate(store: &Path, into: &WriteTransaction) -> Result<Option<Self>, StoreError> {
        let mut last_hash = take_seed(into)?;
        let metadata = match fs::metadata(path(store)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => None,
            found => Some(found?).filter(|found| found.len() > 0),
        };
        let Some(metadata) = metadata else {
            // The file is missing or empty. A seed in the tables shows that there was a journal.
            return if last_hash.is_some() { Err(StoreError::NoJournal) } else { Ok(None) };
        };
        if metadata.len() != SIZE {
            return Err(StoreError::Journal("it has the wrong length"));
        }
        let bytes = files::read_regular(path(store), SIZE).map_err(io::Error::other)?;
        let mut rest = bytes.as_slice();
        while let Some((record, previous)) = Record::at(rest).zip(last_hash.as_ref())
            && let Some((rows, after)) = record.rows().filter(|_| record.follows(previous))
        {
            write_rows(into, &rows)?;
            last_hash = Some(record.hash.to_vec());
            rest = after;
        }
        let is_zeroed = last_hash.is_some() && metadata.blocks() > 0 && is_zero(&bytes);
        Ok(Some(Self { rest: rest.to_vec(), last_hash, is_zeroed }))
    }

    /// Fails if the journal has traces of a change that the migrated `hsm` lacks. The migration stops at the first
    /// invalid record, so without this check, a damaged or foreign journal would silently lose changes.
    pub(super) fn verify(&self, tables: &WriteTransaction, hsm: &Hsm) -> Result<(), StoreError> {
        let head = hsm.audit_head();
        // Zeros do not prove damage: if an HSM has been idle since it started, a copy of its sparse journal may be
        // all zeros too. A journal of zeros is rejected only if the audit log has no record after record 0, because the
        // HSM would then be new again, and accept the default password.
        if self.is_zeroed && head.sequence == 0 {
            return Err(StoreError::Journal("it is all zeros, and the HSM would be factory-new"));
        }
        let is_torn = self.is_torn();
        // `head.link` is the hash of the HSM's last audit record, and only the next audit record contains that hash. If
        // the hash occurs in the rest of the journal, a further change was therefore written. A journal record has its
        // audit record twice, in the history row and in the audit row, so one copy survives a flipped bit.
        let has_further_change =
            !is_zero(&head.link) && self.rest.array_windows().any(|bytes| *bytes == head.link);
        if has_further_change && !is_torn {
            return Err(StoreError::Journal("a record does not follow from those before it"));
        }
        // Look for old records at every offset, except that of a torn record. The tables must have all their rows.
        let first_start = usize::from(is_torn);
        let starts = first_start..self.rest.len();
        for (rows, _) in starts.filter_map(|start| Record::at(self.rest.get(start..)?)?.rows()) {
            for row in &rows {
                if !is_checkpointed(tables, row)? {
                    return Err(StoreError::Journal("it has changes that do not follow from this store"));
                }
            }
        }
        Ok(())
    }

    /// Returns whether the rest is a partly written record, which was therefore never acknowledged.
    ///
    /// A record counts as partly written if its hash is wrong, and the journal has only zeros from the record's last
    /// eight bytes on.
    fn is_torn(&self) -> bool {
        let Some((record, last_hash)) = Record::at(&self.rest).zip(self.last_hash.as_ref()) else {
            return false;
        };
        let tail = record.length.checked_sub(size_of::<u64>()).and_then(|start| record.body.get(start..));
        tail.is_some_and(is_zero) && !record.follows(last_hash)
    }
}

impl<'a> Record<'a> {
    /// Reads the start of `bytes` as a record. Returns `None` if there is no room for a length and a hash.
    fn at(bytes: &'a [u8]) -> Option<Self> {
        let (length, rest) = bytes.split_first_chunk()?;
        let (hash, body) = rest.split_first_chunk()?;
        Some(Self { length: usize::try_from(u32::from_le_bytes(*length)).ok()?, hash, body })
    }

    /// Returns the rows and the bytes after them, if the record looks real: the rows must have the length that the
    /// record states, and the first must be a history row with valid events. The hash is not checked.
    fn rows(&self) -> Option<(Vec<Row>, &'a [u8])> {
        let (rows, after) = self.body.split_at_checked(self.length)?;
        let rows: Vec<Row> = postcard::from_bytes_exact(rows).ok()?;
        let first = rows.first().filter(|first| first.table == Table::History)?;
        Event::read_stored(&first.value).is_ok().then_some((rows, after))
    }

    /// Returns whether the record's hash is that of `previous` and the rows. The end of the rows is found by decoding
    /// them, so the result does not depend on the record's length field, which may be damaged.
    fn follows(&self, previous: &[u8]) -> bool {
        let rows = postcard::take_from_bytes::<Vec<Row>>(self.body).ok();
        let rows = rows.and_then(|(_, after)| self.body.get(..self.body.len().saturating_sub(after.len())));
        rows.is_some_and(|rows| digest(&SHA256, &[previous, rows].concat()).as_ref() == self.hash)
    }
}

/// Removes the seed from the `history` table, and returns it without its format byte.
fn take_seed(tables: &WriteTransaction) -> Result<Option<Vec<u8>>, StoreError> {
    let mut history = tables.open_table(HISTORY).map_err(failed)?;
    let row = history.remove(SEED).map_err(failed)?;
    Ok(row.and_then(|row| row.value().get(1..).map(<[u8]>::to_vec)))
}

/// Returns whether the tables contain a row, or did before a snapshot or pruning.
fn is_checkpointed(tables: &WriteTransaction, row: &Row) -> Result<bool, StoreError> {
    let table =
        tables.open_table(if row.table == Table::History { HISTORY } else { AUDIT }).map_err(failed)?;
    if let Some(stored) = table.get(row.number).map_err(failed)? {
        return Ok(stored.value() == row.value);
    }
    let snapshots = tables.open_table(SNAPSHOTS).map_err(failed)?;
    let snapshot = snapshots.last().map_err(failed)?.map(|(number, _)| number.value());
    // A history row may be missing if a snapshot has replaced it. A missing audit row may have been pruned, and is
    // accepted, because its record also has a history row that gets checked.
    let is_in_snapshot = snapshot.is_some_and(|snapshot| row.number <= snapshot);
    Ok(row.table == Table::Audit || is_in_snapshot)
}

fn is_zero(bytes: &[u8]) -> bool {
    bytes.iter().all(|byte| *byte == 0)
}
