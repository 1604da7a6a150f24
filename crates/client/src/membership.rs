//! Discovery: which addresses lead to the members of a cluster, and the health of each.
//!
//! The members are the HSMs that respond, and the HSMs that those list as members. An *endpoint* is an address at which
//! an HSM may be. It is either *configured* in the client's settings, or *listed* by an HSM. A configured address may
//! be a mapped port, an alias or out of date, so it counts only once the HSM behind it has identified itself.
//!
//! The *number* of an endpoint is its index in `Membership::endpoints`, and never changes. To *probe* an endpoint is to
//! connect to it if necessary, and to ask the HSM there for its identity and its list of members.
//!
//! The first HSM that responds decides which cluster the client serves. If another configured address leads to a
//! different cluster during the first discovery, the configuration is ambiguous, and the client serves neither cluster.

use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::cluster::{ClusterIdentity, Dial, MixedClustersError, foreign};
use crate::health::{Health, Observation};
use crate::schedule::{self, ProbeEffort, Wait};
use protocol::ClusterType;
use protocol::device::Member;
use protocol::search::KeyRef;

/// The members of a cluster, as all connections of a client know them.
pub(crate) struct Membership {
    pub(crate) endpoints: Vec<Endpoint>,
    /// The endpoint number of each member, in order. Until an HSM has responded, the configured endpoints count as
    /// members.
    pub(crate) members: Vec<usize>,
    served: ServedCluster,
}

/// The cluster that the client serves.
enum ServedCluster {
    /// No HSM has responded.
    Unknown,
    /// The endpoint with this number has responded first. The other configured addresses may still lead to a different
    /// cluster.
    Proposed(usize, ClusterIdentity),
    /// The first discovery has ended. From now on, an HSM of another cluster is just not used.
    Settled(ClusterIdentity),
    /// Two configured addresses lead to different clusters, so the client serves none.
    Ambiguous(MixedClustersError),
}

/// An address at which an HSM may be.
pub(crate) struct Endpoint {
    /// The address, with everything else that is needed to connect to it.
    pub(crate) dial: Arc<Dial>,
    /// The member that is expected there, or `None` for a configured address.
    listed: Option<Member>,
    /// The HSM of this cluster that last responded there.
    pub(crate) seen: Option<HsmReport>,
    health: Health,
    /// Session keys that a caller has discarded while the HSM was unreachable. They are deleted when it responds again.
    pub(crate) discarded: Vec<KeyRef>,
}

/// An HSM's description of itself.
#[derive(Clone)]
pub(crate) struct HsmReport {
    pub(crate) hsm_id: String,
    pub(crate) node_id: u32,
    pub(crate) cluster: ClusterIdentity,
    pub(crate) cluster_type: ClusterType,
    pub(crate) members: Vec<Member>,
}

impl Membership {
    /// Returns the state before any discovery. `seeds` are the configured addresses.
    pub(crate) fn of(seeds: &[Dial]) -> Self {
        let endpoints = seeds.iter().map(|dial| Endpoint::new(dial.clone(), None)).collect();
        Self { endpoints, members: (0..seeds.len()).collect(), served: ServedCluster::Unknown }
    }

    /// Returns the endpoints to probe, which always include the members. During the first discovery, and while a member
    /// is not up, they also include the configured addresses, because a missing member may be behind one of those.
    pub(crate) fn endpoints_to_probe(&self) -> Vec<usize> {
        let is_complete = self.is_settled() && self.members.iter().all(|number| self.is_up(*number));
        let is_candidate = |(number, endpoint): &(usize, &Endpoint)| {
            self.members.contains(number) || (!is_complete && endpoint.listed.is_none())
        };
        self.endpoints.iter().enumerate().filter(is_candidate).map(|(number, _)| number).collect()
    }

    /// Returns the name of an address in messages, such as `server 0(10.0.0.1)`.
    pub(crate) fn name(&self, number: usize) -> String {
        let name = self.endpoints.get(number).map(|endpoint| endpoint.dial.name.as_str());
        format!("server {number}({})", name.unwrap_or_default())
    }

    pub(crate) fn cluster_type(&self) -> ClusterType {
        let seen = self.members.iter().find_map(|number| self.endpoints.get(*number)?.seen.as_ref());
        seen.map(|seen| seen.cluster_type).unwrap_or_default()
    }

    /// Returns the public key in the cluster's certificate, once an HSM has responded.
    pub(crate) fn cluster_key(&self) -> Option<Vec<u8>> {
        match &self.served {
            ServedCluster::Proposed(_, cluster) | ServedCluster::Settled(cluster) => {
                Some(cluster.key.clone())
            }
            ServedCluster::Unknown | ServedCluster::Ambiguous(_) => None,
        }
    }

    /// Returns why the client serves no cluster, if its configuration lists several.
    pub(crate) fn conflict(&self) -> Option<&MixedClustersError> {
        if let ServedCluster::Ambiguous(conflict) = &self.served { Some(conflict) } else { None }
    }

    pub(crate) fn is_settled(&self) -> bool {
        matches!(self.served, ServedCluster::Settled(_))
    }

    /// Ends the first discovery: every configured address has had its time to respond.
    pub(crate) fn settle(&mut self) {
        if let ServedCluster::Proposed(_, cluster) = &self.served {
            self.served = ServedCluster::Settled(cluster.clone());
        }
    }

    pub(crate) fn is_up(&self, number: usize) -> bool {
        self.health(number) == Some(&Health::Up)
    }

    pub(crate) fn unavailable_members(&self) -> Vec<usize> {
        let is_unavailable = |number: &usize| self.health(*number).and_then(Health::reason).is_some();
        self.members.iter().copied().filter(is_unavailable).collect()
    }

    pub(crate) fn is_silent(&self, number: usize) -> bool {
        self.health(number).is_some_and(Health::is_silent)
    }

    /// Returns the text that tells the user why a member cannot be used.
    pub(crate) fn absence_reason(&self, number: usize) -> String {
        let reason = || self.health(number).and_then(Health::reason).unwrap_or("the connection was lost");
        self.conflict().map_or_else(|| reason().to_owned(), ToString::to_string)
    }

    /// Returns how long to wait for a probe of an endpoint, or `None` if it is not probed now. If the caller is to
    /// wait, the probe is recorded, which restarts the pause between two probes of a member that is silent or down.
    pub(crate) fn plan_probe(
        &mut self,
        number: usize,
        effort: ProbeEffort,
        timeout: Duration,
    ) -> Option<Wait> {
        let endpoint = self.endpoints.get_mut(number)?;
        let wait = schedule::probe_wait(&endpoint.health, effort, timeout, Instant::now())?;
        if wait != Wait::No {
            endpoint.observe(Observation::Probing);
        }
        Some(wait)
    }

    /// Accepts the HSM at an address as one of this cluster.
    ///
    /// # Errors
    ///
    /// Returns the reason if the HSM belongs to another cluster, or is not the member that is listed at the address.
    pub(crate) fn admit(&mut self, number: usize, seen: HsmReport) -> Result<(), String> {
        if !self.is_of_served_cluster(number, &seen) {
            let is_configured = self.endpoints.get(number).is_some_and(|endpoint| endpoint.listed.is_none());
            if is_configured && let ServedCluster::Proposed(first, _) = &self.served {
                let names = [number.min(*first), number.max(*first)].map(|number| self.name(number));
                let [one, other] = names;
                self.served = ServedCluster::Ambiguous(MixedClustersError(one, other));
            }
            return Err(foreign(&seen.hsm_id));
        }
        let Some(endpoint) = self.endpoints.get_mut(number) else { return Ok(()) };
        match (&endpoint.listed, seen.node_id) {
            (Some(Member { node_id, .. }), own) if *node_id != own => {
                Err(format!("node {own} is at this address, not node {node_id}"))
            }
            _ => {
                endpoint.seen = Some(seen);
                Ok(())
            }
        }
    }

    /// Updates the health of an endpoint, and with it the list of members. Logs a warning if a member has become
    /// unusable, or is now unusable for another reason.
    pub(crate) fn record(&mut self, number: usize, observation: Observation) {
        let Some(endpoint) = self.endpoints.get_mut(number) else { return };
        let earlier_reason = endpoint.health.reason().map(str::to_owned);
        endpoint.observe(observation);
        let new_reason = endpoint
            .health
            .reason()
            .map(str::to_owned)
            .filter(|reason| Some(reason) != earlier_reason.as_ref());
        self.update_members();
        if let Some(reason) = new_reason.filter(|_| self.members.contains(&number)) {
            tracing::warn!("{} is not reached: {reason}", self.name(number));
        }
    }

    fn health(&self, number: usize) -> Option<&Health> {
        self.endpoints.get(number).map(|endpoint| &endpoint.health)
    }

    /// Returns whether an HSM belongs to the cluster that the client serves. The first HSM to respond defines that
    /// cluster.
    fn is_of_served_cluster(&mut self, number: usize, seen: &HsmReport) -> bool {
        match &self.served {
            ServedCluster::Unknown => {
                self.served = ServedCluster::Proposed(number, seen.cluster.clone());
                true
            }
            ServedCluster::Proposed(_, cluster) | ServedCluster::Settled(cluster) => *cluster == seen.cluster,
            ServedCluster::Ambiguous(_) => false,
        }
    }

    /// Recomputes the members: the HSMs that are up and were not removed from the cluster, and every HSM that they
    /// list. If that leaves no member, the previous list stays.
    fn update_members(&mut self) {
        let responding = self.responding();
        let up: Vec<_> = responding.iter().filter(|hsm| !hsm.is_removed(&responding)).collect();
        let mut members: Vec<_> = up.iter().map(|hsm| hsm.number).collect();
        let mut nodes: Vec<_> = up.iter().filter_map(|hsm| hsm.node_id()).collect();
        for hsm in up {
            for member in &hsm.seen.members {
                if !nodes.contains(&member.node_id) {
                    nodes.push(member.node_id);
                    members.push(self.endpoint_of(member, &hsm.dial, &members));
                }
            }
        }
        if !members.is_empty() {
            members.sort_unstable();
            self.members = members;
        }
    }

    /// Returns the HSMs that are up, without duplicates. If two endpoints lead to the same HSM, the second is marked as
    /// down.
    fn responding(&mut self) -> Vec<Responding> {
        // The current members come first. If an HSM has two addresses, the one in use thus stays up, and keeps its
        // connections.
        let others = (0..self.endpoints.len()).filter(|number| !self.members.contains(number));
        let mut up: Vec<Responding> = Vec::new();
        for number in self.members.iter().copied().chain(others) {
            let Some(endpoint) = self.endpoints.get_mut(number) else { continue };
            let (Health::Up, Some(seen)) = (&endpoint.health, &endpoint.seen) else { continue };
            match up.iter().find(|first| first.seen.hsm_id == seen.hsm_id).map(|first| first.number) {
                Some(first) => {
                    endpoint.observe(Observation::Failed(format!("it is the same HSM as server {first}")));
                }
                None => up.push(Responding { number, seen: seen.clone(), dial: Arc::clone(&endpoint.dial) }),
            }
        }
        up
    }

    /// Returns the endpoint for a member that another HSM lists, but that is not up itself.
    ///
    /// That is a known endpoint which has the member's address, or at which the member last responded, unless its
    /// number is in `taken`. Otherwise a new endpoint is added, with the listed address and the other settings of
    /// `template`.
    fn endpoint_of(&mut self, member: &Member, template: &Dial, taken: &[usize]) -> usize {
        let is_member_endpoint = |Endpoint { dial, listed, seen, .. }: &Endpoint| match (listed, seen) {
            (Some(listed), _) => listed == member,
            (None, seen) => {
                dial.is_at(member) || seen.as_ref().and_then(HsmReport::own_entry) == Some(member)
            }
        };
        let known = self
            .endpoints
            .iter()
            .enumerate()
            .position(|(number, endpoint)| !taken.contains(&number) && is_member_endpoint(endpoint));
        known.unwrap_or_else(|| {
            self.endpoints.push(Endpoint::new(template.with_address_of(member), Some(member.clone())));
            self.endpoints.len().saturating_sub(1)
        })
    }
}

/// An HSM that is up, with the number of its endpoint.
struct Responding {
    number: usize,
    seen: HsmReport,
    dial: Arc<Dial>,
}

impl Responding {
    fn node_id(&self) -> Option<u32> {
        self.seen.own_entry().map(|own| own.node_id)
    }

    fn lists(&self, other: &Self) -> bool {
        self.number != other.number
            && self.seen.members.iter().any(|member| Some(member.node_id) == other.node_id())
    }

    /// Returns whether this HSM was removed from the cluster while it was unreachable. The sign is that it still lists
    /// another HSM that is up, but no other HSM that is up lists it. A removed HSM must not be used, because it may
    /// have users and keys that were deleted since.
    fn is_removed(&self, up: &[Self]) -> bool {
        self.node_id().is_some()
            && up.iter().any(|other| self.lists(other))
            && !up.iter().any(|other| other.lists(self))
    }
}

impl Endpoint {
    fn new(dial: Dial, listed: Option<Member>) -> Self {
        Self { dial: Arc::new(dial), listed, seen: None, health: Health::Untried, discarded: Vec::new() }
    }

    fn observe(&mut self, observation: Observation) {
        self.health = self.health.clone().after(observation, Instant::now());
    }
}

impl HsmReport {
    /// Returns the HSM's own entry in its list of members.
    fn own_entry(&self) -> Option<&Member> {
        self.members.iter().find(|member| member.node_id == self.node_id)
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::{ClusterIdentity, ClusterType, Dial, HsmReport, Member, Membership, Observation};
    use files::config::ServerConfig;
    use protocol::message::ClusterId;

    fn configured(addresses: usize) -> Membership {
        let dial = |number| Dial::new(&ServerConfig::new(&format!("host{number}"), 2225, Path::new("")));
        Membership::of(&(0..addresses).map(|number| dial(number).unwrap()).collect::<Vec<_>>())
    }

    fn hsm(key: u8, id: u8, node_id: u32, nodes: &[u32]) -> HsmReport {
        let member =
            |node_id: &u32| Member { node_id: *node_id, hostname: format!("host{node_id}"), port: 2225 };
        HsmReport {
            hsm_id: format!("hsm-{node_id}"),
            node_id,
            cluster: ClusterIdentity { key: vec![key], id: ClusterId([id; 32]) },
            cluster_type: ClusterType::default(),
            members: nodes.iter().map(member).collect(),
        }
    }

    #[test]
    fn another_cluster_is_refused_and_in_the_first_discovery_so_is_the_configuration() {
        for (second, is_member) in [
            (hsm(1, 1, 1, &[0, 1]), true),
            (hsm(1, 1, 5, &[5, 6]), true),
            (hsm(1, 2, 1, &[0, 1]), false),
            (hsm(2, 1, 1, &[0, 1]), false),
        ] {
            for is_settled in [false, true] {
                let mut membership = configured(2);
                membership.admit(0, hsm(1, 1, 0, &[0, 1])).unwrap();
                if is_settled {
                    membership.settle();
                }
                let case = (&second.cluster, &second.members, is_settled);
                assert_eq!(membership.admit(1, second.clone()).is_ok(), is_member, "{case:?}");
                assert_eq!(membership.conflict().is_some(), !is_member && !is_settled, "{case:?}");
            }
        }
    }

    #[test]
    fn an_hsm_that_no_other_lists_is_no_member() {
        for (lists, expected) in [
            ([&[0, 1, 2][..], &[0, 1, 2], &[0, 1, 2]], &[0, 1, 2][..]),
            ([&[0, 2], &[0, 1, 2], &[0, 2]], &[0, 2]),
            // The first has not heard of the new one yet.
            ([&[0, 1], &[0, 1, 2], &[0, 1, 2]], &[0, 1, 2]),
        ] {
            let mut membership = configured(3);
            for (number, node_id) in [(1, 1), (0, 0), (2, 2)] {
                membership.admit(number, hsm(1, 1, node_id, lists[number])).unwrap();
                membership.record(number, Observation::Responded);
            }
            assert_eq!(membership.members, expected, "{lists:?}");
        }
    }
}
