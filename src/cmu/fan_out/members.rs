//! Warns about cluster members that a command has not reached.
//!
//! AWS's procedure for cloned clusters lists one HSM of each cluster. HSMs replicate keys but not users, and an HSM
//! that lacks a key's owner never receives the key. A command can therefore succeed on every configured server and
//! still leave a cluster half synchronized.

use std::path::Path;
use std::sync::Arc;

use serde_json::json;

use crate::cmu::Session;
use client::cluster::{Server, UnlistedMembers, all_unlisted, peers_of_each};
use files::config::{Config, ServerConfig};
use protocol::message::PORT;

impl Session<'_> {
    /// Returns the members that the configuration lacks at startup. The caller warns of them, so changes warn only of members
    /// that join later.
    pub(crate) fn unlisted_at_startup(&mut self, config: &Config) -> Vec<UnlistedMembers> {
        let unlisted = self.wait(async |cluster, _| all_unlisted(cluster, config).await);
        let members = unlisted.iter().flat_map(|cluster| &cluster.members);
        let members = members.map(|member| ServerConfig::new(&member.hostname, member.port, Path::new("")));
        self.known_members = Some(Config::of(config.entries().iter().cloned().chain(members)));
        with_unique_names(self, unlisted)
    }
}

/// Warns about members that have joined since the console started, and so lack the change that `done` have made.
pub(in crate::cmu) fn warn_of_new_members(session: &mut Session<'_>, command: &str, done: &[usize]) {
    if !session.wants_diagnostics() {
        return;
    }
    let known = session.known_members.clone().unwrap_or_else(|| session_config(session));
    let mut servers = Vec::new();
    for members in session.clusters() {
        // A server that has just responded is unlikely to keep the operator waiting.
        servers.extend(members.into_iter().find(|number| done.contains(number)));
    }
    let peers = session.uncounted(async |cluster| peers_of_each(cluster, &known, &servers).await);
    for (number, peers) in servers.iter().zip(peers) {
        for dial in peers.unlisted {
            session.console.warn(&format!(
                "{command} was not done on {}, a new member of the cluster of server {number}; start the console with \
                 --all-members, and repeat the command on that server",
                format_address(&dial.hostname, dial.port)
            ));
        }
    }
}

/// Warns about members that are not in the configuration. `verdict` says what the command has not done on them.
pub(in crate::cmu) fn warn_of_unlisted(session: &mut Session<'_>, verdict: &str) {
    if !session.wants_diagnostics() {
        return;
    }
    let config = session_config(session);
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
    if !unlisted.is_empty() {
        let members = unlisted.iter().flat_map(|cluster| &cluster.members);
        let rows = members.map(
            |member| json!({ "node_id": member.node_id, "hostname": member.hostname, "port": member.port }),
        );
        session.tally.report("unlisted_members", || rows.collect());
    }
}

/// Names each cluster's server by its number and address, if its `name` alone could mean another one. That happens when an
/// entry is copied for a clone.
fn with_unique_names(session: &Session<'_>, mut unlisted: Vec<UnlistedMembers>) -> Vec<UnlistedMembers> {
    for UnlistedMembers { asked, .. } in &mut unlisted {
        let namesakes: Vec<_> =
            session.cluster.servers().iter().filter(|server| server.name() == asked.name).collect();
        let own = namesakes.iter().find(|server| Arc::ptr_eq(&server.dial(), asked));
        if let Some(server) = own.filter(|_| namesakes.len() > 1) {
            let name = format!("server {}({})", server.number(), format_address(&asked.hostname, asked.port));
            Arc::make_mut(asked).name = name;
        }
    }
    unlisted
}

/// Returns the addresses of the session's servers, which exclude entries that the file disables.
pub(super) fn session_config(session: &Session<'_>) -> Config {
    let dials = session.cluster.servers().iter().map(Server::dial);
    Config::of(dials.map(|dial| ServerConfig::new(&dial.hostname, dial.port, Path::new(""))))
}

pub(super) fn format_address(hostname: &str, port: u16) -> String {
    if port == PORT { hostname.to_owned() } else { format!("{hostname}:{port}") }
}
