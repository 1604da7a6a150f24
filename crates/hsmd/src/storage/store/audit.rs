//! Reads and prunes the audit log in a store. The log is read in parts, because it may not fit in memory.
//!
//! The log is a hash chain. A *head* is a position in that chain: the sequence number and the hash of one record. A
//! *segment* is a run of records that was exported to a file. *Pruning* deletes the oldest records once they are in a
//! segment, and keeps only the head of the last deleted record, so that the remaining chain can still be verified.

use redb::{ReadableTable, TableDefinition, WriteTransaction};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::tables::{AUDIT, Definition, Encoded, Row, Table, delete, encode, insert, read_table};
use super::{Store, StoreError, failed};
use hsm::audit::ShareRecord;
use hsm::audit::{AuditHead, AuditRecord};
use hsm::{CountedRecord, Event, KeyRecord};

/// A table with one row, number 0, that holds the head of the pruned prefix.
const PRUNED: Definition = TableDefinition::new("pruned");

/// The format byte of an ordinary record, and of the pruned head.
const PLAIN: u8 = 1;

/// The format byte of a record that counts the commands of unauthenticated clients.
const TALLIED: u8 = 2;

/// The format byte of a record of a command about a key.
const KEY_RECORD: u8 = 3;

/// The format byte of a record of a share or an unshare.
const SHARE_RECORD: u8 = 4;

/// The maximum number of records in one part.
const PART_SIZE: usize = 4096;

/// Consecutive audit records in their stored encoding.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct AuditPart {
    /// The head of the pruned prefix, which the log's first record follows.
    pub pruned: AuditHead,
    /// The sequence number and the stored value of each record.
    rows: Vec<(u64, Vec<u8>)>,
}

impl AuditPart {
    /// Decodes the records, oldest first. The list is empty at the end of the log.
    ///
    /// # Errors
    ///
    /// Fails if a record is damaged, or was written by a later release.
    pub fn records(&self) -> Result<Vec<AuditRecord>, StoreError> {
        self.rows.iter().map(|(number, value)| decode_record(*number, value)).collect()
    }
}

/// An error from pruning the audit log.
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the error messages describe the variants")]
pub enum PruneError {
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error("it is not a segment of this HSM's audit log")]
    OfAnother,
    #[error("records {0:#x} to {1:#x} were neither pruned nor exported to it")]
    Gap(u64, u64),
}

impl Store {
    /// Returns one part of the records whose sequence numbers are greater than `after`, oldest first. As an exception,
    /// an `after` of 0 reads from the start of the log, including record 0.
    ///
    /// # Errors
    ///
    /// Fails if the store cannot be read.
    pub fn audit_part(&self, after: u64) -> Result<AuditPart, StoreError> {
        let transaction = self.begin_read()?;
        let pruned = match read_table(&transaction, PRUNED)? {
            None => AuditHead::default(),
            Some(table) => match table.get(0).map_err(failed)? {
                None => AuditHead::default(),
                Some(head) => decode_plain(0, head.value())?,
            },
        };
        let next = if after == 0 { 0 } else { after.saturating_add(1) };
        let mut rows = Vec::new();
        if let Some(table) = read_table(&transaction, AUDIT)? {
            for row in table.range(next..).map_err(failed)?.take(PART_SIZE) {
                let (number, value) = row.map_err(failed)?;
                rows.push((number.value(), value.value().to_vec()));
            }
        }
        Ok(AuditPart { pruned, rows })
    }

    /// Returns the head of the last pruned record, or the default head if nothing was pruned.
    fn pruned_head(&self) -> Result<AuditHead, StoreError> {
        // No record follows this number, so the part has only the head.
        Ok(self.audit_part(u64::MAX)?.pruned)
    }

    /// Copies the audit log to another store.
    pub(super) fn copy_audit(&self, into: &WriteTransaction) -> Result<(), StoreError> {
        write_pruned_head(into, &self.pruned_head()?)?;
        if let Some(table) = read_table(&self.begin_read()?, AUDIT)? {
            let mut copy = into.open_table(AUDIT).map_err(failed)?;
            for row in table.range(0..).map_err(failed)? {
                let (number, value) = row.map_err(failed)?;
                copy.insert(number.value(), value.value()).map_err(failed)?;
            }
        }
        Ok(())
    }

    /// Deletes all records up to the end of an exported segment. `from` is the head before the segment's first record,
    /// and `to` is the head of its last record. Pruning the same segment twice in a row is not an error.
    ///
    /// # Errors
    ///
    /// Fails if the segment is from another log or leaves a gap, or if the store cannot be written.
    pub fn prune(&mut self, from: &AuditHead, to: &AuditHead) -> Result<(), PruneError> {
        let pruned = self.pruned_head()?;
        if from.next_sequence() > pruned.next_sequence() {
            return Err(PruneError::Gap(pruned.next_sequence(), from.sequence));
        }
        let records = self.audit_part(to.sequence.saturating_sub(1))?.records()?;
        let last = records.iter().find(|record| record.sequence == to.sequence);
        let is_in_log = last.is_some_and(|record| record.head() == *to);
        if !is_in_log {
            return if *to == pruned { Ok(()) } else { Err(PruneError::OfAnother) };
        }
        let transaction = self.begin_write()?;
        write_pruned_head(&transaction, to)?;
        delete(&transaction, AUDIT, ..=to.sequence)?;
        self.finish_write(transaction)?;
        Ok(self.reclaim_space()?)
    }
}

fn write_pruned_head(transaction: &WriteTransaction, head: &AuditHead) -> Result<(), StoreError> {
    insert(transaction, PRUNED, 0, &encode(PLAIN, head).map_err(|_| StoreError::Record(0))?)
}

/// Appends a row for each audit record among `events`.
pub(super) fn add_rows(rows: &mut Vec<Row>, events: &[Event]) -> Result<(), StoreError> {
    for (number, value) in events.iter().filter_map(encoded) {
        let value = value.map_err(|_| StoreError::Record(number))?;
        rows.push(Row { table: Table::Audit, number, value: value.into() });
    }
    Ok(())
}

/// Returns the sequence number and encoding of an audit record, or `None` for any other event.
fn encoded(event: &Event) -> Option<(u64, Encoded)> {
    if let Event::Recorded(record) = event {
        return Some((record.sequence, encode(PLAIN, record)));
    }
    if let Event::Tallied(tallied) = event {
        return Some((tallied.sequence(), encode(TALLIED, tallied)));
    }
    if let Event::ShareRecorded(record) = event {
        return Some((record.to_record().sequence, encode(SHARE_RECORD, record)));
    }
    let Event::KeyRecorded(record) = event else { return None };
    Some((record.sequence(), encode(KEY_RECORD, record)))
}

/// Decodes an audit record in any format.
fn decode_record(number: u64, value: &[u8]) -> Result<AuditRecord, StoreError> {
    match value.split_first() {
        Some((&TALLIED, value)) => Ok(deserialize::<CountedRecord>(number, value)?.to_record()),
        Some((&KEY_RECORD, value)) => Ok(deserialize::<KeyRecord>(number, value)?.to_record()),
        Some((&SHARE_RECORD, value)) => Ok(deserialize::<ShareRecord>(number, value)?.to_record()),
        Some(_) | None => decode_plain(number, value),
    }
}

/// Decodes a value in the format [`PLAIN`]. No release writes the format byte 0, so that byte means damage. Any other
/// unknown format is taken to come from a later release.
fn decode_plain<T: DeserializeOwned>(number: u64, value: &[u8]) -> Result<T, StoreError> {
    match value.split_first() {
        Some((&PLAIN, value)) => deserialize(number, value),
        Some((0, _)) | None => Err(StoreError::Record(number)),
        Some(_) => Err(StoreError::Newer(number)),
    }
}

fn deserialize<T: DeserializeOwned>(number: u64, value: &[u8]) -> Result<T, StoreError> {
    postcard::from_bytes(value).map_err(|_| StoreError::Record(number))
}
