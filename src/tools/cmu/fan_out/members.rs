//! Reports the cluster members that a command has not reached, because the configuration lacks them.
//!
//! AWS's procedure for cloned clusters lists one HSM of each cluster. HSMs replicate keys but not users, and an HSM
//! that lacks a key's owner never receives the key. A command can therefore succeed on every configured server and
//! still leave a cluster half synchronized.

use std::sync::Arc;

use serde_json::json;

use crate::tools::cmu::Session;
use crate::tools::sdk3::format_address;
use client::cluster::{MissedMembers, UnlistedMembers, all_unlisted};
use files::config::Config;
use protocol::device::Member;

impl Session<'_> {
    /// Returns the members that the configuration lacks at startup, for the caller to warn of.
    pub(crate) fn unlisted_at_startup(&mut self, config: &Config) -> Vec<UnlistedMembers> {
        let unlisted = self.wait(async |cluster, _| all_unlisted(cluster, config).await);
        with_unique_names(self, unlisted)
    }
}

/// Records the members of a lasting cluster that a global change of users has missed. `done` has the numbers of the
/// servers that have just made the change. Server mode and a disabled entry leave members out on purpose.
pub(super) fn record_missed_members(session: &mut Session<'_>, command: &str, done: &[usize]) {
    if !session.is_lasting || session.pinned.is_some() {
        return;
    }

    let missed = session.missed_members(done);
    record_missed(session, command, &missed, "on that server");
}

/// Records the members of the destinations' clusters that a copy of all users has missed.
pub(in crate::tools::cmu) fn record_members_without_copy(
    session: &mut Session<'_>,
    command: &str,
    destinations: &[usize],
) {
    let is_destination = |member: &usize| destinations.contains(member);
    let asked =
        Vec::from_iter(session.clusters().into_iter().filter_map(|it| it.into_iter().find(is_destination)));
    let config = session.config_with_disabled_entries();
    let missed = session
        .without_fault_count(async |cluster| MissedMembers::of_servers(cluster, &config, &asked).await);
    record_missed(session, command, &missed, "in that session");
}

/// `place` says where to repeat the command.
fn record_missed(session: &mut Session<'_>, command: &str, missed: &MissedMembers, place: &str) {
    for (source, member) in &missed.members {
        let address = format_address(&member.hostname, member.port);
        let fact = format!("{command} was not done on {address}, which is in the cluster of server {source}");
        if missed.are_disabled {
            session
                .console
                .warn(&format!("{fact}; a disabled entry of the configuration is taken to stand for it"));
        } else {
            session.tally.note_missed_member(format!(
                "{fact} but not in the configuration; start the console with --all-members, and repeat the command \
                 {place}"
            ));
        }
    }
    record_unlisted(session, missed.members.iter().map(|(_, member)| member));
}

/// Adds members to the command's JSON object, if there are any.
fn record_unlisted<'m>(session: &mut Session<'_>, members: impl Iterator<Item = &'m Member>) {
    let row = |member: &Member| json!({ "node_id": member.node_id, "hostname": member.hostname, "port": member.port });
    let rows: Vec<_> = members.map(row).collect();
    if !rows.is_empty() {
        session.tally.add_json_field("unlisted_members", || rows.into());
    }
}

/// Warns about members that are not in the configuration. `verdict` says what the command has not done on them,
/// such as `Not compared`.
pub(in crate::tools::cmu) fn warn_of_unlisted(session: &mut Session<'_>, verdict: &str) {
    if !session.wants_diagnostics() {
        return;
    }
    let config = session.cluster.addresses();
    let unlisted = session.watched(async |cluster| all_unlisted(cluster, &config).await);
    let unlisted = with_unique_names(session, unlisted);
    for cluster in &unlisted {
        let members = cluster.members.iter().map(|member| format_address(&member.hostname, member.port));
        session.console.warn(&format!(
            "{verdict}: {}, in the cluster of {} but not in the configuration; start the console with --all-members",
            members.collect::<Vec<_>>().join(", "),
            cluster.asked.name
        ));
    }
    record_unlisted(session, unlisted.iter().flat_map(|cluster| &cluster.members));
}

/// Makes the names in a warning unambiguous.
///
/// A warning identifies a cluster by the name of the server that was `asked` for its members. Several servers can have
/// that name, as when an entry of the configuration was copied for a clone. The name is then replaced with the server's
/// number and address, as in `server 1(10.0.2.9)`.
///
/// If only the `hostname` of an entry was edited for a clone, its name may be unique, but is still an address of the
/// original cluster. So among several clusters, a name that differs from `hostname` is shown after the number and
/// address, as in `server 1(10.0.2.9) named 10.0.1.9`.
fn with_unique_names(session: &Session<'_>, mut unlisted: Vec<UnlistedMembers>) -> Vec<UnlistedMembers> {
    let servers = session.cluster.servers();
    let has_several_clusters = session.clusters().len() > 1;
    for UnlistedMembers { asked, .. } in &mut unlisted {
        let Some(server) = servers.iter().find(|server| Arc::ptr_eq(&server.dial(), asked)) else { continue };
        let location = format!("server {}({})", server.number(), format_address(&asked.hostname, asked.port));

        let is_name_shared = servers.iter().filter(|other| other.name() == asked.name).count() > 1;
        if is_name_shared {
            Arc::make_mut(asked).name = location;
        } else if has_several_clusters && asked.name != asked.hostname {
            Arc::make_mut(asked).name = format!("{location} named {}", server.name());
        }
    }
    unlisted
}
