//! Finds out which user of this machine has opened a connection to the API.
//!
//! TCP does not carry that information. But without credentials, the API listens only on a loopback address, so the
//! caller's own socket is on this machine, too. Linux knows the user who has created each socket.

use std::net::SocketAddr;

use rustix::process::{Uid, geteuid};

use super::socket_owner::owner_of_socket;
use files::limit;

/// The kernel's default for the overflow user. A systemd unit may hide the file that has the real value.
const DEFAULT_OVERFLOW_USER: u32 = 65534;

/// Who has opened a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::api) enum Caller {
    /// The user who runs the service, or root.
    ServiceUser,
    /// Another user, or a user who is not known.
    Other,
}

impl Caller {
    /// Identifies the caller of the connection from `client` to `server`. This function blocks.
    pub(in crate::api) fn of(client: SocketAddr, server: SocketAddr) -> Self {
        match owner_of_socket(client, Some(server)) {
            Some(user) if user == geteuid() || user.is_root() => Self::ServiceUser,
            Some(_) | None => Self::Other,
        }
    }
}

/// Returns whether this system tells who has opened a connection, which macOS does not. The test is whether the system
/// names this process's user as the owner of the API's own listening socket.
#[must_use]
pub fn can_identify_callers(listener: SocketAddr) -> bool {
    owner_of_socket(listener, None) == Some(geteuid()) && !stands_for_unmapped_users(geteuid())
}

/// Returns whether other users appear under this user's ID. In a user namespace, Linux shows every user whom the
/// namespace does not map as the *overflow user*, who is usually `nobody`.
fn stands_for_unmapped_users(user: Uid) -> bool {
    let read = |path| String::from_utf8(files::read_regular(path, limit::CONFIG).ok()?).ok();
    let setting = read("/proc/sys/kernel/overflowuid").unwrap_or_default();
    let overflow_user = setting.trim().parse().unwrap_or(DEFAULT_OVERFLOW_USER);
    // A kernel without user namespaces has no map.
    let Some(map) = read("/proc/self/uid_map") else { return false };

    // Each line of the map ends with the length of a range. Outside any namespace, the line is `0 0 4294967295`.
    let lengths = map.lines().filter_map(|line| line.split_whitespace().last()?.parse::<u64>().ok());
    user.as_raw() == overflow_user && lengths.sum::<u64>() < u64::from(u32::MAX)
}
