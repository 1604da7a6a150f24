//! Explains on standard error why a session did not start. Standard output has only the lines that AWS's own
//! `cloudhsm_mgmt_util` prints, which give no reason.

use std::collections::BTreeSet;
use std::path::Path;

use client::cluster::{Cluster, Dial, DiscoveryError, Server};
use files::config::ServerConfig;

use crate::configure::update_command;
use crate::tools::advice::start_advice;
use crate::ui::make_safe_for_expect;

/// Returns one line for each reason, and then the advice. `config` is the path of the configuration file, if there is
/// one.
pub(crate) fn explain(cluster: &Cluster, config: Option<&Path>) -> Vec<String> {
    if let Some((one, other)) = cluster.duplicate_servers() {
        return vec![format!("{one} and {other} are the same HSM")];
    }
    let (reached, missing): (Vec<_>, Vec<_>) =
        cluster.servers().iter().partition(|server| server.is_connected());
    let mut lines = reasons(&missing);
    // The reason of a server whose address has led to the wrong HSM includes the remedy.
    if missing.iter().any(|server| server.is_misdirected()) {
        return lines;
    }
    match reached.first() {
        None => lines.extend(advice_for_total_outage(&missing, config)),
        Some(reached) => {
            lines.extend(advice_to_start(&missing));
            lines.push(advice_to_go_without(&missing, reached, config));
        }
    }
    lines
}

/// Describes why the client could not get the list of the cluster's members. `seeds` are the servers of the client's
/// configuration. If a server has not responded, advice on starting the HSMs may follow.
pub(crate) fn of_discovery(error: &DiscoveryError, seeds: &[ServerConfig]) -> String {
    let dial = seeds.first().and_then(|server| Dial::new(server).ok());
    if let DiscoveryError::Silent { reason, .. } = error
        && let Some(advice) = dial.and_then(|dial| start_advice(&dial, [reason.as_str()]))
    {
        return format!("{error}\n{advice}");
    }
    error.to_string()
}

/// Returns one line for each distinct reason, with the servers that are unreachable for that reason.
fn reasons(missing: &[&Server]) -> Vec<String> {
    let mut reasons: Vec<(&str, Vec<String>)> = Vec::new();
    for server in missing {
        match reasons.iter_mut().find(|(reason, _)| *reason == server.down_reason()) {
            Some((_, names)) => names.push(server.to_string()),
            None => reasons.push((server.down_reason(), vec![server.to_string()])),
        }
    }
    let line =
        |(reason, names): (&str, Vec<String>)| format!("{} cannot be reached: {reason}", names.join(", "));
    reasons.into_iter().map(line).collect()
}

/// Returns what to do if all servers are `missing`.
fn advice_for_total_outage(missing: &[&Server], config: Option<&Path>) -> Option<String> {
    let dial = missing.first()?.dial();
    let start = start_advice(&dial, missing.iter().map(|server| server.down_reason()))?;
    // Under `hsmd exec`, `configure` would be refused by the same lasting cluster.
    let Some(path) = config.filter(|_| dial.exec_run().is_none()) else { return Some(start) };
    let command = update_command(path, "<address of an HSM>", Some(dial.port));
    Some(format!("{start}; if {} is out of date, `{command}` rewrites it", path.display()))
}

/// Returns the advice to start those of the `missing` servers that may be stopped, once for each of their clusters.
fn advice_to_start(missing: &[&Server]) -> BTreeSet<String> {
    let advice = missing.iter().filter_map(|server| start_advice(&server.dial(), [server.down_reason()]));
    advice.map(|line| make_safe_for_expect(&line)).collect()
}

/// Returns how to do without the `missing` servers. `reached` is one of the servers that did connect.
fn advice_to_go_without(missing: &[&Server], reached: &Server, config: Option<&Path>) -> String {
    let (them, are) = if missing.len() == 1 { ("it", "it is") } else { ("them", "they are") };
    let skip_advice = format!("--allow-unreachable starts without {them}");
    let Some(path) = config else { return skip_advice };
    let dial = reached.dial();
    let command = update_command(path, &dial.hostname, Some(dial.port));
    // The command runs `configure`, which writes every member of the cluster into the file, even a lost HSM. So the
    // lost HSMs must be removed from the cluster first.
    format!(
        "{skip_advice}; if {are} gone for good, first remove {them} from the cluster (`hsmd cluster remove-member`); then \
         `{command}` replaces the file's servers with the HSMs of that one cluster"
    )
}
