//! Remembers which HSMs each server has led to, in order to notice when a new connection leads somewhere else.
//!
//! A server is only a configured address, and the HSM behind an address can change. For example, a tunnel may be
//! reopened to another HSM. Only *trusted* connections are recorded, which are those on which the HSM has proved that
//! the owner's CA has signed its certificate.

use std::collections::BTreeSet;
use std::fmt;

use super::{Cluster, ClusterIdentity, OpenOutcome, Server, foreign};

/// Where the trusted connections of one server have led. This record is kept when a connection ends.
#[derive(Default)]
pub(super) struct History {
    /// The cluster that the server's first trusted connection led to.
    first_cluster: Option<ClusterIdentity>,
    /// Every HSM that the server has led to.
    hsm_ids: BTreeSet<String>,
    pub(super) latest: Option<ReachedHsm>,
}

/// The HSM at the other end of a trusted connection.
pub(super) struct ReachedHsm {
    hsm_id: String,
    pub(super) cluster: ClusterIdentity,
    /// The HSM's node ID. The handshake does not show it, so it is `None` until the module `unlisted` has requested it.
    pub(super) node_id: Option<u32>,
    /// Set if this connection has led the server to a new cluster.
    change: Option<ClusterChange>,
}

/// A server's address now leads to another cluster than before, for example because a backup was restored at the same
/// address.
#[derive(Debug)]
pub struct ClusterChange {
    from: ClusterIdentity,
    to: ClusterIdentity,
}

impl Cluster {
    /// Keeps each server from taking the place of another. This is for a session whose operator knows the servers by
    /// their numbers.
    ///
    /// From now on, a server's new connection fails in two cases. The first is that it leads to an HSM that another
    /// server has ever led to. The second is that it takes the server out of its own first cluster, and into the first
    /// cluster of another server.
    pub fn pin_servers(&mut self) {
        self.are_servers_pinned = true;
    }

    /// Returns why a server must not use its new connection, if that leads to the wrong HSM.
    pub(super) fn misdirection(&self, server: &Server, opened: &mut OpenOutcome) -> Option<String> {
        let OpenOutcome::Trusted(link) = opened else { return None };
        if self.required_cluster.is_none() && !self.are_servers_pinned {
            return None;
        }

        let cluster = ClusterIdentity::of(link);
        let is_foreign = self.required_cluster.as_ref().is_some_and(|required| *required != cluster);
        let foreign_cause = is_foreign.then(|| foreign(link.hsm_id()));
        if !self.are_servers_pinned {
            return foreign_cause;
        }

        let cause = foreign_cause.or_else(|| self.claim_of_other_server(server, link.hsm_id(), &cluster))?;
        Some(format!("{cause}; correct the tunnel or the address, or restart this tool"))
    }

    /// Returns the reason if the HSM that `server` has just reached, or that HSM's cluster, belongs to another server.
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

        if server.history.first_cluster.as_ref()? == cluster {
            return None;
        }
        let other = others().find(|other| other.history.first_cluster.as_ref() == Some(cluster))?;
        Some(format!("{hsm_id}, of the cluster of server {}, is at this address", other.number()))
    }
}

impl Server {
    /// Returns the change if the server's current connection leads to another cluster than its previous one. If the
    /// server has only returned to the cluster that it led to first, that does not count as a change.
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
            if previous.cluster != *cluster && *first_cluster != *cluster {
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
