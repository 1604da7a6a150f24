//! Finds out which member each HSM directory on this host belongs to.
//!
//! The settings list the members, but not their directories. Normally the position tells: in the order of their node
//! IDs, the members have `hsm0`, `hsm1` and so on, without the names in `removed.json`. But that file lacks a removal
//! that was made on another host. If node 1 of four was removed there, the positions pair `hsm2` with node 3.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use super::backup::read_hsm;
use crate::storage::directory::{DirectoryError, numbered_directories, read_settings};
use crate::storage::removed::{MemberEntry, Removed};
use crate::storage::settings::Settings;
use protocol::device::Member;

/// The HSM directories in a cluster's directory, except for those of removed members.
pub(super) struct LocalHsms(Vec<LocalHsm>);

struct LocalHsm {
    name: String,
    node_id: Option<u32>,
    /// Whether the node ID is the store's. Otherwise the settings only suggest that ID.
    is_id_from_store: bool,
}

impl LocalHsm {
    fn read(name: String, directory: &Path) -> Self {
        let stored = read_hsm(directory).ok().map(|hsm| hsm.identity().node_id);
        let node_id = match read_settings(directory) {
            // The store is unreadable, or belongs to no member, as when it was copied from a clone.
            Ok(settings) if settings.members.iter().all(|member| Some(member.node_id) != stored) => {
                node_id_by_address(&settings).or(stored)
            }
            Ok(_) | Err(_) => stored,
        };
        Self { name, node_id, is_id_from_store: stored.is_some() && node_id == stored }
    }
}

impl LocalHsms {
    /// Reads the directories. Those in `foreign` have another cluster's HSMs, whose node IDs mean nothing here, so they
    /// count as unreadable.
    pub(super) fn read(
        cluster: &Path,
        removed: &Removed,
        foreign: &[PathBuf],
    ) -> Result<Self, DirectoryError> {
        let mut hsms = Vec::new();
        for directory in numbered_directories(cluster)? {
            let name = directory.file_name().unwrap_or_default().to_string_lossy().into_owned();
            if foreign.contains(&directory) {
                hsms.push(LocalHsm { name, node_id: None, is_id_from_store: false });
            } else if removed.find(&name).is_none() {
                hsms.push(LocalHsm::read(name, &directory));
            }
        }
        Ok(Self(hsms))
    }

    /// Returns whether the directories show that an entry is wrong: its member is in another directory, or its
    /// directory has another HSM.
    pub(super) fn contradict(&self, entries: &[MemberEntry]) -> bool {
        let is_same_directory = |hsm: &LocalHsm, entry: &MemberEntry| hsm.name == entry.directory;
        let is_same_node = |hsm: &LocalHsm, entry: &MemberEntry| hsm.node_id == Some(entry.member.node_id);
        let is_confirmed = |entry: &MemberEntry| {
            self.0.iter().any(|hsm| is_same_directory(hsm, entry) && is_same_node(hsm, entry))
        };

        self.0.iter().any(|hsm| match entries.iter().find(|entry| is_same_node(hsm, entry)) {
            // If the entry's directory has the right HSM, any other directory with that HSM is only a copy.
            Some(entry) => !is_confirmed(entry),
            None => hsm.node_id.is_some() && entries.iter().any(|entry| is_same_directory(hsm, entry)),
        })
    }

    /// Returns whether the store in the directory with this name tells which member the directory belongs to.
    pub(super) fn is_identified(&self, name: &str) -> bool {
        self.0
            .iter()
            .any(|hsm| hsm.name == name && hsm.is_id_from_store && self.unique_node_id(hsm).is_some())
    }

    /// Gives each entry the directory that has the entry's node ID.
    ///
    /// The directories of the remaining entries can only be guessed. The local directories without a node ID come
    /// first, so that their settings are updated too.
    pub(super) fn pair(&self, entries: &mut [MemberEntry], removed: &Removed) {
        let unknown =
            self.0.iter().filter(|hsm| self.unique_node_id(hsm).is_none()).map(|hsm| hsm.name.clone());
        let elsewhere = removed.directories().filter(|name| self.0.iter().all(|hsm| hsm.name != *name));
        let mut guesses = unknown.chain(elsewhere);

        for entry in entries {
            let local = self.0.iter().find(|hsm| self.unique_node_id(hsm) == Some(entry.member.node_id));
            entry.directory = match local {
                Some(hsm) => hsm.name.clone(),
                None => guesses.next().unwrap_or_default(),
            };
        }
    }

    /// Returns an HSM's node ID, unless another directory has that ID too. One of the two directories then has copies
    /// of the other's files, so the ID does not tell which of them is the member.
    fn unique_node_id(&self, hsm: &LocalHsm) -> Option<u32> {
        let is_shared = self.0.iter().any(|other| other.name != hsm.name && other.node_id == hsm.node_id);
        if is_shared { None } else { hsm.node_id }
    }
}

/// Returns the node ID of the member whose address is exactly the one on which the HSM with these settings listens.
fn node_id_by_address(settings: &Settings) -> Option<u32> {
    let address = |member: &Member| Some(SocketAddr::new(member.hostname.parse().ok()?, member.port));
    settings
        .members
        .iter()
        .find(|member| address(member) == Some(settings.listen))
        .map(|member| member.node_id)
}
