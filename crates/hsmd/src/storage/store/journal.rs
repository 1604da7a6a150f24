//! Migrates the `hsm.journal` that an earlier release left beside its store when it was killed. Current
//! releases write no journal.
//!
//! The journal has a fixed size. A record is the length of its rows in four bytes, a hash, and the rows. Each
//! hash covers the previous one, and the first covers a seed in the `history` table. A checkpoint wrote all
//! rows and a new seed to the tables, and the journal restarted at offset 0. The last record is therefore
//! followed only by zeros, rows that are already in the tables, and at most one torn write. Anything else is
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
    /// The hash of the last valid record, or `None` if the tables have no seed and so expect no records.
    last: Option<Vec<u8>>,
    /// Whether the file is all zeros but not sparse. A journal that was never written is sparse.
    is_zeroed: bool,
}

/// A candidate record, not yet verified.
struct Record<'a> {
    length: usize,
    hash: &'a [u8; 32],
    /// The record's rows, followed by the rest of the journal.
    body: &'a [u8],
}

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
        let mut last = take_seed(into)?;
        let metadata = match fs::metadata(path(store)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => None,
            found => Some(found?).filter(|found| found.len() > 0),
        };
        let Some(metadata) = metadata else { return last.map_or(Ok(None), |_| Err(StoreError::NoJournal)) };
        if metadata.len() != SIZE {
            return Err(StoreError::Journal("it has the wrong length"));
        }
        let bytes = files::read_regular(path(store), SIZE).map_err(io::Error::other)?;
        let mut rest = bytes.as_slice();
        while let Some((record, previous)) = Record::at(rest).zip(last.as_ref())
            && let Some((rows, after)) = record.rows().filter(|_| record.follows(previous))
        {
            write_rows(into, &rows)?;
            (last, rest) = (Some(record.hash.to_vec()), after);
        }
        let is_zeroed = last.is_some() && metadata.blocks() > 0 && is_zero(&bytes);
        Ok(Some(Self { rest: rest.to_vec(), last, is_zeroed }))
    }

    /// Rejects a journal that shows a change which the migrated HSM lacks.
    pub(super) fn verify(&self, tables: &WriteTransaction, hsm: &Hsm) -> Result<(), StoreError> {
        let head = hsm.audit_head();
        // A copy of the journal of an HSM that has been idle since it started is also all zeros. So zeros are
        // rejected only if they would bring back the default password.
        if self.is_zeroed && head.sequence == 0 {
            return Err(StoreError::Journal("it is all zeros, and the HSM would be factory-new"));
        }
        let is_torn = self.is_torn();
        // The next audit record contains this hash, and a journal record contains that record twice, so one
        // copy survives a flipped bit.
        let is_continued = !is_zero(&head.link) && self.rest.array_windows().any(|bytes| *bytes == head.link);
        if is_continued && !is_torn {
            return Err(StoreError::Journal("a record does not follow from those before it"));
        }
        let starts = usize::from(is_torn)..self.rest.len();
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
    fn is_torn(&self) -> bool {
        let Some((record, last)) = Record::at(&self.rest).zip(self.last.as_ref()) else { return false };
        let end = record.length.checked_sub(size_of::<u64>()).and_then(|end| record.body.get(end..));
        end.is_some_and(is_zero) && !record.follows(last)
    }
}

impl<'a> Record<'a> {
    fn at(bytes: &'a [u8]) -> Option<Self> {
        let (length, rest) = bytes.split_first_chunk()?;
        let (hash, body) = rest.split_first_chunk()?;
        Some(Self { length: usize::try_from(u32::from_le_bytes(*length)).ok()?, hash, body })
    }

    /// Returns the rows and the bytes after them, if the rows have the length that the record states.
    fn rows(&self) -> Option<(Vec<Row>, &'a [u8])> {
        let (rows, after) = self.body.split_at_checked(self.length)?;
        let (rows, []) = postcard::take_from_bytes::<Vec<Row>>(rows).ok()? else { return None };
        let first = rows.first().filter(|first| first.table == Table::History)?;
        Event::read_stored(&first.value).is_ok().then_some((rows, after))
    }

    /// Returns whether the record's hash chains to `previous`, regardless of its length field.
    fn follows(&self, previous: &[u8]) -> bool {
        let rows = postcard::take_from_bytes::<Vec<Row>>(self.body).ok();
        let rows = rows.and_then(|(_, after)| self.body.get(..self.body.len().saturating_sub(after.len())));
        rows.is_some_and(|rows| digest(&SHA256, &[previous, rows].concat()).as_ref() == self.hash)
    }
}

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
    // An audit row always comes with a history row, so checking that one is enough.
    Ok(row.table == Table::Audit || Some(row.number) <= snapshot)
}

fn is_zero(bytes: &[u8]) -> bool {
    bytes.iter().all(|byte| *byte == 0)
}
