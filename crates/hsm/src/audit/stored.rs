//! The forms in which audit records are stored as events.
//!
//! A serialized [`AuditRecord`] has the format of earlier releases, which lacks `field`, `tally` and `shares`. A record
//! that has any of them is stored in one of the types here, which hold those values next to it. Each record uses the
//! oldest format that can hold it.

use serde::{Deserialize, Serialize};

use super::{AuditRecord, KeyField, Shares};
use crate::{CommandCount, Event};

/// The stored form of a record that counts the commands of unauthenticated clients.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CountedRecord {
    record: AuditRecord,
    tally: CommandCount,
}

/// The stored form of a record about a key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyRecord {
    record: AuditRecord,
    field: KeyField,
    tally: Option<CommandCount>,
}

/// The stored form of a record about a share or an unshare.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShareRecord {
    record: AuditRecord,
    field: Option<KeyField>,
    shares: Shares,
}

impl ShareRecord {
    /// Returns the complete record, including its users.
    #[must_use]
    pub fn to_record(&self) -> AuditRecord {
        AuditRecord { field: self.field, shares: Some(self.shares.clone()), ..self.record.clone() }
    }
}

impl CountedRecord {
    /// Returns the record's sequence number.
    #[must_use]
    pub fn sequence(&self) -> u64 {
        self.record.sequence
    }

    /// Returns the complete record, including its count.
    #[must_use]
    pub fn to_record(&self) -> AuditRecord {
        AuditRecord { tally: Some(self.tally.clone()), ..self.record.clone() }
    }
}

impl KeyRecord {
    /// Returns the record's sequence number.
    #[must_use]
    pub fn sequence(&self) -> u64 {
        self.record.sequence
    }

    /// Returns the complete record, including its key field and count.
    #[must_use]
    pub fn to_record(&self) -> AuditRecord {
        AuditRecord { field: Some(self.field), tally: self.tally.clone(), ..self.record.clone() }
    }
}

impl From<AuditRecord> for Event {
    fn from(mut record: AuditRecord) -> Self {
        match (record.field.take(), record.tally.take(), record.shares.take()) {
            // Only a user who is logged in shares a key, so such a record has no count.
            (field, _, Some(shares)) => Self::ShareRecorded(ShareRecord { record, field, shares }),
            (None, None, None) => Self::Recorded(record),
            (None, Some(tally), None) => Self::Tallied(CountedRecord { record, tally }),
            (Some(field), tally, None) => Self::KeyRecorded(KeyRecord { record, field, tally }),
        }
    }
}

impl Event {
    /// Returns the record that the event adds to the audit log, if any.
    #[must_use]
    pub fn record(&self) -> Option<AuditRecord> {
        if let Self::Recorded(record) = self {
            return Some(record.clone());
        }
        if let Self::Tallied(tallied) = self {
            return Some(tallied.to_record());
        }
        if let Self::ShareRecorded(share_record) = self {
            return Some(share_record.to_record());
        }
        if let Self::KeyRecorded(key_record) = self { Some(key_record.to_record()) } else { None }
    }
}
