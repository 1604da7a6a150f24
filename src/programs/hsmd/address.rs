//! Finds the address of a cluster's member, as clients use it.

use hsmd::provisioning::member_list::ListedMember;
use hsmd::storage::directory::member_number;
use protocol::device::Member;

use crate::hsms::dev::temporary_sockets;

/// Returns the address at which clients reach an HSM. Under `hsmd exec`, the member's own address is only a name, and
/// the HSM listens on an ephemeral port.
pub(super) fn address(hsm: &ListedMember, member: &Member) -> String {
    let sockets = temporary_sockets(&hsm.directory).unwrap_or_default();
    match member_number(&hsm.name()).and_then(|number| sockets.get(number as usize)) {
        Some(socket) => socket.to_string(),
        None => format!("{}:{}", member.hostname, member.port),
    }
}
