//! Restores a backup file for an operator, who may have other clusters of the backup's clone family on this host.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use super::addresses::is_in_use;
use super::backup::Backup;
use super::clone::{MAX_FIRST_NODE, next_node_id, write_cluster};
use super::init::{InitError, Names, NewCluster, Options};
use super::placement::Neighbours;
use super::relatives::{node_id_after, relatives};
use super::roster::{own_listen_address, shared_listen_address};
use crate::storage::private_files::Durability;
use protocol::device::Member;

/// A cluster that has been restored.
#[derive(Debug)]
#[non_exhaustive]
pub struct Restoration {
    /// The new HSMs.
    pub members: Vec<Member>,
    /// The directories beside the new one that have a cluster of the same clone family at one of its addresses.
    pub relatives_at_same_addresses: Vec<PathBuf>,
}

/// An error from restoring a cluster. Nothing was created.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
#[expect(missing_docs, reason = "the error messages describe the variants")]
pub enum RestoreError {
    #[error(transparent)]
    Init(#[from] InitError),
    #[error(
        "{0} is in use, perhaps by the cluster of this backup; to replace that cluster, stop it first; to run both, use \
         `hsmd cluster init DIR --from-backup FILE` with another --net or --port"
    )]
    AddressInUse(SocketAddr),
}

/// Creates a cluster in `dir`, with one HSM at the address of each of the backup's members.
///
/// The HSMs get new node IDs. The earlier HSMs may have generated keys since the backup, and a new key must not get the
/// handle of such a key.
///
/// # Errors
///
/// Fails if a program listens on one of the addresses, `dir` is not empty, or a file cannot be written.
pub fn restore(dir: &Path, backup: &Backup) -> Result<Restoration, RestoreError> {
    let mut members = backup.settings.members.clone();
    if members.is_empty() {
        return Err(InitError::Nodes(0).into());
    }
    let listen_address =
        if backup.settings.listen.ip().is_unspecified() { shared_listen_address } else { own_listen_address };
    let sockets: Vec<_> = members.iter().map(listen_address).collect::<Result<_, _>>()?;
    if let Some(taken) = sockets.iter().find(|socket| is_in_use(**socket)) {
        return Err(RestoreError::AddressInUse(*taken));
    }

    let mut relatives = relatives(backup, &[dir]);
    let first_node = next_node_id(&members).max(node_id_after(&relatives));
    if first_node > MAX_FIRST_NODE {
        return Err(InitError::FirstNode(first_node).into());
    }
    for (member, node_id) in members.iter_mut().zip(first_node..) {
        member.node_id = node_id;
    }
    write_cluster(dir, backup, &members, listen_address, Names::Random, Durability::Durable)?;

    relatives.retain(|relative| sockets.iter().any(|socket| relative.addresses.overlaps(*socket)));
    Ok(Restoration {
        members,
        relatives_at_same_addresses: relatives.into_iter().map(|it| it.directory).collect(),
    })
}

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
