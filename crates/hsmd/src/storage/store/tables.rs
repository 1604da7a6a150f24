//! The tables of a store, and how rows are written to them.
//!
//! Every table maps a number to a value. A value is a *format byte*, which says how to decode the rest, followed by
//! postcard. The parent module describes what each table holds.

use std::convert::Infallible;

use bytes::Bytes;
use postcard::SerializerError;
use redb::{KeyRange, ReadOnlyTable, ReadTransaction, TableDefinition, TableError, WriteTransaction};
use serde::{Deserialize, Serialize};

use super::{StoreError, failed};
use hsm::{Hsm, SNAPSHOT};

pub(super) type Definition = TableDefinition<'static, u64, &'static [u8]>;

pub(super) const HISTORY: Definition = TableDefinition::new("history");
pub(super) const SNAPSHOTS: Definition = TableDefinition::new("snapshots");
pub(super) const AUDIT: Definition = TableDefinition::new("audit");

/// A value with its format byte.
pub(crate) type Encoded = Result<Vec<u8>, SerializerError<Infallible, Infallible>>;

/// A row of the `history` or the `audit` table. Rows are deserialized only from an earlier release's journal.
#[derive(Deserialize)]
pub(super) struct Row {
    pub(super) table: Table,
    pub(super) number: u64,
    pub(super) value: Bytes,
}

/// The tables that every change writes to.
#[derive(Clone, Copy, PartialEq, Eq, Deserialize)]
pub(super) enum Table {
    History,
    Audit,
}

pub(super) fn write_rows(transaction: &WriteTransaction, rows: &[Row]) -> Result<(), StoreError> {
    // Open each table once: opening takes longer than writing a row.
    let mut history = transaction.open_table(HISTORY).map_err(failed)?;
    let mut audit = transaction.open_table(AUDIT).map_err(failed)?;
    for Row { table, number, value } in rows {
        let table = match table {
            Table::History => &mut history,
            Table::Audit => &mut audit,
        };
        table.insert(number, value.as_ref()).map_err(failed)?;
    }
    Ok(())
}

/// Inserts a value that already has its format byte.
pub(super) fn insert(
    transaction: &WriteTransaction,
    table: Definition,
    number: u64,
    value: &[u8],
) -> Result<(), StoreError> {
    transaction.open_table(table).map_err(failed)?.insert(number, value).map_err(failed)?;
    Ok(())
}

/// Deletes the rows with these numbers.
pub(super) fn delete(
    transaction: &WriteTransaction,
    table: Definition,
    numbers: impl KeyRange<u64>,
) -> Result<(), StoreError> {
    transaction.open_table(table).map_err(failed)?.retain_in(numbers, |_, _| false).map_err(failed)
}

/// Encodes an HSM as a snapshot, including the format byte.
pub(crate) fn snapshot(hsm: &Hsm) -> Encoded {
    encode(SNAPSHOT, &hsm.snapshot())
}

pub(super) fn encode<T: Serialize + ?Sized>(format: u8, value: &T) -> Encoded {
    // Allocate the exact size. A vector that grows is copied, and its old buffer would then have to be wiped.
    let size = postcard::serialized_size(value)?;
    let mut bytes = Vec::with_capacity(size.saturating_add(1));
    bytes.push(format);
    postcard::to_extend(value, &mut bytes)?;
    Ok(bytes)
}

/// Opens a table for reading. Returns `None` if it was never written.
pub(super) fn read_table(
    transaction: &ReadTransaction,
    table: Definition,
) -> Result<Option<ReadOnlyTable<u64, &'static [u8]>>, StoreError> {
    match transaction.open_table(table) {
        Err(TableError::TableDoesNotExist(_)) => Ok(None),
        table => table.map(Some).map_err(failed),
    }
}
