//! Decides whether the advice to stop a cluster must first explain how to rescue users and keys that exist only in the
//! process of an HSM, because its store or its master key was deleted or replaced while it ran.

use std::net::SocketAddr;
use std::path::Path;

use hsmd::provisioning::backup::Backup;
use hsmd::serving::control::ailment;
use hsmd::serving::health::Ailment;
use hsmd::serving::socket::is_served;
use hsmd::storage::directory::{hsm_directories, read_settings};
use wire::listening::is_in_use;

use super::running::is_locked;
use client::cluster::covers;

/// Returns `false` only if each HSM of a directory is known to be stopped or to have its files in place, and no other
/// program listens at the HSMs' addresses or at `other_addresses`.
pub(super) fn may_need_rescue(dir: &Path, other_addresses: &[SocketAddr]) -> bool {
    let Ok(hsms) = hsm_directories(dir) else { return true };
    let mut running = Vec::new();
    for hsm in hsms {
        let Ok(settings) = read_settings(&hsm) else { return true };
        match is_served(&hsm) {
            Ok(true) if is_locked(&hsm) && would_survive_stop(&hsm) => {
                running.push(settings.listen);
            }
            Ok(false) if !is_locked(&hsm) && !is_in_use(settings.listen) => {}
            Ok(_) | Err(_) => return true,
        }
    }
    let is_own = |address: SocketAddr| running.iter().any(|listen| covers(*listen, address));
    other_addresses.iter().any(|address| !is_own(*address) && is_in_use(*address))
}

/// Returns whether the directory of a running HSM is known to have all that the HSM needs to start again.
fn would_survive_stop(hsm: &Path) -> bool {
    match ailment(hsm) {
        Some(Ailment::StoreLost | Ailment::NoResponse | Ailment::OtherRelease) => false,
        // An HSM that is not initialized has no keys.
        Some(Ailment::NotInitialized) => true,
        // An HSM watches only its store, and reads its key files only when it starts. A backup combines those files
        // with the keys in the HSM's memory, so verifying a backup shows that the files are there, and are this HSM's.
        None | Some(Ailment::InjectedFault | Ailment::StoreFailed) => {
            Backup::of(hsm).is_ok_and(|backup| backup.verify().is_ok())
        }
    }
}
