//! Guards the one bit of redb's header that no checksum protects: which of its two commit slots is current.
//!
//! The header has two *slots*, which describe the last two commits. Each commit overwrites the slot that is not
//! current, and flips the bit.
//!
//! After a two-phase commit redb trusts that bit, so damage to it would silently roll back to the previous
//! commit. The layout is that of redb's file format 3 (see `docs/design.md` in redb).

use std::io;

use redb::StorageBackend;

/// The offset of the header's byte of flags.
const FLAGS_OFFSET: u64 = 9;

/// The flag that says which slot is current.
const SECOND_SLOT_IS_CURRENT: u8 = 1;

/// The flag that says that the current commit had two phases.
const TWO_PHASE: u8 = 4;

/// The offset of each slot's transaction ID.
const TRANSACTION_IDS: [u64; 2] = [168, 296];

/// Clears the two-phase flag if the slot that is not current has the newer commit. Returns whether it changed the
/// header. Without that flag, redb chooses a slot by checksums, and prefers the newer commit if it is intact.
///
/// The other slot can be newer because the bit is damaged, or because a crash came between the two phases. In the
/// second case the commit was never acknowledged, so keeping it is as correct as dropping it.
pub(super) fn prefer_newest_commit(storage: &impl StorageBackend) -> io::Result<bool> {
    let [first, second] = TRANSACTION_IDS.map(|offset| read(storage, offset).map(u64::from_le_bytes));
    // If the file is too short, redb reports it.
    let (Some([flags]), Some(first), Some(second)) = (read(storage, FLAGS_OFFSET), first, second) else {
        return Ok(false);
    };
    let is_other_newer = if flags & SECOND_SLOT_IS_CURRENT == 0 { second > first } else { first > second };
    if is_other_newer && flags & TWO_PHASE != 0 {
        storage.write(FLAGS_OFFSET, &[flags & !TWO_PHASE])?;
        Ok(true)
    } else {
        Ok(false)
    }
}

fn read<const LENGTH: usize>(storage: &impl StorageBackend, offset: u64) -> Option<[u8; LENGTH]> {
    let mut bytes = [0; LENGTH];
    storage.read(offset, &mut bytes).ok().map(|()| bytes)
}
