//! The HSMs that each server has led to. An address is no identity: a tunnel may be reopened to another HSM.

use std::collections::BTreeSet;
use std::fmt;

use super::{Cluster, ClusterIdentity, OpenOutcome, Server, foreign};

/// What the trusted connections of a server have shown. It outlasts them.
#[derive(Default)]
pub(super) struct History {
    first_cluster: Option<ClusterIdentity>,
    hsm_ids: BTreeSet<String>,
    pub(super) latest: Option<ReachedHsm>,
}

/// The HSM at the other end of a trusted connection.
pub(super) struct ReachedHsm {
    hsm_id: String,
    pub(super) cluster: ClusterIdentity,
    /// `None` until it has been requested.
    pub(super) node_id: Option<u32>,
    /// Set if this connection has led the server to a new cluster.
    change: Option<ClusterChange>,
}

/// A server has come to lead to a new cluster, as after a restoration at the same address.
#[derive(Debug)]
pub struct ClusterChange {
    from: ClusterIdentity,
    to: ClusterIdentity,
}

impl Cluster {
    /// From now on, a connection fails if it leads to an HSM that another server has or had, or out of its server's first
    /// cluster into that of another server. This is for a session whose operator knows the servers by their numbers.
    pub fn pin_servers(&mut self) {
        self.are_servers_pinned = true;
    }

    /// Returns why a server must not use its new connection, if that leads to the wrong HSM.
    pub(super) fn misdirection(&self, server: &Server, opened: &mut OpenOutcome) -> Option<String> {
        let OpenOutcome::Trusted(link) = opened else { return None };
        if self.pinned.is_none() && !self.are_servers_pinned {
            return None;
        }

        let cluster = ClusterIdentity::of(link);
        let is_foreign = self.pinned.as_ref().is_some_and(|pinned| pinned.differs_from(&cluster));
        let cause = is_foreign.then(|| foreign(link.hsm_id()));
        if !self.are_servers_pinned {
            return cause;
        }

        let cause = cause.or_else(|| self.claim_of_other_server(server, link.hsm_id(), &cluster))?;
        Some(format!("{cause}; correct the tunnel or the address, or restart this tool"))
    }

    fn claim_of_other_server(
        &self,
        server: &Server,
        hsm_id: &str,
        cluster: &ClusterIdentity,
    ) -> Option<String> {
        let others = || self.servers.iter().filter(|other| other.number() != server.number());
        if let Some(other) = others().find(|other| other.history.hsm_ids.contains(hsm_id)) {
            return Some(format!("{hsm_id}, known as server {}, is at this address", other.number()));
        }

        if !server.history.first_cluster.as_ref()?.differs_from(cluster) {
            return None;
        }
        let other = others().find(|other| other.history.first_cluster.as_ref() == Some(cluster))?;
        Some(format!("{hsm_id}, of the cluster of server {}, is at this address", other.number()))
    }
}

impl Server {
    /// Returns the change if the current connection has led to a new cluster. A return to the first one is none.
    #[must_use]
    pub fn cluster_change(&self) -> Option<&ClusterChange> {
        if !self.is_trusted() {
            return None;
        }
        self.history.latest.as_ref()?.change.as_ref()
    }
}

impl History {
    /// Records a trusted connection that was accepted.
    pub(super) fn record(&mut self, hsm_id: &str, cluster: &ClusterIdentity) {
        let first_cluster = self.first_cluster.get_or_insert_with(|| cluster.clone());
        self.hsm_ids.insert(hsm_id.to_owned());

        let mut reached =
            ReachedHsm { hsm_id: hsm_id.to_owned(), cluster: cluster.clone(), node_id: None, change: None };
        if let Some(previous) = self.latest.take() {
            if previous.hsm_id == hsm_id && previous.cluster == *cluster {
                reached.node_id = previous.node_id;
            }
            if previous.cluster.differs_from(cluster) && first_cluster.differs_from(cluster) {
                reached.change = Some(ClusterChange { from: previous.cluster, to: cluster.clone() });
            }
        }
        self.latest = Some(reached);
    }
}

/// Formats the change as `from cluster ID to cluster ID`.
impl fmt::Display for ClusterChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "from {} to {}", self.from, self.to)
    }
}
