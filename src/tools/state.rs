//! The summary of a session that stands beside the prompt: who is logged in, and which servers are down.

use std::collections::BTreeMap;

use super::sdk3::SessionCore;
use client::cluster::Server;

/// Describes the logins on the servers in `scope`, and all servers that are down. `noun` is the tool's word for a server.
pub(super) fn of_servers(session: &mut SessionCore<'_>, scope: &[usize], noun: &str) -> String {
    if session.console.audience().screen.is_some() {
        // Notice connections that were closed since the last command. This sends nothing.
        session.wait(async |cluster, _| cluster.lost(&cluster.server_numbers()).await);
    }
    let (up, down): (Vec<&Server>, Vec<&Server>) =
        session.cluster.servers().iter().partition(|server| server.is_connected());
    let up: Vec<&Server> = up.into_iter().filter(|server| scope.contains(&server.number())).collect();
    let mut logins = BTreeMap::<String, Vec<usize>>::new();
    for server in &up {
        if let Some(user) = server.login() {
            logins.entry(user.to_string()).or_default().push(server.number());
        }
    }
    // The servers are named only if the user is not logged in on all of them, as in `admin(CO) on server 1`.
    let describe_login = |(user, servers): (String, Vec<usize>)| {
        if servers.len() == up.len() {
            user
        } else {
            format!("{user} on {}", format_numbered(noun, &servers))
        }
    };
    let down: Vec<usize> = down.into_iter().map(Server::number).collect();
    summary(logins.into_iter().map(describe_login), &down, noun)
}

/// Joins the parts, as in `admin(CO); servers 1, 2 down`.
pub(super) fn summary(logins: impl IntoIterator<Item = String>, down: &[usize], noun: &str) -> String {
    let down = (!down.is_empty()).then(|| format!("{} down", format_numbered(noun, down)));
    logins.into_iter().chain(down).collect::<Vec<_>>().join("; ")
}

/// Formats a list of servers, as in `server 1` or `nodes 1, 2`.
fn format_numbered(noun: &str, servers: &[usize]) -> String {
    let numbers: Vec<String> = servers.iter().map(usize::to_string).collect();
    format!("{noun}{} {}", if servers.len() == 1 { "" } else { "s" }, numbers.join(", "))
}
