//! The one bit of redb's header that no checksum protects: which of its two commit slots is current.
//!
//! After a two-phase commit redb trusts that bit, so damage to it would silently return to the commit before. The layout is
//! that of redb's file format 3 (`docs/design.md` of redb).

use std::io;

use redb::StorageBackend;

const FLAGS: u8 = 9;
const SECOND_SLOT_IS_CURRENT: u8 = 1;
const TWO_PHASE: u8 = 4;

/// Where each slot has its transaction id.
const TRANSACTION_IDS: [u64; 2] = [168, 296];

/// If the other slot is newer, makes redb choose by checksums, which prefers a newer commit that is whole. Either the bit is
/// damaged, or a crash came between the two phases; such a commit was never acknowledged, and may count or not.
pub(super) fn prefer_newest_commit(storage: &impl StorageBackend) -> io::Result<()> {
    let [first, second] = TRANSACTION_IDS.map(|offset| read(storage, offset).map(u64::from_le_bytes));
    // redb reports a file that is too short.
    let (Some([flags]), Some(first), Some(second)) = (read(storage, FLAGS.into()), first, second) else {
        return Ok(());
    };
    let is_other_newer = if flags & SECOND_SLOT_IS_CURRENT == 0 { second > first } else { first > second };
    if is_other_newer && flags & TWO_PHASE != 0 {
        storage.write(FLAGS.into(), &[flags & !TWO_PHASE])
    } else {
        Ok(())
    }
}

fn read<const LENGTH: usize>(storage: &impl StorageBackend, offset: u64) -> Option<[u8; LENGTH]> {
    let mut bytes = [0; LENGTH];
    storage.read(offset, &mut bytes).ok().map(|()| bytes)
}
