//! Converts the histories and tombstones of an earlier release to records.
//!
//! Each key gets one dot, of actor 0. Its stamp orders the key's last restoration and its last deletion as the earlier
//! release did: by their times, or by the numbers of changes if no time was recorded.

use std::sync::Arc;

use super::history::{DELETED, History, Timestamp};
use super::tracking::Tracking;
use crate::{Hsm, Key, Record};
use protocol::dots::{Dot, Dots};
use protocol::key::KeyHandle;
use protocol::migrated::Migrated;
use protocol::right::Right;

impl Tracking {
    pub(super) fn convert(&self, hsm: &mut Hsm) {
        for (age, key, changes) in self.tombstones.iter() {
            // An age that is no time is a small number, as a count of changes is.
            let stamp = if age > u32::MAX.into() { age } else { (*changes).into() };
            // A tombstone has nothing but its dot, or it would strip a restored key of its rights.
            hsm.records.set(key, Record::of_copies(Dots::open(Dot { stamp, actor: 0 }).closed()));
            if !self.histories.contains_key(&key.handle) {
                hsm.records.settle(key);
            }
        }
        let keys: Vec<_> = hsm.keys.tokens().map(|(handle, key)| (*handle, Arc::clone(key))).collect();
        for (handle, key) in keys {
            if let Some(record) = self.record_of(hsm, handle, &key) {
                hsm.records.set(hsm.reference(handle, &key), record);
            }
        }
        hsm.show_marks_of_encryption();
    }

    fn record_of(&self, hsm: &Hsm, handle: KeyHandle, key: &Key) -> Option<Record> {
        let version = self.version(hsm, handle)?;
        let none = History::default();
        let history = self.histories.get(&handle).unwrap_or(&none);
        let lost =
            self.lost_shares.get(&handle).into_iter().flatten().map(|name| Right::Share(name.folded()));
        let rights = hsm.rights_of(key).into_iter().chain(lost).collect();
        let migrated = Migrated::new(version, rights, history.versions());
        Some(Record::of_migrated(key, migrated, version.changes, insertion_stamp(history)))
    }
}

/// Returns a stamp for the last insertion of an existing key, which is greater than those of its earlier deletions.
fn insertion_stamp(history: &History) -> u64 {
    match history.timestamp() {
        Some(Timestamp { at, is_deletion }) => at.saturating_add(is_deletion.into()),
        None => {
            let deletions = history.versions().filter(|version| version.state == DELETED);
            deletions.map(|deletion| u64::from(deletion.changes).saturating_add(1)).max().unwrap_or_default()
        }
    }
}
