//! Decides whether the advice to stop a cluster must first explain how to rescue users and keys that exist only in the
//! process of an HSM, because its store was deleted or replaced while it ran.

use std::fs::File;
use std::io;
use std::net::SocketAddr;
use std::path::Path;

use hsmd::provisioning::backup::Backup;
use hsmd::serving::socket::is_served;
use hsmd::storage::directory::{STORE, hsm_directories, read_settings};
use hsmd::storage::store::Store;
use tempfile::NamedTempFile;

use super::running::is_locked;
use super::taken_address::is_free;
use client::cluster::covers;

/// Returns `false` only if each HSM of a directory is known to be stopped or to have its store in place, and no other
/// program listens at the HSMs' addresses or at `other_addresses`.
pub(super) fn may_need_rescue(dir: &Path, other_addresses: &[SocketAddr]) -> bool {
    let Ok(hsms) = hsm_directories(dir) else { return true };
    let mut running = Vec::new();
    for hsm in hsms {
        let Ok(settings) = read_settings(&hsm) else { return true };
        match is_served(&hsm) {
            Ok(true) if is_locked(&hsm) && is_store_up_to_date(&hsm) == Some(true) => {
                running.push(settings.listen);
            }
            Ok(false) if !is_locked(&hsm) && is_free(settings.listen) => {}
            Ok(_) | Err(_) => return true,
        }
    }
    let is_own = |address: SocketAddr| running.iter().any(|listen| covers(*listen, address));
    other_addresses.iter().any(|address| !is_own(*address) && !is_free(*address))
}

/// Returns whether the store of a running HSM has every audit record that the HSM's memory has, or `None` if either
/// cannot be read. A locked store may still have been replaced, because `cp` overwrites a file and leaves it locked.
fn is_store_up_to_date(hsm: &Path) -> Option<bool> {
    let in_memory = Backup::of(hsm).ok()?.hsm;
    // The running HSM has locked its store, so open a copy of the file.
    let mut copy = NamedTempFile::new().ok()?;
    io::copy(&mut File::open(hsm.join(STORE)).ok()?, &mut copy).ok()?;
    let (store, stored) = Store::open_to_read(copy.path()).ok()?;

    // A busy HSM has stored more records since its memory was read, so the two logs need not end alike. But each record
    // has a hash of all records before it, so it suffices to find the memory's last record in the store.
    let last = in_memory.audit_head();
    let part = store.audit_part(last.sequence.saturating_sub(1)).ok()?;
    let has_last = part.pruned == *last || part.records().ok()?.iter().any(|record| record.head() == *last);
    Some(has_last && stored.identity() == in_memory.identity())
}
