//! Discovery: which addresses lead to the members of a cluster, and how each is doing.
//!
//! The members are the HSMs that answer, and those that these list. A configured address may be a mapped port, a second
//! name or out of date, so it counts only once it has shown which HSM is behind it. An address keeps its number for good.

use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::cluster::Dial;
use protocol::ClusterType;
use protocol::device::Member;
use wire::link::Address;

/// The knowledge that all connections of a client share.
pub(crate) struct Membership {
    pub(crate) endpoints: Vec<Endpoint>,
    /// One number for each member, in order. Until an HSM has answered, those of the configuration.
    pub(crate) members: Vec<usize>,
    /// The public key in the certificate of the first HSM that answered.
    pub(crate) cluster_key: Option<Vec<u8>>,
}

/// An address.
pub(crate) struct Endpoint {
    pub(crate) dial: Arc<Dial>,
    /// The member that should be there; `None` for a configured address.
    pub(crate) listed: Option<Member>,
    pub(crate) seen: Option<Seen>,
    pub(crate) health: Health,
    /// Until when it is left alone, unless it is up.
    backoff: Instant,
}

/// An HSM's account of itself.
#[derive(Clone)]
pub(crate) struct Seen {
    pub(crate) hsm_id: String,
    /// The first release does not tell it.
    pub(crate) node_id: Option<u32>,
    pub(crate) cluster_key: Vec<u8>,
    pub(crate) cluster_type: ClusterType,
    pub(crate) members: Vec<Member>,
}

#[derive(Clone, PartialEq, Eq)]
pub(crate) enum Health {
    Untried,
    Up,
    /// It has kept a caller waiting, and is not waited for until it has answered again.
    Slow,
    Down(String),
}

const BACKOFF: Duration = Duration::from_secs(1);

impl Membership {
    pub(crate) fn of(seeds: &[Dial]) -> Self {
        let endpoints = seeds.iter().map(|dial| Endpoint::new(dial.clone(), None)).collect();
        Self { endpoints, members: (0..seeds.len()).collect(), cluster_key: None }
    }

    /// The members; and while one is missing, the configured addresses, as it may be behind one.
    pub(crate) fn worth_trying(&self) -> Vec<usize> {
        let is_whole = self.members.iter().all(|number| self.is(*number, &Health::Up));
        let is_worth = |(number, endpoint): &(usize, &Endpoint)| {
            self.members.contains(number) || (!is_whole && endpoint.listed.is_none())
        };
        self.endpoints.iter().enumerate().filter(is_worth).map(|(number, _)| number).collect()
    }

    pub(crate) fn cluster_type(&self) -> ClusterType {
        let seen = self.members.iter().find_map(|number| self.endpoints.get(*number)?.seen.as_ref());
        seen.map(|seen| seen.cluster_type).unwrap_or_default()
    }

    pub(crate) fn is(&self, number: usize, health: &Health) -> bool {
        self.endpoints.get(number).is_some_and(|endpoint| endpoint.health == *health)
    }

    /// Whether it is time to try an address; if so, it is not again for a while.
    pub(crate) fn take_turn(&mut self, number: usize) -> bool {
        let Some(endpoint) = self.endpoints.get_mut(number) else { return false };
        let is_due =
            matches!(endpoint.health, Health::Untried | Health::Up) || endpoint.backoff <= Instant::now();
        if is_due {
            endpoint.backoff = Instant::now() + BACKOFF;
        }
        is_due
    }

    pub(crate) fn why_missing(&self, number: usize) -> String {
        match self.endpoints.get(number).map(|endpoint| &endpoint.health) {
            Some(Health::Down(reason)) => reason.clone(),
            Some(Health::Slow) => "it does not answer".to_owned(),
            Some(Health::Untried | Health::Up) | None => "the connection was lost".to_owned(),
        }
    }

    pub(crate) fn record(&mut self, number: usize, health: Health, seen: Option<Seen>) {
        let Some(endpoint) = self.endpoints.get_mut(number) else { return };
        let (dial, is_news) = (Arc::clone(&endpoint.dial), health != endpoint.health && health != Health::Up);
        (endpoint.health, endpoint.backoff) = (health, Instant::now() + BACKOFF);
        if let Some(seen) = seen {
            self.cluster_key.get_or_insert_with(|| seen.cluster_key.clone());
            endpoint.seen = Some(seen);
        }
        self.count();
        if is_news && self.members.contains(&number) {
            tracing::warn!("server {number}({}) is not reached: {}", dial.name, self.why_missing(number));
        }
    }

    fn count(&mut self) {
        // Members first: an HSM with two names keeps the connections that it has.
        let others = (0..self.endpoints.len()).filter(|number| !self.members.contains(number));
        let mut up: Vec<(usize, Seen, Arc<Dial>)> = Vec::new();
        for number in self.members.iter().copied().chain(others) {
            let Some(Endpoint { health: health @ Health::Up, seen: Some(seen), dial, .. }) =
                self.endpoints.get_mut(number)
            else {
                continue;
            };
            match up.iter().find(|(_, first, _)| first.hsm_id == seen.hsm_id) {
                Some((first, ..)) => *health = Health::Down(format!("it is the same HSM as server {first}")),
                None => up.push((number, seen.clone(), Arc::clone(dial))),
            }
        }
        let mut members: Vec<_> = up.iter().map(|(number, ..)| *number).collect();
        let mut nodes: Vec<_> =
            up.iter().filter_map(|(_, seen, dial)| seen.own(dial).map(|own| own.node_id)).collect();
        for (member, like) in
            up.iter().flat_map(|(_, seen, dial)| seen.members.iter().map(move |member| (member, dial)))
        {
            if !nodes.contains(&member.node_id) {
                nodes.push(member.node_id);
                members.push(self.endpoint_of(member, like, &members));
            }
        }
        if !members.is_empty() {
            members.sort_unstable();
            self.members = members;
        }
    }

    /// Where a member that has not answered was last seen, or else where it is listed.
    fn endpoint_of(&mut self, member: &Member, like: &Dial, taken: &[usize]) -> usize {
        let is_its = |Endpoint { dial, listed, seen, .. }: &Endpoint| match (listed, seen) {
            (Some(listed), _) => listed == member,
            (None, seen) => {
                is_at(dial, member) || seen.as_ref().and_then(|seen| seen.own(dial)) == Some(member)
            }
        };
        let known = self
            .endpoints
            .iter()
            .enumerate()
            .position(|(number, endpoint)| !taken.contains(&number) && is_its(endpoint));
        known.unwrap_or_else(|| {
            let Member { hostname, port, .. } = member.clone();
            let address = Address::Named(hostname.clone(), port);
            let dial = Dial { name: hostname.clone(), hostname, port, address, ..like.clone() };
            self.endpoints.push(Endpoint::new(dial, Some(member.clone())));
            self.endpoints.len().saturating_sub(1)
        })
    }
}

impl Endpoint {
    fn new(dial: Dial, listed: Option<Member>) -> Self {
        Self { dial: Arc::new(dial), listed, seen: None, health: Health::Untried, backoff: Instant::now() }
    }
}

impl Seen {
    /// Its own line in its list.
    fn own(&self, dial: &Dial) -> Option<&Member> {
        self.members
            .iter()
            .find(|member| self.node_id.map_or_else(|| is_at(dial, member), |own| own == member.node_id))
    }
}

fn is_at(dial: &Dial, member: &Member) -> bool {
    dial.hostname == member.hostname && dial.port == member.port
}
