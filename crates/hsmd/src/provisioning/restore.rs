//! Brings a cluster back from its backup, with as many HSMs at the same addresses.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::{fs, iter};

use super::RESCUE_FIRST;
use super::backup::Backup;
use super::clone::{check_node_ids, next_node_id, write_cluster};
use super::init::{InitError, Names};
use super::relatives::{describe_taken_nodes, node_id_after, relatives};
use super::roster::{own_listen_address, shared_listen_address};
use crate::storage::private_files::Durability;
use crate::storage::settings::Settings;
use files::shell_argument;
use protocol::device::Member;
use wire::listening::is_in_use;

/// Optional parameters of a restoration.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct RestoreOptions {
    /// The node ID of the first HSM. The default follows the IDs in the backup, and those of the related clusters beside
    /// the new directory.
    pub first_node: Option<u32>,
}

impl RestoreOptions {
    /// Checks these options against a backup, as [`restore`] does, but creates nothing.
    ///
    /// # Errors
    ///
    /// Fails if the first node ID is too high, or if an HSM would get the node ID of one of the backup's members.
    pub fn check(&self, backup: &Backup) -> Result<(), RestoreError> {
        let Some(first_node) = self.first_node else { return Ok(()) };
        let members = &backup.settings.members;
        Ok(check_node_ids(first_node, count(members), members)?)
    }
}

/// A cluster that has been restored.
#[derive(Debug)]
#[non_exhaustive]
pub struct Restoration {
    /// The new HSMs.
    pub members: Vec<Member>,
    /// The directories beside the new one that have a cluster of the same clone family at one of its addresses.
    pub relatives_at_same_addresses: Vec<PathBuf>,
    /// The warning for the user, if a related cluster beside the new directory has one of its node IDs.
    pub collision_warning: Option<String>,
}

/// An error from restoring a cluster. Nothing was created.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
#[expect(missing_docs, reason = "the error messages describe the variants")]
pub enum RestoreError {
    #[error(transparent)]
    Init(#[from] InitError),
    #[error(
        "{0} is in use, perhaps by the cluster of this backup. {RESCUE_FIRST}. To \
         replace that cluster, stop it; to run both, use `hsmd cluster init DIR --from-backup FILE` with another --net or --port"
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
/// Fails if a program listens on one of the addresses, `dir` is not empty, a file cannot be written, or an HSM would
/// get the node ID of one of the backup's members.
pub fn restore(dir: &Path, backup: &Backup, options: &RestoreOptions) -> Result<Restoration, RestoreError> {
    let mut members = backup.settings.members.clone();
    if members.is_empty() {
        return Err(InitError::Nodes(0).into());
    }
    let listen_address = |member: &Member| listen_address(member, &backup.settings);
    let sockets: Vec<_> = members.iter().map(listen_address).collect::<Result<_, _>>()?;
    if let Some(taken) = sockets.iter().find(|socket| is_in_use(**socket)) {
        return Err(RestoreError::AddressInUse(*taken));
    }

    let target = target_of(dir);
    let mut relatives = relatives(backup, &[dir, &target]);
    let free_node = next_node_id(&members).max(node_id_after(&relatives));
    let first_node = options.first_node.unwrap_or(free_node);
    check_node_ids(first_node, count(&members), &members)?;
    for (member, node_id) in members.iter_mut().zip(first_node..) {
        member.node_id = node_id;
    }
    write_cluster(&target, backup, &members, listen_address, Names::Random, Durability::Durable)?;

    let collision_warning = describe_taken_nodes(&relatives, first_node, count(&members)).map(|taken| {
        format!(
            "{taken}. To keep the clusters apart, remove {}, and restore it again with `--first-node {free_node}`",
            shell_argument(&target)
        )
    });
    relatives.retain(|relative| sockets.iter().any(|socket| relative.addresses.overlaps(*socket)));
    Ok(Restoration {
        members,
        relatives_at_same_addresses: relatives.into_iter().map(|it| it.directory).collect(),
        collision_warning,
    })
}

fn count(members: &[Member]) -> u32 {
    u32::try_from(members.len()).unwrap_or(u32::MAX)
}

/// Returns where a member listens. A backup has only the settings of one HSM, so the others are taken to be like it.
pub(super) fn listen_address(member: &Member, settings: &Settings) -> Result<SocketAddr, InitError> {
    // The operator may have edited `listen`, for example to 127.0.0.1. HSMs that share a host keep that choice.
    if settings.members.iter().all(|other| other.hostname == member.hostname) {
        return Ok(SocketAddr::new(settings.listen.ip(), member.port));
    }

    // Two HSMs with the same port cannot both listen on all interfaces.
    let has_own_port = settings.members.iter().filter(|other| other.port == member.port).count() == 1;
    if settings.listen.ip().is_unspecified() && has_own_port {
        shared_listen_address(member)
    } else {
        own_listen_address(member)
    }
}

/// Follows symbolic links, such as systemd's `/var/lib/hsmd`, even if their target has just been moved away.
fn target_of(dir: &Path) -> PathBuf {
    const MAX_LINKS: usize = 40;
    let follow = |link: &PathBuf| {
        // `components` removes a final slash, with which the path would not name the link itself.
        Some(link.with_file_name(fs::read_link(link.components()).ok()?))
    };
    iter::successors(Some(dir.to_owned()), follow).take(MAX_LINKS).last().unwrap_or_default()
}
