//! Notifies the service manager, as systemd's `Type=notify` and `WatchdogSec` expect. Without `NOTIFY_SOCKET` in the
//! environment nothing is sent.

use std::ffi::OsStr;
#[cfg(target_os = "linux")]
use std::os::linux::net::SocketAddrExt;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::time::Duration;
use std::{env, io, net};

use sd_notify::NotifyState::{self, Ready, Status, Stopping, Watchdog};
use tokio::time::sleep;

use hsmd::serving::probe::{Probe, look_at};

/// All HSMs are listening.
pub fn ready(hsms: usize) {
    notify(&[Ready, Status(&format!("HSMs listening: {hsms}"))]);
}

/// The service listens, and so do its HSMs.
pub fn ready_at(address: net::SocketAddr) {
    notify(&[Ready, Status(&format!("serving on {address}"))]);
}

/// No more connections are accepted.
pub fn stopping() {
    notify(&[Stopping, Status("finishing open calls")]);
}

/// Feeds the watchdog for as long as the engines of all HSMs that run answer; never returns if there is a watchdog. A
/// process in which one HSM hangs, perhaps on its disk, is restarted with all of them.
pub async fn keep_watchdog(running: impl Fn() -> Vec<Probe>) {
    let Some(limit) = sd_notify::watchdog_enabled().filter(|limit| !limit.is_zero()) else { return };
    loop {
        if look_at(&running()).await.iter().all(|sight| sight.status.is_some()) {
            notify(&[Watchdog]);
        } else {
            tracing::warn!("an HSM does not answer: the service manager's watchdog is not fed");
        }
        // Twice in each `WatchdogSec`, as systemd recommends, so that one notification may be late.
        sleep(half(limit)).await;
    }
}

fn half(limit: Duration) -> Duration {
    limit.checked_div(2).unwrap_or(limit)
}

fn notify(states: &[NotifyState<'_>]) {
    let Some(socket) = env::var_os("NOTIFY_SOCKET") else { return };
    if let Err(error) = send(&socket, states) {
        tracing::warn!(%error, "cannot notify the service manager");
    }
}

/// Not by `sd_notify::notify`, which takes the name of an abstract socket, as in `@name`, for a path.
fn send(socket: &OsStr, states: &[NotifyState<'_>]) -> io::Result<()> {
    let address = match socket.as_bytes().strip_prefix(b"@") {
        #[cfg(target_os = "linux")]
        Some(name) => SocketAddr::from_abstract_name(name)?,
        _ => SocketAddr::from_pathname(socket)?,
    };
    let text: String = states.iter().map(|state| format!("{state}\n")).collect();
    UnixDatagram::unbound()?.send_to_addr(text.as_bytes(), &address).map(drop)
}
