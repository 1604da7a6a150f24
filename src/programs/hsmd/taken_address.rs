//! Waits briefly for addresses that are taken, and warns of a stopped HSM whose address is taken.
//!
//! The daemons of a deleted cluster keep their addresses until they [notice the deletion](super::store_watch). A script
//! may create and start the next cluster sooner than that.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::thread;
use std::time::{Duration, Instant};

use hsmd::serving::socket::is_served;
use hsmd::storage::directory::{hsm_directories, present_hsm_directories, read_settings};
use wire::listening::is_in_use;

use super::output::report;
use hsmd::provisioning::RESCUE_FIRST;

/// The advice for an address that stays taken.
pub(super) const LIST_DAEMONS: &str = "`pgrep -af 'hsmd run'` lists the daemons that are running";

/// How long a command waits for all its addresses together.
const TIMEOUT: Duration = Duration::from_secs(2);

const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Waits until each HSM of a directory either runs or has a free address, or until the timeout. An HSM whose settings
/// or control socket cannot be accessed is passed over.
pub(super) fn wait_for_addresses_of(dir: &Path) {
    let deadline = Instant::now() + TIMEOUT;
    for hsm in hsm_directories(dir).unwrap_or_else(|_| present_hsm_directories(dir)) {
        if let Ok(settings) = read_settings(&hsm) {
            wait_until(deadline, || !is_in_use(settings.listen) || is_served(&hsm).unwrap_or(true));
        }
    }
}

/// Returns whether a program listens at the address of any HSM of a directory.
pub(super) fn has_taken_address(dir: &Path) -> bool {
    present_hsm_directories(dir).iter().any(|hsm| is_address_taken(hsm))
}

/// Prints one warning that names each of these HSMs that looks stopped, although a program listens at its address.
///
/// That program may be the HSM itself, if a tool such as `rsync --delete` has replaced the HSM's store and removed its
/// control socket. That process may have the last copy of some keys.
pub(super) fn warn_if_stopped_but_taken(hsms: &[PathBuf]) {
    let doubtful = hsms.iter().filter(|hsm| matches!(is_served(hsm), Ok(false)) && is_address_taken(hsm));
    let names: Vec<_> = doubtful.map(|hsm| hsm.to_string_lossy()).collect();
    if !names.is_empty() {
        report(&format!(
            "hsmd: warning: {}: stopped, but the address is in use, perhaps by another cluster. {RESCUE_FIRST}",
            names.join(", ")
        ));
    }
}

pub(super) fn is_address_taken(hsm: &Path) -> bool {
    read_settings(hsm).is_ok_and(|settings| is_in_use(settings.listen))
}

/// Calls `create`. If that fails because an address is taken, and the address becomes free before the timeout, calls it
/// again. `address_of` returns the address of such an error.
pub(super) fn retry_when_free<T, E>(
    create: impl Fn() -> Result<T, E>,
    address_of: fn(&E) -> Option<SocketAddr>,
) -> Result<T, E> {
    let deadline = Instant::now() + TIMEOUT;
    loop {
        let result = create();
        let Some(address) = result.as_ref().err().and_then(address_of) else { return result };
        if !wait_until(deadline, || !is_in_use(address)) {
            return result;
        }
    }
}

/// Returns whether the condition has come true before the deadline.
fn wait_until(deadline: Instant, condition: impl Fn() -> bool) -> bool {
    while Instant::now() < deadline {
        if condition() {
            return true;
        }
        thread::sleep(POLL_INTERVAL);
    }
    false
}
