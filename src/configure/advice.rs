//! Advice about HSMs that a configuration lacks.

use std::path::Path;

use super::CONSOLE_FILE;
use client::cluster::{Clusters, Unlisted};
use files::config::ConfigError;
use protocol::message::PORT;

/// One line with their names and how to add them. The command that does it would remove the HSMs of other clusters.
#[must_use]
pub fn advice(path: &Path, unlisted: &Unlisted) -> String {
    let names = unlisted.members.iter().map(|member| match member.port {
        PORT => member.hostname.clone(),
        port => format!("{}:{port}", member.hostname),
    });
    let names = names.collect::<Vec<_>>().join(", ");
    if unlisted.clusters == Clusters::Several {
        let asked = &unlisted.asked.name;
        return format!(
            "the cluster of {asked} has HSMs that {} lacks: {names}; add them to its servers",
            path.display()
        );
    }
    let command = update_command(path, &unlisted.asked.hostname, Some(unlisted.asked.port));
    format!("the cluster has HSMs that {} lacks: {names}; `{command}` adds them", path.display())
}

/// The command that writes the HSMs into the configuration which the cluster of this HSM has.
#[must_use]
pub fn update_command(path: &Path, hostname: &str, port: Option<u16>) -> String {
    let mut command = format!("configure --cmu {hostname}");
    if let Some(port) = port.filter(|port| *port != PORT) {
        command.push_str(&format!(" --port {port}"));
    }
    if path != Path::new(CONSOLE_FILE) {
        command.push_str(&format!(" --cmu-config {}", path.display()));
    }
    command
}

/// Why a configuration cannot be read; for a missing one, with the ways to get one.
#[must_use]
pub fn no_config(error: &ConfigError) -> String {
    match error {
        ConfigError::Unreadable(file) if file.is_missing() => format!(
            "{error}\n\
             `hsmd cluster init --dir DIR` creates a cluster with its configuration files, and `configure --cluster DIR` \
             installs them; to try the program without one, pass --dev 3"
        ),
        _ => error.to_string(),
    }
}
