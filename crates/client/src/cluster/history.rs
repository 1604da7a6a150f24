//! Remembers which HSMs each server has led to, in order to notice when a new connection leads somewhere else.
//!
//! A server is only a configured address, and the HSM behind an address can change. For example, a tunnel may be
//! reopened to another HSM. Only *trusted* connections are recorded, which are those on which the HSM has proved that
//! the owner's CA has signed its certificate.

use std::collections::BTreeSet;

use super::{Cluster, ClusterIdentity, OpenOutcome, Server, foreign};
use protocol::device::Member;

/// Where the trusted connections of one server have led. This record is kept when a connection ends.
#[derive(Default)]
pub(super) struct History {
    /// Every HSM that the server has led to.
    hsm_ids: BTreeSet<String>,
    pub(super) latest: Option<ReachedHsm>,
    /// The members of the server's cluster, if the module `members` has requested them from this server.
    pub(super) members: Vec<Member>,
}

/// The HSM at the other end of a trusted connection.
pub(super) struct ReachedHsm {
    hsm_id: String,
    pub(super) cluster: ClusterIdentity,
    /// The HSM's node ID. The handshake does not show it, so it is `None` until the module `unlisted` has requested it.
    pub(super) node_id: Option<u32>,
}

impl Cluster {
    /// Keeps each server from taking the place of another. This is for a session whose operator knows the servers by
    /// their numbers.
    ///
    /// From now on, a server's new connection fails in two cases. The first is that it leads to an HSM that another
    /// server has ever led to. The second is that it leads out of the server's cluster, for example into a clone that
    /// has taken the cluster's addresses.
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
        let required = self.required_cluster.as_ref().or_else(|| self.cluster_of(server));
        let foreign_cause =
            required.is_some_and(|required| *required != cluster).then(|| foreign(link.hsm_id()));
        if !self.are_servers_pinned {
            return foreign_cause;
        }

        let cause = foreign_cause.or_else(|| self.claim_of_other_server(server, link.hsm_id()))?;
        Some(format!("{cause}; correct the tunnel or the address, or restart this tool"))
    }

    /// Returns the cluster that a server is known to belong to. That is the cluster which the server has led to. If the
    /// server was never reached, it is the cluster that has listed the server's address as a member's.
    fn cluster_of<'c>(&'c self, server: &'c Server) -> Option<&'c ClusterIdentity> {
        let lists = |lister: &Server, listed: &Server| {
            lister.history.members.iter().any(|member| listed.dial().is_at(member))
        };
        // A server that does not list itself is reached through a tunnel. Its members' addresses are then those of
        // another network, where they may mean other hosts.
        let peer = || self.servers.iter().find(|other| lists(other, other) && lists(other, server));
        let reached = server.history.latest.as_ref().or_else(|| peer()?.history.latest.as_ref())?;
        Some(&reached.cluster)
    }

    /// Returns the reason if the HSM that `server` has just reached belongs to another server.
    fn claim_of_other_server(&self, server: &Server, hsm_id: &str) -> Option<String> {
        let mut others = self.servers.iter().filter(|other| other.number() != server.number());
        let other = others.find(|other| other.history.hsm_ids.contains(hsm_id))?;
        Some(format!("{hsm_id}, known as server {}, is at this address", other.number()))
    }
}

impl History {
    /// Records a trusted connection that was accepted.
    pub(super) fn record(&mut self, hsm_id: &str, cluster: &ClusterIdentity) {
        self.hsm_ids.insert(hsm_id.to_owned());
        let same_hsm =
            self.latest.take().filter(|previous| previous.hsm_id == hsm_id && previous.cluster == *cluster);
        let node_id = same_hsm.and_then(|previous| previous.node_id);
        self.latest = Some(ReachedHsm { hsm_id: hsm_id.to_owned(), cluster: cluster.clone(), node_id });
    }
}
