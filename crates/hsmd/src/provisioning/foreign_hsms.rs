//! Finds the directories of a cluster that have an HSM of another cluster, such as one that was copied from a clone.
//!
//! No file records which cluster a cluster's directory is for. There are only two signs: most of its HSMs belong to
//! that cluster, and the clients' files lead to it. If these signs decide nothing, or contradict each other, no HSM
//! counts as foreign.

use std::path::{Path, PathBuf};

use crate::storage::directory::{CA, CONFIG, read_cluster_name, read_settings};
use crate::storage::removed::Removed;
use files::config::Config;
use protocol::device::Member;

/// What the files of an HSM say about its cluster.
struct Affiliation<'a> {
    directory: &'a Path,
    cluster_name: Vec<u8>,
    ca: Vec<u8>,
    members: Vec<Member>,
}

/// Returns those of a cluster's `directories` that have a foreign HSM, and warns of each. An HSM with unreadable files
/// is not foreign.
pub(super) fn foreign_directories(
    cluster: &Path,
    directories: &[PathBuf],
    removed: &Removed,
) -> Vec<PathBuf> {
    let is_removed = |directory: &Path| removed.0.iter().any(|entry| directory.ends_with(&entry.directory));
    let current = directories.iter().filter(|directory| !is_removed(directory));
    let hsms: Vec<_> = current.filter_map(|directory| Affiliation::read(directory)).collect();

    let peers = |hsm: &Affiliation<'_>| hsms.iter().filter(|other| !hsm.is_foreign_to(other)).count();
    let outweighs = |hsm: &Affiliation<'_>, other: &Affiliation<'_>| {
        let by_majority = peers(hsm).cmp(&peers(other));
        let by_clients = hsm.fits_clients_of(cluster).cmp(&other.fits_clients_of(cluster));
        by_majority.is_ge() && by_clients.is_ge() && (by_majority.is_gt() || by_clients.is_gt())
    };
    let is_own =
        |hsm: &&Affiliation<'_>| hsms.iter().all(|other| !hsm.is_foreign_to(other) || outweighs(hsm, other));

    let Some(own) = hsms.iter().find(is_own) else { return Vec::new() };
    let foreign = hsms.iter().filter(|hsm| own.is_foreign_to(hsm));
    let foreign: Vec<_> = foreign.map(|hsm| hsm.directory.to_owned()).collect();
    for directory in &foreign {
        tracing::warn!(
            "{}: this HSM belongs to another cluster, so it is neither copied nor edited",
            directory.display()
        );
    }
    foreign
}

impl<'a> Affiliation<'a> {
    fn read(directory: &'a Path) -> Option<Self> {
        let cluster_name = read_cluster_name(directory).ok()?;
        Some(Self {
            directory,
            cluster_name,
            ca: read_ca(directory)?,
            members: read_settings(directory).ok()?.members,
        })
    }

    /// Returns whether two HSMs belong to different clusters. A name alone may differ because its file is damaged. But a
    /// clone also has other node IDs or other addresses, and an unrelated cluster has another CA.
    fn is_foreign_to(&self, other: &Self) -> bool {
        let is_shared = |member: &Member| other.members.contains(member);
        self.cluster_name != other.cluster_name
            && (self.ca != other.ca || !self.members.iter().any(is_shared))
    }

    /// Returns whether the clients' files in a cluster's directory have this HSM's CA, and list one of its members.
    fn fits_clients_of(&self, cluster: &Path) -> bool {
        let Ok(config) = Config::load(&cluster.join(CONFIG)) else { return false };
        let is_listed =
            |member: &Member| config.entries().iter().any(|it| it.is_at(&member.hostname, member.port));
        read_ca(cluster).as_ref() == Some(&self.ca) && self.members.iter().any(is_listed)
    }
}

fn read_ca(directory: &Path) -> Option<Vec<u8>> {
    files::read_regular(directory.join(CA), files::limit::CONFIG).ok()
}
