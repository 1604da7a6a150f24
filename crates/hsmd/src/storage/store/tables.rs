//! The tables of a store, and how rows are written to them.
//!
//! Every table maps a number to a value. A value is a *format byte*, which says how to decode the rest, followed by
//! postcard. The parent module describes what each table holds.

use std::convert::Infallible;

use bytes::Bytes;
use postcard::SerializerError;
use redb::{ReadOnlyTable, ReadTransaction, TableDefinition, TableError, WriteTransaction};
use serde::{Deserialize, Serialize};

use super::{StoreError, failed};
use hsm::{Hsm, SNAPSHOT};

pub(super) const HISTORY: TableDefinition<'_, u64, &[u8]> = TableDefinition::new("history");
pub(super) const SNAPSHOTS: TableDefinition<'_, u64, &[u8]> = TableDefinition::new("snapshots");
pub(super) const AUDIT: TableDefinition<'_, u64, &[u8]> = TableDefinition::new("audit");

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

/// Inserts an encoded [`snapshot`].
pub(super) fn write_snapshot(
    transaction: &WriteTransaction,
    number: u64,
    snapshot: &[u8],
) -> Result<(), StoreError> {
    transaction.open_table(SNAPSHOTS).map_err(failed)?.insert(number, snapshot).map_err(failed)?;
    Ok(())
}

/// Encodes an HSM as a snapshot, including the format byte.
pub(crate) fn snapshot(hsm: &Hsm) -> Encoded {
    encode(SNAPSHOT, &hsm.snapshot())
}

/// Inserts a value with its format byte.
pub(super) fn insert<T: Serialize + ?Sized>(
    transaction: &WriteTransaction,
    table: TableDefinition<'_, u64, &[u8]>,
    number: u64,
    (format, value): (u8, &T),
) -> Result<(), StoreError> {
    let value = encode(format, value).map_err(|_| StoreError::Record(number))?;
    transaction.open_table(table).map_err(failed)?.insert(number, value.as_slice()).map_err(failed)?;
    Ok(())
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
    table: TableDefinition<'static, u64, &'static [u8]>,
) -> Result<Option<ReadOnlyTable<u64, &'static [u8]>>, StoreError> {
    match transaction.open_table(table) {
        Err(TableError::TableDoesNotExist(_)) => Ok(None),
        table => table.map(Some).map_err(failed),
    }
}
