//! Warns about cluster members that a command has not reached.
//!
//! AWS's procedure for cloned clusters lists one HSM of each cluster. HSMs replicate keys but not users, and an HSM
//! that lacks a key's owner never receives the key. A command can therefore succeed on every configured server and
//! still leave a cluster half synchronized.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use serde_json::json;

use crate::cmu::Session;
use crate::cmu::arguments::user_ref::UserRef;
use crate::cmu::compare::format_servers;
use crate::cmu::transfer::route::CopyRoute;
use client::cluster::{
    Dial, Peers, Server, UnlistedMembers, all_unlisted, authenticated_users, peers, peers_of_each,
};
use files::config::{Config, ServerConfig};
use protocol::masked::InsertOutcome;
use protocol::message::PORT;
use protocol::user::{ListUsers, UserId, UserRow};

/// The time to wait for a member before warning without its response.
const TIMEOUT: Duration = Duration::from_secs(2);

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

/// Warns about other members of the destination's cluster that still lack a copied user. `id` is the user's ID on the
/// source.
pub(in crate::cmu) fn warn_of_missing_user(
    session: &mut Session<'_>,
    route: CopyRoute,
    id: UserId,
    inserted: &InsertOutcome<UserId>,
) {
    if !session.wants_diagnostics() {
        return;
    }

    let config = session_config(session);
    let Peers { mut listed, unlisted } =
        session.watched(async |cluster| peers(cluster, &config, route.destination).await);
    listed.retain(|number| *number != route.source);
    if listed.is_empty() && unlisted.is_empty() {
        return;
    }

    let users = session.reply(route.source, ListUsers).unwrap_or_default();
    let Some(user) = UserRef::Id(id).find(&users) else { return };
    let copy = format!("syncUser {}", UserRef::naming(user, &users));
    let name = UserRef::exactly(user.user_type, &user.name);

    let dials: Vec<_> =
        listed.iter().filter_map(|number| Some(Dial::clone(&*session.server(*number)?.dial()))).collect();
    let found = listed.iter().zip(look_up_user_on_each(session, &dials, &name));
    let lacking: Vec<usize> =
        found.filter(|(_, has)| *has == Some(false)).map(|(number, _)| *number).collect();
    if !lacking.is_empty() {
        let lines: Vec<_> = lacking.iter().map(|number| format!("{copy} {number}")).collect();
        session.console.warn(&format!(
            "{name} is still missing on {}: {}",
            format_servers(&lacking),
            lines.join(", then ")
        ));
    }

    for (dial, has) in unlisted.iter().zip(look_up_user_on_each(session, &unlisted, &name)) {
        let state = match (has, inserted) {
            (Some(false), _) => "is still missing",
            (None, _) => "may be missing",
            // Comparing the credentials would need a login.
            (Some(true), InsertOutcome::Replaced(_)) => "may have other credentials",
            (
                Some(true),
                InsertOutcome::Created(_) | InsertOutcome::Equal(_) | InsertOutcome::Differs(..),
            ) => continue,
        };
        session.console.warn(&format!(
            "{name} {state} on {}, in the cluster of server {} but not in the configuration; start the console with \
             --all-members, and log in\n\
             Its startup line that begins with E2E shows the number of that server. Copy in server mode: server {}, \
             then {copy} <server-number>",
            format_address(&dial.hostname, dial.port),
            route.destination,
            route.source
        ));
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

/// Returns whether each HSM has the user, or `None` if it does not respond. This uses separate connections, so that a
/// hung member costs neither the request timeout nor a login.
fn look_up_user_on_each(session: &mut Session<'_>, dials: &[Dial], user: &UserRef) -> Vec<Option<bool>> {
    let lists = session.watched(async |_| authenticated_users(dials, TIMEOUT).await);
    let has = |users: Vec<UserRow>| user.find(&users).is_some();
    lists.into_iter().map(|users| users.map(has)).collect()
}

/// Returns the addresses of the session's servers, which exclude entries that the file disables.
fn session_config(session: &Session<'_>) -> Config {
    let dials = session.cluster.servers().iter().map(Server::dial);
    Config::of(dials.map(|dial| ServerConfig::new(&dial.hostname, dial.port, Path::new(""))))
}

fn format_address(hostname: &str, port: u16) -> String {
    if port == PORT { hostname.to_owned() } else { format!("{hostname}:{port}") }
}
