//! Notifications for systemd's `Type=notify` and `WatchdogSec`. Nothing is sent unless `NOTIFY_SOCKET` is set.

use std::ffi::OsStr;
#[cfg(target_os = "linux")]
use std::os::linux::net::SocketAddrExt;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::time::Duration;
use std::{env, io, net};

use sd_notify::NotifyState::{self, Ready, Status, Stopping, Watchdog};
use tokio::time::sleep;

use hsmd::serving::probe::{Probe, sample_all};

/// The pause between two probes while an HSM does not respond.
const RETRY_INTERVAL: Duration = Duration::from_millis(500);

/// Reports that all HSMs are listening. `hsms` is their number.
pub fn ready(hsms: usize) {
    notify(&[Ready, Status(&format!("HSMs listening: {hsms}"))]);
}

/// Reports that the API service and its HSMs are listening.
pub fn ready_at(address: net::SocketAddr) {
    notify(&[Ready, Status(&format!("serving on {address}"))]);
}

/// Reports that shutdown has begun.
pub fn stopping() {
    notify(&[Stopping, Status("finishing open calls")]);
}

/// Feeds the watchdog while every running HSM responds. Returns at once if there is no watchdog, and otherwise never.
///
/// `running` returns a probe for each HSM that is running at that moment. If one HSM hangs, on its disk for example,
/// the watchdog is not fed, and systemd restarts the whole process.
pub async fn keep_watchdog(running: impl Fn() -> Vec<Probe>) {
    let Some(limit) = sd_notify::watchdog_enabled().filter(|limit| !limit.is_zero()) else { return };
    // Notify twice in each period, as systemd recommends, so that a notification may be late.
    let interval = limit / 2;
    loop {
        if !all_respond(&running()).await {
            tracing::warn!("an HSM does not answer: the service manager's watchdog is not fed");
            // More than half of the period is over, so a probe after another whole interval would come too late.
            loop {
                sleep(interval.min(RETRY_INTERVAL)).await;
                if all_respond(&running()).await {
                    break;
                }
            }
        }
        notify(&[Watchdog]);
        sleep(interval).await;
    }
}

async fn all_respond(hsms: &[Probe]) -> bool {
    sample_all(hsms).await.iter().all(|sample| sample.status.is_some())
}

fn notify(states: &[NotifyState<'_>]) {
    let Some(socket) = env::var_os("NOTIFY_SOCKET") else { return };
    if let Err(error) = send(&socket, states) {
        tracing::warn!(%error, "cannot notify the service manager");
    }
}

/// Sends a notification. `sd_notify::notify` is not used because it mistakes an abstract socket's `@name` for a path.
fn send(socket: &OsStr, states: &[NotifyState<'_>]) -> io::Result<()> {
    let address = match socket.as_bytes().strip_prefix(b"@") {
        #[cfg(target_os = "linux")]
        Some(name) => SocketAddr::from_abstract_name(name)?,
        _ => SocketAddr::from_pathname(socket)?,
    };
    let text: String = states.iter().map(|state| format!("{state}\n")).collect();
    UnixDatagram::unbound()?.send_to_addr(text.as_bytes(), &address).map(drop)
}
