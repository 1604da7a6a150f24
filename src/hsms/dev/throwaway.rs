//! A throw-away cluster: a development cluster in a directory that the caller removes afterwards.
//!
//! Several functions take a `net`, which is the address just below that of the first HSM. With 10.0.2.8, the HSMs
//! listen on 10.0.2.9, 10.0.2.10 and so on. Without a `net`, they listen on ephemeral loopback ports.

use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;
use std::sync::Arc;

use tempfile::TempDir;

use super::mark::{TemporaryMark, is_temporary};
use super::{DevCluster, DevError, NET, Role, TypeArguments, init_if_absent, new_cluster, sharing, socket};
use hsm::Hsm;
use hsmd::engine::Violations;
use hsmd::provisioning::backup::Backup;
use hsmd::provisioning::clone::clone_temporarily;
use hsmd::storage::directory::SETTINGS;
use hsmd::storage::private_files::Durability;
use protocol::device::Member;

/// The HSMs of a clone are named 127.0.2.1, 127.0.2.2 and so on.
const CLONE_NET: Ipv4Addr = Ipv4Addr::new(127, 0, 2, 0);

/// The start of the name of each temporary directory.
const PREFIX: &str = "cloudhsm-dev-";

/// Creates a directory for a throw-away cluster.
pub(crate) fn temporary_directory() -> Result<TempDir, DevError> {
    tempfile::Builder::new().prefix(PREFIX).tempdir().map_err(DevError::Temporary)
}

/// If a cluster is temporary, returns the directory that holds the cluster's own directory.
pub(crate) fn temporary_parent(directory: &Path) -> Option<&Path> {
    directory.parent().filter(|_| is_temporary(directory))
}

/// Returns the sockets on which the HSMs of a temporary cluster listen, such as the cluster of `hsmd exec`. `directory`
/// is that of the cluster or of one of its HSMs. Returns `None` for any other cluster.
///
/// The configuration and the settings in those directories have only the addresses that name the HSMs, such as
/// 127.0.1.1, and not their ephemeral ports.
pub(crate) fn temporary_sockets(directory: &Path) -> Option<Vec<SocketAddr>> {
    let directory = directory.canonicalize().ok()?;
    let is_hsm_directory = directory.join(SETTINGS).exists();
    let cluster = if is_hsm_directory { directory.parent()? } else { &directory };
    let sockets = sharing::read_sockets(cluster);
    if is_temporary(cluster) && !sockets.is_empty() { Some(sockets) } else { None }
}

impl DevCluster {
    /// Starts a new cluster, which syncs no file to disk and uses the cheapest password hash.
    pub(crate) fn start_throwaway(
        kind: TypeArguments,
        nodes: Option<u32>,
        net: Option<Ipv4Addr>,
        directory: &Path,
    ) -> Result<Self, DevError> {
        init_if_absent(directory, nodes, net.unwrap_or(NET), kind.chosen()?, Durability::Temporary)?;
        Self::run_marked(directory, nodes, net)
    }

    /// Starts a clone: a new throw-away cluster whose HSMs are restored from `backup`.
    pub(crate) fn start_clone(
        backup: &Backup,
        nodes: u32,
        net: Option<Ipv4Addr>,
        directory: &Path,
    ) -> Result<Self, DevError> {
        let new = new_cluster(nodes, net.unwrap_or(CLONE_NET), Durability::Temporary);
        clone_temporarily(directory, &new, backup)?;
        Self::run_marked(directory, Some(nodes), net)
    }

    /// Marks the new cluster in a directory as temporary, and runs its HSMs.
    fn run_marked(directory: &Path, nodes: Option<u32>, net: Option<Ipv4Addr>) -> Result<Self, DevError> {
        let mark = TemporaryMark::create(directory).map_err(DevError::Temporary)?;
        let dev = Self::run(directory, nodes, net, &[], Durability::Temporary)?;
        Ok(Self { _mark: Some(mark), ..dev })
    }

    /// Returns the `net` for a clone, which is the address of this cluster's last HSM. Returns `None` if this cluster
    /// was started without a `net`.
    pub(crate) fn next_net(&self) -> Option<Ipv4Addr> {
        let Role::Host(hsms, _) = &self.role else { return None };
        let count = u32::try_from(hsms.running.len()).ok()?;
        Some(u32::from(hsms.net?).saturating_add(count).into())
    }

    /// Returns a backup of the HSM that is server 0. The cluster's directory must still exist.
    pub(crate) fn backup(&self) -> Result<Backup, DevError> {
        let directory = self.first_hsm.as_deref().ok_or(DevError::NotRunning)?;
        if self.is_joined() {
            return Ok(Backup::of(directory)?);
        }
        let hsm = self.snapshots().into_iter().next().ok_or(DevError::NotRunning)?;
        Ok(Backup::with(directory, hsm)?)
    }

    /// Lets programs join the cluster by its directory, as `--dev-dir` does.
    pub(crate) fn announce(&self, directory: &Path) -> Result<(), DevError> {
        let Role::Host(hsms, _) = &self.role else { return Ok(()) };
        sharing::write_sockets(directory, &hsms.sockets)
            .map_err(|error| DevError::Sharing(directory.to_owned(), error))
    }

    /// Prepares the HSMs for other programs, such as the child of `hsmd exec`. The HSMs then list each other by the
    /// sockets on which they really listen, replicate keys, and count the requests that AWS would reject.
    pub(crate) fn serve_programs(&self, violations: &Arc<Violations>) {
        let Role::Host(hsms, _) = &self.role else { return };
        let members = self.members();
        hsms.runtime.block_on(async {
            for (hsm, engine) in hsms.running.iter().filter_map(|hsm| Some((hsm, hsm.engine()?))) {
                engine.count_violations(violations);
                engine.set_members(members.clone()).await;
                hsm.set_members(&members);
            }
            hsms.running.iter().for_each(super::RunningHsm::start_replication);
        });
    }

    /// Returns the state of each HSM that this program runs.
    pub(crate) fn snapshots(&self) -> Vec<Hsm> {
        let Role::Host(hsms, _) = &self.role else { return Vec::new() };
        let engines = hsms.running.iter().filter_map(super::RunningHsm::engine);
        engines.filter_map(|engine| hsms.block_on(engine.snapshot())?).collect()
    }

    /// Returns the HSMs with the addresses on which they listen.
    pub(crate) fn members(&self) -> Vec<Member> {
        let nodes = self.snapshots().into_iter().map(|hsm| hsm.identity().node_id);
        let sockets = nodes.zip(self.dials.iter().filter_map(socket));
        sockets
            .map(|(node_id, at)| Member { node_id, hostname: at.ip().to_string(), port: at.port() })
            .collect()
    }
}
