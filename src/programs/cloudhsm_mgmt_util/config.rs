//! Loads the console's configuration file, and warns about it at startup.

use std::path::Path;

use client::cluster::{Clusters, Server, all_unlisted, with_all_members};
use files::config::Config;
use tokio::runtime::Builder;

use super::arguments::Arguments;
use super::{PROGRAM, text};
use crate::cmu::Session;
use crate::configure::{advice, describe_config_error};
use crate::console;

/// Loads the file. With `--all-members`, unlisted members are appended to its servers.
pub(super) fn load(path: &Path, arguments: &Arguments) -> Result<Config, String> {
    let config = Config::load(path).map_err(|error| describe_config_error(&error))?;
    console::warn(PROGRAM, config.warnings());
    Ok(if arguments.all_members {
        let runtime = Builder::new_current_thread().enable_all().build().map_err(text)?;
        runtime.block_on(with_all_members(&config, arguments.session.limits()))
    } else {
        config
    })
}

/// Warns about servers that have the same name, and about unlisted members, which no change would reach.
pub(super) fn warn(session: &mut Session<'_>, config: &Config, path: &Path) {
    let servers = session.cluster.servers();
    for server in servers {
        let first = servers.iter().find(|first| first.name() == server.name());
        // Servers without a `name` use their host name, which HSMs on several ports of one host legitimately share.
        let is_named =
            |first: &&Server| [*first, server].iter().any(|server| server.name() != server.dial().hostname);
        if let Some(first) = first.filter(|first| first.number() < server.number()).filter(is_named) {
            console::report(&format!(
                "{PROGRAM}: servers {} and {} of {} have the same name, {}; check their hostnames",
                first.number(),
                server.number(),
                path.display(),
                server.name()
            ));
        }
    }
    for unlisted in session.wait(async |cluster, _| all_unlisted(cluster, config).await) {
        let option = if unlisted.clusters == Clusters::Several { ", or pass --all-members" } else { "" };
        console::report(&format!("{PROGRAM}: {}{option}", advice(path, &unlisted)));
    }
}
