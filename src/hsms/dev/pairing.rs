//! Decides which HSM directory belongs to each server of a development cluster's configuration.
//!
//! A server's number is not always that of its directory. If the second of three entries is disabled, server 1 is the
//! HSM in `hsm2`, and the HSM in `hsm1` does not run.

use std::path::{Path, PathBuf};

use files::config::{Config, ServerConfig};
use hsmd::storage::directory::read_settings;

/// An enabled server, and its HSM.
pub(super) struct Pair<'a> {
    pub(super) server: &'a ServerConfig,
    pub(super) directory: &'a Path,
    /// The position of the directory among those of all HSMs.
    pub(super) position: usize,
}

/// Returns the enabled servers in their order, each with its directory among `hsms`.
pub(super) fn pair<'a>(config: &'a Config, hsms: &'a [PathBuf]) -> Vec<Pair<'a>> {
    let with_addresses = |addresses: Vec<(String, u16)>| -> Vec<Pair<'a>> {
        let find = |server: &'a ServerConfig| {
            let position = addresses.iter().position(|(hostname, port)| server.is_at(hostname, *port))?;
            Some(Pair { server, directory: hsms.get(position)?, position })
        };
        config.servers().filter_map(find).collect()
    };

    let pairs = with_addresses(addresses_in_settings(hsms).unwrap_or_default());
    if pairs.len() == config.servers().count() {
        return pairs;
    }
    // The configuration has other addresses than the HSMs' settings, such as host names. Its entries are then taken to
    // be in the order of the directories.
    with_addresses(addresses_in_config(config))
}

/// Returns the address of each HSM, or `None` if the settings of an HSM cannot be read.
fn addresses_in_settings(hsms: &[PathBuf]) -> Option<Vec<(String, u16)>> {
    let address = |hsm: &PathBuf| {
        let listen = read_settings(hsm).ok()?.listen;
        Some((listen.ip().to_string(), listen.port()))
    };
    hsms.iter().map(address).collect()
}

/// Returns the addresses of all entries, including the disabled ones. An address that is listed twice counts once.
fn addresses_in_config(config: &Config) -> Vec<(String, u16)> {
    let mut addresses = Vec::new();
    for entry in config.entries() {
        let address = (entry.hostname.clone(), entry.port);
        if !addresses.contains(&address) {
            addresses.push(address);
        }
    }
    addresses
}
