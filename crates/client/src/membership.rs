//! Discovery: which addresses lead to the members of a cluster, and the health of each.
//!
//! The members are the HSMs that respond, and the HSMs that they list. A configured address may be a mapped port, an
//! alias or out of date, so it counts only once the HSM behind it has identified itself. An address never changes its
//! number.
//!
//! The first HSM that responds decides which cluster the client serves. If another configured address contradicts it
//! during the first discovery, the configuration is ambiguous, and the client serves neither cluster.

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
    Open,
    /// This address has responded first. The other configured addresses may still contradict it.
    Proposed(usize, ClusterIdentity),
    Settled(ClusterIdentity),
    Refused(MixedClustersError),
}

/// An address at which an HSM may be.
pub(crate) struct Endpoint {
    pub(crate) dial: Arc<Dial>,
    /// The member that is expected there, or `None` for a configured address.
    listed: Option<Member>,
    /// The HSM of this cluster that last responded there.
    pub(crate) seen: Option<HsmReport>,
    health: Health,
    /// Session keys to delete when the HSM responds again.
    pub(crate) discarded: Vec<KeyRef>,
}

/// An HSM's description of itself.
#[derive(Clone)]
pub(crate) struct HsmReport {
    pub(crate) hsm_id: String,
    /// HSMs of the first release do not report their node ID.
    pub(crate) node_id: Option<u32>,
    pub(crate) cluster: ClusterIdentity,
    pub(crate) cluster_type: ClusterType,
    pub(crate) members: Vec<Member>,
}

impl Membership {
    pub(crate) fn of(seeds: &[Dial]) -> Self {
        let endpoints = seeds.iter().map(|dial| Endpoint::new(dial.clone(), None)).collect();
        Self { endpoints, members: (0..seeds.len()).collect(), served: ServedCluster::Open }
    }

    /// Returns the endpoints to probe: the members, and while one is missing also the configured addresses, because it
    /// may be behind one of them.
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
            ServedCluster::Open | ServedCluster::Refused(_) => None,
        }
    }

    /// Returns why the client serves no cluster, if its configuration lists several.
    pub(crate) fn conflict(&self) -> Option<&MixedClustersError> {
        if let ServedCluster::Refused(conflict) = &self.served { Some(conflict) } else { None }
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

    pub(crate) fn absence_reason(&self, number: usize) -> String {
        let reason = || self.health(number).and_then(Health::reason).unwrap_or("the connection was lost");
        self.conflict().map_or_else(|| reason().to_owned(), ToString::to_string)
    }

    /// Decides whether to probe an address, and how long to wait. A probe that is waited for starts the next backoff.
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
        if !self.is_own(number, &seen) {
            let is_configured = self.endpoints.get(number).is_some_and(|endpoint| endpoint.listed.is_none());
            if let (ServedCluster::Proposed(first, _), true) = (&self.served, is_configured) {
                let names = [number.min(*first), number.max(*first)].map(|number| self.name(number));
                let [one, other] = names;
                self.served = ServedCluster::Refused(MixedClustersError(one, other));
            }
            return Err(foreign(&seen.hsm_id));
        }
        let Some(endpoint) = self.endpoints.get_mut(number) else { return Ok(()) };
        match (&endpoint.listed, seen.node_id) {
            (Some(Member { node_id, .. }), Some(own)) if *node_id != own => {
                Err(format!("node {own} is at this address, not node {node_id}"))
            }
            _ => {
                endpoint.seen = Some(seen);
                Ok(())
            }
        }
    }

    /// Updates the health of an address, and with it the list of members.
    pub(crate) fn record(&mut self, number: usize, observation: Observation) {
        let Some(endpoint) = self.endpoints.get_mut(number) else { return };
        let before = endpoint.health.reason().map(str::to_owned);
        endpoint.observe(observation);
        let new_reason =
            endpoint.health.reason().map(str::to_owned).filter(|now| Some(now) != before.as_ref());
        self.update_members();
        if let Some(reason) = new_reason.filter(|_| self.members.contains(&number)) {
            tracing::warn!("{} is not reached: {reason}", self.name(number));
        }
    }

    fn health(&self, number: usize) -> Option<&Health> {
        self.endpoints.get(number).map(|endpoint| &endpoint.health)
    }

    /// Returns whether an HSM belongs to the client's cluster. The first HSM that reports the cluster's identity
    /// defines it.
    fn is_own(&mut self, number: usize, seen: &HsmReport) -> bool {
        let cluster = match &mut self.served {
            ServedCluster::Open => {
                self.served = ServedCluster::Proposed(number, seen.cluster.clone());
                return true;
            }
            ServedCluster::Proposed(_, cluster) | ServedCluster::Settled(cluster) => cluster,
            ServedCluster::Refused(_) => return false,
        };
        // An HSM of an earlier release is told from a clone by its members: a clone has other node ids or addresses.
        let mut known = self
            .endpoints
            .iter()
            .filter_map(|endpoint| endpoint.seen.as_ref())
            .flat_map(|seen| &seen.members);
        let is_own = cluster
            .matches(&seen.cluster)
            .unwrap_or_else(|| known.any(|member| seen.members.contains(member)));
        if is_own {
            cluster.id = cluster.id.or(seen.cluster.id);
        }
        is_own
    }

    fn update_members(&mut self) {
        let all = self.responding();
        let up: Vec<_> = all.iter().filter(|hsm| !hsm.is_removed(&all)).collect();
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

    /// Returns each HSM that is up once. A second address of the same HSM is marked as down.
    fn responding(&mut self) -> Vec<Responding> {
        // Members come first, so that an HSM with two names keeps its connections.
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

    /// Returns the endpoint at which a member that has not responded was last seen, or else adds its listed address.
    fn endpoint_of(&mut self, member: &Member, template: &Dial, taken: &[usize]) -> usize {
        let is_member_endpoint = |Endpoint { dial, listed, seen, .. }: &Endpoint| match (listed, seen) {
            (Some(listed), _) => listed == member,
            (None, seen) => {
                dial.is_at(member) || seen.as_ref().and_then(|seen| seen.own(dial)) == Some(member)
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
        self.seen.own(&self.dial).map(|own| own.node_id)
    }

    fn lists(&self, other: &Self) -> bool {
        self.number != other.number
            && self.seen.members.iter().any(|member| Some(member.node_id) == other.node_id())
    }

    /// Returns whether this HSM lists others, none of which lists it. Such an HSM was removed while it was unreachable,
    /// and may have users and keys that were deleted since.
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
    fn own(&self, dial: &Dial) -> Option<&Member> {
        self.members
            .iter()
            .find(|member| self.node_id.map_or_else(|| dial.is_at(member), |own| own == member.node_id))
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

    fn hsm(key: u8, id: Option<u8>, node_id: u32, nodes: &[u32]) -> HsmReport {
        let member =
            |node_id: &u32| Member { node_id: *node_id, hostname: format!("host{node_id}"), port: 2225 };
        HsmReport {
            hsm_id: format!("hsm-{node_id}"),
            node_id: Some(node_id),
            cluster: ClusterIdentity { key: vec![key], id: id.map(|id| ClusterId([id; 32])) },
            cluster_type: ClusterType::default(),
            members: nodes.iter().map(member).collect(),
        }
    }

    #[test]
    fn another_cluster_is_refused_and_in_the_first_discovery_so_is_the_configuration() {
        for (first_id, second, is_member) in [
            (Some(1), hsm(1, Some(1), 1, &[0, 1]), true),
            (Some(1), hsm(1, Some(1), 5, &[5, 6]), true),
            (Some(1), hsm(1, Some(2), 1, &[0, 1]), false),
            (Some(1), hsm(2, Some(1), 1, &[0, 1]), false),
            (Some(1), hsm(1, None, 1, &[0, 1]), true),
            (Some(1), hsm(1, None, 2, &[2, 3]), false),
            (None, hsm(1, Some(1), 1, &[0, 1]), true),
            (None, hsm(1, None, 2, &[2, 3]), false),
            (None, hsm(2, None, 1, &[0, 1]), false),
        ] {
            for is_settled in [false, true] {
                let mut membership = configured(2);
                membership.admit(0, hsm(1, first_id, 0, &[0, 1])).unwrap();
                if is_settled {
                    membership.settle();
                }
                let case = (first_id, &second.cluster, &second.members, is_settled);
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
                membership.admit(number, hsm(1, Some(1), node_id, lists[number])).unwrap();
                membership.record(number, Observation::Responded);
            }
            assert_eq!(membership.members, expected, "{lists:?}");
        }
    }
}
