//! Clones a cluster straight from its directory, with a backup that exists only in memory.
//!
//! The clone runs beside its source, so it never gets one of the source's addresses. Its defaults also avoid its
//! *relatives*: the other clusters of its clone family that lie beside the clone or beside the source.

use std::net::{Ipv4Addr, SocketAddr};
use std::path::{self, Path, PathBuf};

use super::backup::{Backup, BackupDefect};
use super::clone::clone_cluster;
use super::foreign_hsms::foreign_directories;
use super::init::{InitError, MAX_NODES, NewCluster, Options};
use super::placement::{Neighbours, new_clone, sockets};
use super::relatives::relatives;
use super::source::{self, SourceError};
use crate::storage::directory::{
    DirectoryError, SETTINGS, hsm_directories, member_number, read_removed, read_settings,
};
use crate::storage::private_files::parent;
use protocol::device::Member;
use protocol::message::PORT;
use wire::listening::is_in_use;

/// Optional parameters of a clone.
#[derive(Clone, Debug, Default)]
pub struct NewClone {
    /// The number of HSMs. The default is that of the source.
    pub nodes: Option<u32>,
    /// The node ID of the first HSM. By default, the HSMs get the first IDs after the source's that no relative has.
    pub first_node: Option<u32>,
    /// The address just below that of the first HSM. The default is the first of 127.0.2.0, 127.0.3.0 and so on that
    /// neither the source nor a relative uses, and where nothing listens.
    pub net: Option<Ipv4Addr>,
    /// A host name or address shared by all HSMs, which then have consecutive ports. It takes the place of `net`.
    pub host: Option<String>,
    /// The port, or with a `host` the first port. The default is 2225 or, if only another port can keep the clone
    /// apart, the first free one of 2325, 2425 and so on.
    pub port: Option<u16>,
}

/// An error from cloning a cluster. Nothing was created.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
#[expect(missing_docs, reason = "the error messages describe the variants")]
pub enum CloneError {
    #[error(transparent)]
    Directory(#[from] DirectoryError),
    #[error(transparent)]
    Source(#[from] SourceError),
    #[error(transparent)]
    Init(#[from] InitError),
    #[error("{}: the cluster is not initialized; see `hsmd cluster initialize`", .0.display())]
    NotInitialized(PathBuf),
    #[error("{path}: cannot be cloned: {1}", path = .0.display())]
    Damaged(PathBuf, BackupDefect),
    #[error(
        "{0} may lead to the source, which clients cannot tell from its clone; choose other addresses, or another --port"
    )]
    AddressOfSource(SocketAddr),
    #[error("{0} is in use, perhaps by another clone; choose other addresses, or another --port")]
    AddressInUse(SocketAddr),
}

/// Creates a clone in `dir`, without starting it, and returns its members. `source` is the directory of a cluster or of
/// one HSM, which may be running or stopped. Of a cluster, a member that lacks nothing is copied.
///
/// # Errors
///
/// Fails if the source cannot be copied, an address is taken, or a file cannot be written.
pub fn create(source: &Path, dir: &Path, new: &NewClone) -> Result<Vec<Member>, CloneError> {
    let mut hsms = hsm_directories(source)?;
    // A foreign HSM is not copied, but the clone must still not get its address.
    let listeners = hsms.iter().filter_map(|hsm| Some(read_settings(hsm).ok()?.listen)).collect();
    let foreign = foreign_directories(source, &hsms, &read_removed(source)?);
    hsms.retain(|hsm| !foreign.contains(hsm));
    let Some((mut backup, defect)) = source::whole(&hsms, "give its directory as SOURCE")? else {
        return Err(CloneError::NotInitialized(source.to_owned()));
    };
    if let Some(defect) = defect {
        return Err(CloneError::Damaged(source.to_owned(), defect));
    }

    let members = &backup.settings.members;
    let nodes = new.node_count(members)?;
    let neighbours = Neighbours::new(members, listeners, relatives(&backup, &[dir, &cluster_of(source)]));
    let options = Options { host: new.host.clone(), ..Options::default() };
    let cluster = choose_addresses(&neighbours, new, nodes, &options)?;
    let first_node = new.first_node.unwrap_or_else(|| neighbours.first_free_node(nodes));

    clone_cluster(dir, &cluster, &mut backup, Some(first_node), &options)?;
    if let Some(warning) = neighbours.collision_warning(dir, &cluster, first_node, &options) {
        tracing::warn!("{warning}");
    }
    Ok(read_settings(&dir.join("hsm0"))?.members)
}

/// Returns the parameters and the first node ID for a clone of a backup in `dir`.
///
/// Addresses that `new` [spells out](NewClone::has_addresses) are used even if they are taken, because the cluster may
/// replace a lost one. Everything else is chosen as by [`create`].
///
/// # Errors
///
/// Fails if no addresses are free.
pub fn place_backup(backup: &Backup, dir: &Path, new: &NewClone) -> Result<(NewCluster, u32), CloneError> {
    let source = &backup.settings;
    let nodes = new.node_count(&source.members)?;
    let neighbours = Neighbours::new(&source.members, vec![source.listen], relatives(backup, &[dir]));

    let cluster = if new.has_addresses() {
        // With a host, the net is not used.
        new_clone(nodes, new.net.unwrap_or(Ipv4Addr::UNSPECIFIED), new.port.unwrap_or(PORT))
    } else {
        choose_addresses(&neighbours, new, nodes, &Options { host: new.host.clone(), ..Options::default() })?
    };
    Ok((cluster, new.first_node.unwrap_or_else(|| neighbours.first_free_node(nodes))))
}

impl NewClone {
    /// Returns whether the parameters leave no choice of addresses.
    #[must_use]
    pub fn has_addresses(&self) -> bool {
        self.net.is_some() || (self.host.is_some() && self.port.is_some())
    }

    fn node_count(&self, source_members: &[Member]) -> Result<u32, InitError> {
        let nodes = self.nodes.unwrap_or(u32::try_from(source_members.len()).unwrap_or(u32::MAX));
        if (1..=MAX_NODES).contains(&nodes) { Ok(nodes) } else { Err(InitError::Nodes(nodes)) }
    }
}

/// Returns the directory of the cluster that `source` is, or is a member of.
fn cluster_of(source: &Path) -> PathBuf {
    // The path may be `.` or a link, so that only the resolved path ends in the member's name.
    for path in [path::absolute(source), source.canonicalize()].into_iter().flatten() {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        if member_number(&name).is_some() && path.join(SETTINGS).exists() {
            return parent(&path).to_owned();
        }
    }
    source.to_owned()
}

/// Returns the parameters of a clone of `nodes` HSMs. What `wanted` leaves open is chosen so that no address is taken.
fn choose_addresses(
    neighbours: &Neighbours,
    wanted: &NewClone,
    nodes: u32,
    options: &Options,
) -> Result<NewCluster, CloneError> {
    let port = wanted.port.unwrap_or(PORT);
    let net = wanted.net.unwrap_or_else(|| neighbours.free_net(port));
    let cluster = new_clone(nodes, net, port);

    // If the user has named a net that is taken, another net is the remedy, and not another port. That does not hold if
    // another cluster listens on all interfaces.
    let has_fixed_port =
        wanted.port.is_some() || (wanted.net.is_some() && !neighbours.is_any_on_all_interfaces());
    if !has_fixed_port && let Some(free) = neighbours.on_free_port(&cluster, wanted.net, options) {
        return Ok(free);
    }

    // The address of a stopped relative is allowed, because the clone may be meant to replace that relative.
    for socket in sockets(&cluster, options)? {
        if neighbours.source.overlaps(socket) {
            return Err(CloneError::AddressOfSource(socket));
        }
        if is_in_use(socket) {
            return Err(CloneError::AddressInUse(socket));
        }
    }
    Ok(cluster)
}
