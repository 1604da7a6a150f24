//! `hsmd status`: shows which HSMs of a directory are running.

use std::path::Path;

use files::unreadable;
use hsmd::provisioning::member_list::{ListedMember, MemberDefect, list_members};
use hsmd::serving::socket::is_served;
use hsmd::storage::directory::{DirectoryError, member_number};
use protocol::device::Member;

use super::error::HsmdError;
use super::print;
use crate::hsms::dev::temporary_sockets;

pub(super) const LIMITS: &str = "\
The exit code is 0 if all HSMs run, and otherwise 1.
This is no health check: it sends no request, so an HSM that hangs counts as running.
For the HSMs' health, see `hsmd run --metrics`.";

pub(super) fn run(dir: &Path) -> Result<(), HsmdError> {
    let mut rows = vec![["HSM", "NODE", "ADDRESS", "STATE"].map(str::to_owned)];
    let mut errors = Vec::new();
    let mut stopped = Vec::new();
    for hsm in list_members(dir)? {
        let state = match (&hsm.settings, is_served(&hsm.directory)) {
            (Err(MemberDefect::Missing(_)), _) => "missing",
            (Err(MemberDefect::Foreign(_)), _) => "replaced by another cluster's HSM",
            (_, Err(error)) => {
                errors.push(DirectoryError::from(unreadable(&hsm.directory)(error)).into());
                "unknown"
            }
            (Err(_), Ok(true)) => "running, but its settings are damaged",
            (Err(_), Ok(false)) => "stopped, and its settings are damaged",
            (Ok(_), Ok(true)) => "running",
            (Ok(_), Ok(false)) => {
                stopped.push(hsm.name());
                if hsm.is_address_in_use() { "stopped, but its address is in use" } else { "stopped" }
            }
        };
        rows.push(row(&hsm, state));
        errors.extend(hsm.settings.err().map(HsmdError::from));
    }

    print(&table(&rows))?;
    if !stopped.is_empty() {
        errors.push(HsmdError::NotRunning(stopped));
    }
    HsmdError::of_all(errors)
}

fn row(hsm: &ListedMember, state: &str) -> [String; 4] {
    let [node, address] = match &hsm.entry {
        Some(member) => [member.node_id.to_string(), address(hsm, member)],
        None => ["?", "?"].map(str::to_owned),
    };
    [hsm.name(), node, address, state.to_owned()]
}

/// Returns the address at which clients reach an HSM. Under `hsmd exec`, the member's own address is only a name, and
/// the HSM listens on an ephemeral port.
fn address(hsm: &ListedMember, member: &Member) -> String {
    let sockets = temporary_sockets(&hsm.directory).unwrap_or_default();
    match member_number(&hsm.name()).and_then(|number| sockets.get(number as usize)) {
        Some(socket) => socket.to_string(),
        None => format!("{}:{}", member.hostname, member.port),
    }
}

fn table(rows: &[[String; 4]]) -> String {
    let name_width = rows.iter().map(|[name, ..]| name.len()).max().unwrap_or_default();
    let address_width = rows.iter().map(|[.., address, _]| address.len()).max().unwrap_or_default();
    let line = |[name, node, address, state]: &[String; 4]| {
        format!("{name:name_width$}  {node:5} {address:address_width$}  {state}\n")
    };
    rows.iter().map(line).collect()
}
