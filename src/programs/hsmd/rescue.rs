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
use crate::common::covers;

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
/// cannot be read. The HSM's lock alone would prove too little, because `cp` overwrites a file without ending its lock.
fn is_store_up_to_date(hsm: &Path) -> Option<bool> {
    let in_memory = Backup::of(hsm).ok()?.hsm;
    // Only a copy of a locked store can be opened.
    let mut copy = NamedTempFile::new().ok()?;
    io::copy(&mut File::open(hsm.join(STORE)).ok()?, &mut copy).ok()?;
    let (_, stored) = Store::open_to_read(copy.path()).ok()?;
    // A busy HSM has stored further records by now.
    Some(
        stored.identity() == in_memory.identity()
            && stored.audit_head().sequence >= in_memory.audit_head().sequence,
    )
}
