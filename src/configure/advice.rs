//! Advice for a configuration that is missing or incomplete.

use std::path::Path;

use super::CONSOLE_FILE;
use crate::sanitize::shell_argument;
use client::cluster::{Clusters, UnlistedMembers};
use files::config::ConfigError;
use protocol::message::PORT;

/// Returns a line that names the unlisted HSMs and says how to add them. With several clusters it suggests no command,
/// because `configure --cmu` would remove the other clusters' HSMs.
#[must_use]
pub fn advice(path: &Path, unlisted: &UnlistedMembers) -> String {
    let names = unlisted.members.iter().map(|member| match member.port {
        PORT => member.hostname.clone(),
        port => format!("{}:{port}", member.hostname),
    });
    let names = names.collect::<Vec<_>>().join(", ");
    if unlisted.clusters == Clusters::Several {
        let source = &unlisted.asked.name;
        return format!(
            "the cluster of {source} has HSMs that {} lacks: {names}; add them to its servers",
            path.display()
        );
    }
    let command = update_command(path, &unlisted.asked.hostname, Some(unlisted.asked.port));
    format!("the cluster has HSMs that {} lacks: {names}; `{command}` adds them", path.display())
}

/// Returns the command that writes all members of this HSM's cluster into the configuration.
#[must_use]
pub fn update_command(path: &Path, hostname: &str, port: Option<u16>) -> String {
    let mut command = format!("configure --cmu {hostname}");
    if let Some(port) = port.filter(|port| *port != PORT) {
        command.push_str(&format!(" --port {port}"));
    }
    if path != Path::new(CONSOLE_FILE) {
        command.push_str(&format!(" --cmu-config {}", shell_argument(path)));
    }
    command
}

/// Describes a configuration error. For a missing file, it also explains how to create one.
#[must_use]
pub fn describe_config_error(error: &ConfigError) -> String {
    match error {
        ConfigError::Unreadable(file) if file.is_missing() => format!(
            "{error}\n\
             `hsmd cluster init --dir DIR` creates a cluster with its configuration files, and `configure --cluster DIR` \
             installs them; to try the program without one, pass --dev 3"
        ),
        _ => error.to_string(),
    }
}
