//! Why a session did not begin, and the way out: standard output has the original's lines, which do not say it.

use std::path::Path;

use client::cluster::{Cluster, Server};
use cloudhsm::configure::update_command;

/// A line for each reason, and one for the way out. `config` is the configuration, if it is in a file.
pub(crate) fn trouble(cluster: &Cluster, config: Option<&Path>) -> Vec<String> {
    if let Some((one, other)) = cluster.duplicate_servers() {
        return vec![format!("{one} and {other} are the same HSM")];
    }
    let (reached, missing): (Vec<_>, Vec<_>) =
        cluster.servers().iter().partition(|server| server.is_connected());
    let mut lines = reasons(&missing);
    lines.extend(way_out(reached.first().copied(), missing.len(), config));
    lines
}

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

fn way_out(reached: Option<&Server>, missing: usize, config: Option<&Path>) -> Option<String> {
    let Some(reached) = reached else {
        let path = config?;
        let command = update_command(path, "<address of an HSM>", None);
        return Some(format!("if {} is out of date, `{command}` writes it anew", path.display()));
    };
    let (them, are) = if missing == 1 { ("it", "it is") } else { ("them", "they are") };
    let goes_on = format!("--allow-unreachable starts without {them}");
    let Some(path) = config else { return Some(goes_on) };
    let dial = reached.dial();
    let command = update_command(path, &dial.hostname, Some(dial.port));
    Some(format!(
        "{goes_on}; if {are} gone for good, `{command}` replaces the file's servers with the HSMs of that one cluster"
    ))
}
