//! Notices if the configuration in a cluster's directory has led to another cluster.
//!
//! A clone has its source's certificate. If both have the same addresses, the one that runs answers the clients of
//! both, and only its cluster ID gives that away. The session goes on after the warning, because people also use an old
//! configuration for a restored cluster on purpose.
//!
//! A copy of a cluster's directory even has its original's cluster ID. The only sign is then that a server answers
//! although the copy's own HSM is stopped.

use std::net::{SocketAddr, ToSocketAddrs, UdpSocket};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Once};

use super::covers;
use super::dev::is_stopped;
use crate::tools::Tool;
use crate::ui;
use client::cluster::{Cluster, Server};
use hsmd::serving::socket::is_served;
use hsmd::storage::directory::{cluster_id, present_hsm_directories, read_cluster_name, read_settings};

/// The cluster in whose directory a configuration file lies.
#[derive(Clone)]
pub(crate) struct ExpectedCluster {
    directory: PathBuf,
    hsms: Vec<PathBuf>,
    /// All copies share this, so that a program with many sessions warns once.
    warning: Arc<Once>,
}

impl ExpectedCluster {
    /// Returns `None` unless the configuration file has HSMs beside it.
    pub(crate) fn of(config: &Path) -> Option<Self> {
        let directory = config.canonicalize().ok()?.parent()?.to_owned();
        let hsms = present_hsm_directories(&directory);
        (!hsms.is_empty()).then(|| Self { directory, hsms, warning: Arc::new(Once::new()) })
    }

    /// Warns if one of a tool's servers has the address of a member, but is not that member.
    pub(crate) fn warn_of_other_cluster(&self, tool: Tool, connected: &Cluster) {
        let servers = connected.servers();
        let directory = self.directory.display();
        let warning = if let Some(server) = servers.iter().find(|server| self.is_displaced_by(server)) {
            format!(
                "{server} is not an HSM of {directory}; a clone or another related cluster has its address, and \
                 commands go to that cluster"
            )
        } else if let Some(server) = servers.iter().find(|server| self.answers_for_stopped_hsm(server)) {
            format!(
                "{server} answers, but does not run from {directory}; if that directory is a copy, commands go to its \
                 original"
            )
        } else {
            return;
        };
        self.warning.call_once(|| {
            ui::report(&ui::make_safe_for_expect(&format!("{}: warning: {warning}", tool.name())));
        });
    }

    /// Returns whether a server on this host has an address that belongs only to HSMs of the directory that are known
    /// to be stopped. A server on another host runs from a directory there, so this directory tells nothing about it.
    fn answers_for_stopped_hsm(&self, server: &Server) -> bool {
        let is_certainly_stopped = |hsm: &PathBuf| matches!(is_served(hsm), Ok(false)) && is_stopped(hsm);
        if server.cluster_id().is_none() || !self.hsms.iter().any(is_certainly_stopped) {
            return false;
        }

        // A socket can be bound only to an address of this host.
        let is_local = |address: &SocketAddr| UdpSocket::bind((address.ip(), 0)).is_ok();
        let dial = server.dial();
        let addresses = (dial.hostname.as_str(), dial.port).to_socket_addrs().into_iter().flatten();
        let local: Vec<SocketAddr> = addresses.filter(is_local).collect();
        let would_listen_there = |hsm: &&PathBuf| {
            read_settings(hsm)
                .is_ok_and(|settings| local.iter().any(|address| covers(settings.listen, *address)))
        };
        let mut owners = self.hsms.iter().filter(would_listen_there).peekable();
        owners.peek().is_some() && owners.all(is_certainly_stopped)
    }

    fn is_displaced_by(&self, server: &Server) -> bool {
        let Some(id) = server.cluster_id() else { return false };
        let mut readable_hsms = Vec::new();
        for hsm in &self.hsms {
            match read_cluster_name(hsm) {
                Ok(name) if cluster_id(&name) == id => return false,
                Ok(_) => readable_hsms.push(hsm),
                Err(_) => {}
            }
        }

        // The user may have added a clone's servers to the file, so only the members' addresses count.
        let dial = server.dial();
        let settings = readable_hsms.into_iter().filter_map(|hsm| read_settings(hsm).ok());
        settings.flat_map(|it| it.members).any(|it| it.hostname == dial.hostname && it.port == dial.port)
    }
}
