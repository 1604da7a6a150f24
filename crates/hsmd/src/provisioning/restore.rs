//! Restores a backup file for an operator, who may have other clusters of the backup's clone family on this host.

use std::path::Path;

use super::backup::Backup;
use super::clone::next_node_id;
use super::init::{NewCluster, Options};
use super::placement::Neighbours;
use super::relatives::relatives;

/// Returns a warning if the cluster that [`clone_cluster_with`](super::clone::clone_cluster_with) has created from these
/// arguments has an address or a node ID that is taken. That is no error, because the cluster may replace a lost one.
#[must_use]
pub fn collision_warning(
    dir: &Path,
    new: &NewCluster,
    backup: &Backup,
    first_node: Option<u32>,
    options: &Options,
) -> Option<String> {
    let source = &backup.settings;
    let neighbours = Neighbours::new(&source.members, vec![source.listen], relatives(backup, &[dir]));
    neighbours.collision_warning(dir, new, first_node.unwrap_or(next_node_id(&source.members)), options)
}
