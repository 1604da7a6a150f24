//! Tells whether two HSMs belong to the same cluster.
//!
//! The certificates alone do not show that. One CA may sign the certificates of many clusters, and a *clone*, which is
//! a cluster restored from another's backup, even has the same key as its original. So HSMs also send a cluster ID.

use super::{Cluster, Server};
use protocol::message::ClusterId;
use wire::certificate;
use wire::link::Link;

/// The cluster of an HSM, as far as its connection shows it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ClusterIdentity {
    /// The public key in the cluster's certificate.
    pub(crate) key: Vec<u8>,
    pub(crate) id: ClusterId,
}

/// Two configured servers, by name, that belong to different clusters.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0} and {1} belong to different clusters; configure the HSMs of one cluster only")]
pub struct MixedClustersError(pub String, pub String);

impl ClusterIdentity {
    pub(super) fn of(link: &mut Link) -> Self {
        let presented = link.certificate().unwrap_or_default();
        let key = certificate::parse(&presented).map(|presented| presented.public_key().raw.to_vec());
        Self { key: key.unwrap_or_default(), id: link.cluster_id() }
    }
}

impl Cluster {
    /// Restricts the servers to the cluster of those that are connected now. From then on, a connection that leads to
    /// another cluster fails.
    ///
    /// # Errors
    ///
    /// If the connected servers belong to different clusters.
    pub fn pin(&mut self) -> Result<(), MixedClustersError> {
        let known: Vec<(&Server, _)> =
            self.servers.iter().filter_map(|server| Some((server, server.identity()?))).collect();
        let Some((first, required)) = known.first() else { return Ok(()) };
        if let Some((other, _)) = known.iter().find(|(_, other)| required != other) {
            return Err(MixedClustersError(first.to_string(), other.to_string()));
        }
        self.required_cluster = Some((*required).clone());
        Ok(())
    }
}

impl Server {
    /// Returns the ID of this server's cluster, which differs from that of any clone. Returns `None` unless the server
    /// is trusted.
    #[must_use]
    pub fn cluster_id(&self) -> Option<ClusterId> {
        Some(self.identity()?.id)
    }

    /// Returns whether this server and `other` have proved to belong to different clusters, such as a cluster and its
    /// clone.
    #[must_use]
    pub fn is_foreign_to(&self, other: &Self) -> bool {
        self.identity().zip(other.identity()).is_some_and(|(own, other)| own != other)
    }
}

/// Returns the reason why an HSM of another cluster is not used.
pub(crate) fn foreign(hsm_id: &str) -> String {
    format!("{hsm_id} of another cluster is at this address")
}
