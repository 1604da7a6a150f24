//! Limits the number of connections without a login, and chooses which of them to evict (close).
//!
//! An unauthenticated connection costs an attacker nothing, so a new one is always admitted, and evicts
//! another if a limit is reached. A logged-in session is never evicted.
//!
//! The *victim*, which is the connection to evict, is chosen in three steps:
//!
//! 1. If the new connection's address has reached its own limit, only the connections of that address are candidates.
//!    Otherwise, if any address is *crowded*, that is, has more than a quarter of the allowed connections, only the
//!    connections of crowded addresses are. A flood thus affects only the clients that share its address.
//! 2. The candidates are grouped by their *stage*, which is their progress toward a login, and the largest group is
//!    chosen. A flood of silent connections thus does not evict a client that is logging in, even from its own address.
//! 3. The victim is the oldest connection of that group.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::mem;
use std::net::{IpAddr, Ipv6Addr};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use tokio_util::sync::CancellationToken;

use super::throttle::Throttle;
use crate::storage::settings::WithoutLogin;

/// The connections of one HSM that have no login.
pub struct UnauthenticatedConnections {
    limits: WithoutLogin,
    table: Mutex<Table>,
    /// The number of connections that were evicted since the process started.
    evicted: AtomicU64,
    /// The number of connections that have timed out since then.
    timed_out: AtomicU64,
    warnings: Throttle,
}

/// An address is crowded if it has more than `max_connections / CROWDED_DIVISOR` connections, such as 150 of 600.
const CROWDED_DIVISOR: u32 = 4;

/// The progress of a connection toward a login.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Stage {
    /// TCP is connected, and nothing was received.
    Silent,
    /// The TLS handshake is in progress.
    Handshake,
    /// The connection is idle between requests.
    Waiting,
    /// A request is being served.
    Calling,
}

/// All unauthenticated connections. Admission must stay cheap under a flood, so no operation scans the table.
#[derive(Default)]
struct Table {
    /// The connections by ID.
    entries: HashMap<u64, Entry>,
    /// The IDs of all connections.
    all: Stages,
    /// The IDs of each address's connections.
    addresses: HashMap<IpAddr, Stages>,
    /// The addresses with more than `crowded_above` connections.
    crowded: BTreeSet<IpAddr>,
    crowded_above: usize,
    next_id: u64,
}

struct Entry {
    address: IpAddr,
    stage: Stage,
    evicted: CancellationToken,
}

/// Connection IDs by stage. A lower ID is an older connection.
#[derive(Default)]
struct Stages(BTreeMap<Stage, BTreeSet<u64>>);

/// A handle for one connection, which is in the table while it has no login.
pub(super) struct TrackedConnection {
    connections: Arc<UnauthenticatedConnections>,
    address: IpAddr,
    /// The connection's ID in the table, or `None` while it is logged in.
    id: Option<u64>,
    /// The time of connecting or of the last logout.
    since: Instant,
    evicted: CancellationToken,
}

impl UnauthenticatedConnections {
    /// Creates an empty table with these limits.
    #[must_use]
    pub fn new(limits: WithoutLogin) -> Self {
        let crowded_above = to_usize(limits.max_connections / CROWDED_DIVISOR);
        let table = Mutex::new(Table { crowded_above, ..Table::default() });
        Self { limits, table, evicted: 0.into(), timed_out: 0.into(), warnings: Throttle::default() }
    }

    /// Returns the number of unauthenticated connections.
    #[must_use]
    pub fn len(&self) -> usize {
        self.table().entries.len()
    }

    /// Returns whether there are no unauthenticated connections.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns the number of connections evicted since the process started.
    #[must_use]
    pub fn evicted(&self) -> u64 {
        self.evicted.load(Ordering::Relaxed)
    }

    /// Returns the number of connections that did not log in in time, since the process started.
    #[must_use]
    pub fn timed_out(&self) -> u64 {
        self.timed_out.load(Ordering::Relaxed)
    }

    /// Admits a connection, evicting another if a limit is reached.
    pub(super) fn admit(self: &Arc<Self>, address: IpAddr) -> TrackedConnection {
        let address = network(address);
        let evicted = CancellationToken::new();
        let id = Some(self.insert(address, Stage::Silent, &evicted));
        TrackedConnection { connections: Arc::clone(self), address, id, since: Instant::now(), evicted }
    }

    /// Evicts one unauthenticated connection, and returns whether there was any.
    pub(super) fn evict_one(&self) -> bool {
        let mut table = self.table();
        let count_before = table.entries.len();
        self.evict_any(&mut table);
        table.entries.len() < count_before
    }

    fn insert(&self, address: IpAddr, stage: Stage, evicted: &CancellationToken) -> u64 {
        let WithoutLogin { max_connections, max_connections_per_address, .. } = self.limits;
        let mut table = self.table();
        let same_address = table.addresses.get(&address);
        if same_address
            .is_some_and(|same_address| same_address.len() >= to_usize(max_connections_per_address))
        {
            let victim = same_address.and_then(|same_address| choose_victim(&[same_address]));
            self.evict(&mut table, victim);
        } else if table.entries.len() >= to_usize(max_connections) {
            self.evict_any(&mut table);
        }
        table.insert(Entry { address, stage, evicted: evicted.clone() })
    }

    /// Evicts a connection of a crowded address, or of any address if none is crowded.
    fn evict_any(&self, table: &mut Table) {
        let crowded: Vec<&Stages> =
            table.crowded.iter().filter_map(|address| table.addresses.get(address)).collect();
        let victim = if crowded.is_empty() { choose_victim(&[&table.all]) } else { choose_victim(&crowded) };
        self.evict(table, victim);
    }

    fn evict(&self, table: &mut Table, victim: Option<u64>) {
        let Some(Entry { address, evicted, .. }) = victim.and_then(|id| table.remove(id)) else {
            return;
        };
        evicted.cancel();
        self.evicted.fetch_add(1, Ordering::Relaxed);
        if let Some(suppressed) = self.warnings.take() {
            let more = suppressed.get();
            tracing::warn!(%address, more, "too many connections without a login: closed an old one");
        }
    }

    fn table(&self) -> MutexGuard<'_, Table> {
        self.table.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Table {
    fn insert(&mut self, entry: Entry) -> u64 {
        let id = self.next_id;
        self.next_id = id.saturating_add(1);
        self.all.insert(entry.stage, id);
        let same_address = self.addresses.entry(entry.address).or_default();
        same_address.insert(entry.stage, id);
        if same_address.len() > self.crowded_above {
            self.crowded.insert(entry.address);
        }
        self.entries.insert(id, entry);
        id
    }

    fn remove(&mut self, id: u64) -> Option<Entry> {
        let entry = self.entries.remove(&id)?;
        self.all.remove(entry.stage, id);
        let same_address = self.addresses.get_mut(&entry.address)?;
        same_address.remove(entry.stage, id);
        let remaining = same_address.len();
        if remaining <= self.crowded_above {
            self.crowded.remove(&entry.address);
        }
        if remaining == 0 {
            self.addresses.remove(&entry.address);
        }
        Some(entry)
    }

    fn set_stage(&mut self, id: u64, stage: Stage) {
        let Some(entry) = self.entries.get_mut(&id) else { return };
        let previous_stage = mem::replace(&mut entry.stage, stage);
        for stages in [Some(&mut self.all), self.addresses.get_mut(&entry.address)].into_iter().flatten() {
            stages.remove(previous_stage, id);
            stages.insert(stage, id);
        }
    }
}

impl Stage {
    const ALL: [Self; 4] = [Self::Silent, Self::Handshake, Self::Waiting, Self::Calling];
}

impl Stages {
    fn insert(&mut self, stage: Stage, id: u64) {
        self.0.entry(stage).or_default().insert(id);
    }

    fn remove(&mut self, stage: Stage, id: u64) {
        self.0.entry(stage).or_default().remove(&id);
    }

    fn len(&self) -> usize {
        self.0.values().map(BTreeSet::len).sum()
    }

    fn count_at(&self, stage: Stage) -> usize {
        self.0.get(&stage).map_or(0, BTreeSet::len)
    }

    fn oldest(&self, stage: Stage) -> Option<u64> {
        self.0.get(&stage)?.first().copied()
    }
}

/// Returns the ID of the oldest connection in the stage that has the most connections. If stages tie, the earliest
/// stage is chosen, so that silent connections go first.
fn choose_victim(among: &[&Stages]) -> Option<u64> {
    let count_at = |stage: &Stage| among.iter().map(|stages| stages.count_at(*stage)).sum::<usize>();
    // `max_by_key` returns the last of several maxima, so the stages are reversed.
    let stage = Stage::ALL.into_iter().rev().max_by_key(count_at)?;
    among.iter().filter_map(|stages| stages.oldest(stage)).min()
}

impl TrackedConnection {
    /// Returns a token that is cancelled when this connection is evicted.
    pub(super) fn eviction_token(&self) -> CancellationToken {
        self.evicted.clone()
    }

    pub(super) fn is_logged_in(&self) -> bool {
        self.id.is_none()
    }

    /// Returns the time left to log in, or `None` if the connection is logged in.
    pub(super) fn time_left(&self, limit: Duration) -> Option<Duration> {
        self.id.map(|_| limit.saturating_sub(self.since.elapsed()))
    }

    /// Records the connection's stage. Does nothing while it is logged in.
    pub(super) fn set_stage(&self, stage: Stage) {
        let Some(id) = self.id else { return };
        self.connections.table().set_stage(id, stage);
    }

    /// Records a login, after which the connection cannot be evicted.
    pub(super) fn logged_in(&mut self) {
        self.leave_table();
    }

    fn leave_table(&mut self) {
        if let Some(id) = self.id.take() {
            self.connections.table().remove(id);
        }
    }

    /// Records a logout. The connection returns to the table as its newest entry, and its time to log in starts again.
    pub(super) fn logged_out(&mut self) {
        if self.id.is_none() {
            self.since = Instant::now();
            self.id = Some(self.connections.insert(self.address, Stage::Waiting, &self.evicted));
        }
    }

    /// Counts this connection among those that did not log in in time.
    pub(super) fn timed_out(&self) {
        self.connections.timed_out.fetch_add(1, Ordering::Relaxed);
    }
}

impl Drop for TrackedConnection {
    fn drop(&mut self) {
        self.leave_table();
    }
}

/// Returns the address under which a client's connections are counted. An IPv4 address stands for itself. An IPv6
/// address counts as its /64 network, because one host can use all addresses of that network.
fn network(address: IpAddr) -> IpAddr {
    match address.to_canonical() {
        IpAddr::V4(address) => IpAddr::V4(address),
        IpAddr::V6(address) => IpAddr::V6(Ipv6Addr::from_bits(address.to_bits() >> 64 << 64)),
    }
}

fn to_usize(count: u32) -> usize {
    usize::try_from(count).unwrap_or(usize::MAX)
}

#[cfg(test)]
mod tests {
    use std::net::IpAddr;
    use std::sync::Arc;

    use super::{Stage, TrackedConnection, UnauthenticatedConnections};
    use crate::storage::settings::WithoutLogin;

    const LIMITS: WithoutLogin =
        WithoutLogin { max_connections: 6, max_connections_per_address: 4, seconds: 1 };

    fn admit(connections: &Arc<UnauthenticatedConnections>, address: &str) -> TrackedConnection {
        connections.admit(address.parse::<IpAddr>().unwrap())
    }

    fn is_evicted(tracked: &TrackedConnection) -> bool {
        tracked.evicted.is_cancelled()
    }

    #[test]
    fn the_per_address_limit_evicts_the_oldest_of_that_address() {
        let connections = Arc::new(UnauthenticatedConnections::new(LIMITS));
        let other = admit(&connections, "10.0.0.2");
        let admitted: Vec<_> = (0..6).map(|_| admit(&connections, "10.0.0.1")).collect();
        assert_eq!(
            admitted.iter().map(is_evicted).collect::<Vec<_>>(),
            [true, true, false, false, false, false]
        );
        assert!(!is_evicted(&other));
        assert_eq!((connections.len(), connections.evicted()), (5, 2));
    }

    #[test]
    fn a_crowded_address_is_evicted_first() {
        let connections = Arc::new(UnauthenticatedConnections::new(LIMITS));
        let crowd: Vec<_> = (0..4).map(|_| admit(&connections, "10.0.0.1")).collect();
        let others: Vec<_> = (2..6).map(|id| admit(&connections, &format!("10.0.0.{id}"))).collect();
        assert_eq!(crowd.iter().map(is_evicted).collect::<Vec<_>>(), [true, true, false, false]);
        assert!(!others.iter().any(is_evicted));
    }

    #[test]
    fn a_logged_in_session_is_never_evicted() {
        let connections = Arc::new(UnauthenticatedConnections::new(LIMITS));
        let mut session = admit(&connections, "10.0.0.1");
        session.logged_in();
        let crowd: Vec<_> = (0..9).map(|_| admit(&connections, "10.0.0.1")).collect();
        for _ in 0..9 {
            connections.evict_one();
        }
        assert!(!is_evicted(&session));
        assert!(crowd.iter().all(is_evicted));
        assert!(connections.is_empty());
    }

    #[test]
    fn a_logout_makes_a_session_the_newest_unauthenticated_one() {
        let connections = Arc::new(UnauthenticatedConnections::new(LIMITS));
        let mut session = admit(&connections, "10.0.0.1");
        session.logged_in();
        let crowd: Vec<_> = (0..4).map(|_| admit(&connections, "10.0.0.1")).collect();
        crowd.iter().for_each(|tracked| tracked.set_stage(Stage::Waiting));
        session.logged_out();
        assert!(session.id.is_some() && !is_evicted(&session) && is_evicted(&crowd[0]));
        drop(session);
        assert_eq!(connections.len(), 3);
    }

    #[test]
    fn silent_connections_evict_only_each_other() {
        let connections = Arc::new(UnauthenticatedConnections::new(LIMITS));
        let caller = admit(&connections, "10.0.0.1");
        caller.set_stage(Stage::Calling);
        let greeted = admit(&connections, "10.0.0.1");
        greeted.set_stage(Stage::Waiting);
        let crowd: Vec<_> = (0..9).map(|_| admit(&connections, "10.0.0.1")).collect();
        assert!(!is_evicted(&caller) && !is_evicted(&greeted));
        assert_eq!(crowd.iter().filter(|tracked| is_evicted(tracked)).count(), 7);
    }

    #[test]
    fn the_oldest_is_evicted_if_no_address_is_crowded() {
        let connections = Arc::new(UnauthenticatedConnections::new(LIMITS));
        let crowd: Vec<_> = (0..8).map(|host| admit(&connections, &format!("10.0.0.{}", 9 - host))).collect();
        assert!(crowd[..2].iter().all(is_evicted) && !crowd[2..].iter().any(is_evicted));
    }

    #[test]
    fn the_addresses_of_an_ipv6_network_count_as_one() {
        let connections = Arc::new(UnauthenticatedConnections::new(LIMITS));
        let crowd: Vec<_> = (0..5).map(|host| admit(&connections, &format!("2001:db8::{host}"))).collect();
        assert!(is_evicted(&crowd[0]));
        assert!(!is_evicted(&admit(&connections, "2001:db8:0:1::1")));
    }
}
