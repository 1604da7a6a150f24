//! Keeping a connection's links open and logged in, and the list of members current.
//!
//! A *probe* takes one link away, connects it if need be, asks the HSM for its members, and joins the login. No thread runs
//! in the background: a probe of a slow HSM goes on a little whenever the connection is used.

use std::future::poll_fn;
use std::sync::Arc;
use std::task::Poll;
use std::time::{Duration, Instant};

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use tokio::time::timeout_at;

use super::Connection;
use crate::ask::ask_single;
use crate::cluster::{Answer, Cluster, Failure, Server};
use crate::membership::{Endpoint, Health, Seen};
use crate::state::Shared;
use protocol::Refusal;
use protocol::device::{DescribePartition, ListMembers};
use wire::{Limits, certificate};

/// How hard to try the members.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Effort {
    /// Those that failed a moment ago are left alone.
    Routine,
    /// All are asked, but slow ones are not waited for.
    Fresh,
    /// Slow ones, too: the call would fail without them.
    Thorough,
}

pub(super) type Probe = BoxFuture<'static, Probed>;

pub(super) struct Probed {
    /// It has the link.
    alone: Cluster,
    seen: Option<Seen>,
    outcome: Answer<()>,
}

/// How old the list of members may be.
const REFRESH: Duration = Duration::from_millis(250);

impl Connection {
    pub(super) fn is_ready(&self, number: usize) -> bool {
        let state = self.shared.state();
        let has_link =
            |server: &Server| server.is_connected() && (state.login.is_none() || server.login().is_some());
        self.cluster.servers().get(number).is_some_and(has_link)
            && !state.membership.is(number, &Health::Slow)
    }

    /// Probes the members if that is due. Most of the time it costs nothing.
    pub(super) async fn refresh(&mut self) {
        self.follow_client();
        if self.is_stale() {
            self.prepare(Effort::Routine).await;
        }
    }

    /// Gets all members ready that can be.
    pub(super) async fn prepare(&mut self, effort: Effort) {
        self.follow_client();
        let asks_all = effort != Effort::Routine || self.is_stale();
        if asks_all {
            self.shared.state().refreshed = Some(Instant::now());
        }
        self.cluster.lost(&self.cluster.everywhere()).await;
        let (mut tried, mut epoch) = (Vec::new(), self.epoch);
        // An answer may name more members.
        while !self.cluster.interrupt().is_raised() {
            let mut wave = self.shared.state().membership.worth_trying();
            self.follow_client();
            if std::mem::replace(&mut epoch, self.epoch) != self.epoch {
                tried.clear();
            }
            wave.retain(|number| !tried.contains(number) && (asks_all || !self.is_ready(*number)));
            if wave.is_empty() {
                break;
            }
            self.probe_all(&wave, effort).await;
            tried.extend(wave);
        }
    }

    /// Connects to one member, so that a new thread waits for one handshake only.
    pub(super) async fn prepare_one(&mut self, number: usize) -> bool {
        self.follow_client();
        if self.shared.state().membership.is(number, &Health::Up) {
            let mut started = Vec::from_iter(self.start_probe(number).then_some(number));
            let deadline = Instant::now() + self.settings().failover_timeout;
            while self.probes.contains_key(&number) && self.finish_probe(Some(deadline), &mut started).await {
            }
            self.give_up_on(&[number]);
        }
        self.is_ready(number)
    }

    async fn probe_all(&mut self, wave: &[usize], effort: Effort) {
        let (mut started, mut awaited, mut glance) = (Vec::new(), Vec::new(), None);
        for number in wave.iter().copied() {
            let is_due = self.shared.state().membership.take_turn(number);
            if !is_due && effort == Effort::Routine {
                continue;
            }
            started.extend(self.start_probe(number).then_some(number));
            if effort == Effort::Thorough || !self.shared.state().membership.is(number, &Health::Slow) {
                awaited.push(number);
            } else if is_due {
                glance = Some(
                    Instant::now() + Duration::from_millis(if effort == Effort::Routine { 20 } else { 200 }),
                );
            }
        }
        let least = if effort == Effort::Thorough { Limits::default().connect } else { Duration::ZERO };
        let (patience, mut deadline) = (self.settings().failover_timeout.max(least), None);
        while !self.probes.is_empty() {
            let (ready, absent) = self.split::<()>(&self.members());
            let is_waiting = awaited.iter().any(|number| self.probes.contains_key(number));
            let until = match (ready.is_empty(), is_waiting) {
                _ if absent.is_empty() && !is_waiting => return,
                (true, _) => None,
                (false, true) => Some(*deadline.get_or_insert_with(|| Instant::now() + patience)),
                (false, false) => Some(glance.unwrap_or_else(Instant::now)),
            };
            if !self.finish_probe(until, &mut started).await {
                return self.give_up_on(&awaited);
            }
        }
    }

    /// Whether it is a new one.
    pub(super) fn start_probe(&mut self, number: usize) -> bool {
        let is_new = !self.probes.contains_key(&number);
        if is_new {
            self.probes
                .insert(number, probe(self.cluster.detach(number), number, Arc::clone(&self.shared)).boxed());
        }
        is_new
    }

    /// Waits for any probe, and records its result; `false` if none ends in time. One that was not `started` in this call
    /// may have failed only because nobody ran it, and begins again.
    async fn finish_probe(&mut self, until: Option<Instant>, started: &mut Vec<usize>) -> bool {
        let mut next = poll_fn(|context| {
            let mut polled = self
                .probes
                .iter_mut()
                .map(|(number, probe)| probe.poll_unpin(context).map(|probed| (*number, probed)));
            polled.find(Poll::is_ready).unwrap_or(Poll::Pending)
        });
        let finished = match until {
            Some(until) if until <= Instant::now() => (&mut next).now_or_never(),
            Some(until) => timeout_at(until.into(), next).await.ok(),
            None => Some(next.await),
        };
        let Some((number, Probed { mut alone, seen, outcome })) = finished else { return false };
        self.probes.remove(&number);
        // A link to an HSM that has not proved to be this member is never used.
        if seen.is_some() {
            self.cluster.exchange(number, &mut alone);
        }
        let health = match outcome {
            Ok(()) => Health::Up,
            Err(Failure::Refused(Refusal::LoginEnded)) => {
                self.end_login();
                Health::Up
            }
            Err(Failure::Refused(refusal)) => Health::Down(refusal.text().to_owned()),
            Err(_) if !started.contains(&number) => {
                started.push(number);
                return self.start_probe(number);
            }
            Err(Failure::NotReached(reason) | Failure::NoAnswer(reason)) => Health::Down(reason),
            Err(other @ (Failure::Interrupted | Failure::Limited)) => Health::Down(other.to_string()),
        };
        self.shared.state().membership.record(number, health, seen);
        true
    }

    fn give_up_on(&mut self, awaited: &[usize]) {
        for number in awaited.iter().filter(|number| self.probes.contains_key(number)) {
            self.shared.state().membership.record(*number, Health::Slow, None);
        }
    }

    /// Ends the links that cannot be told of a logout or a spent approval.
    pub(super) fn hang_up_on_absent(&mut self) {
        self.probes.clear();
        let (ready, _) = self.split::<()>(&self.members());
        for number in self.cluster.everywhere().into_iter().filter(|number| !ready.contains(number)) {
            self.cluster.detach(number);
        }
    }

    /// Takes over what other connections have learnt: new addresses, and the end of a login.
    fn follow_client(&mut self) {
        let state = self.shared.state();
        if self.epoch != state.epoch {
            self.epoch = state.epoch;
            self.probes.clear();
            self.cluster.servers.clear();
        }
        let new = state.membership.endpoints.iter().enumerate().skip(self.cluster.servers.len());
        self.cluster
            .servers
            .extend(new.map(|(number, endpoint)| Server::new(number, Arc::clone(&endpoint.dial))));
    }

    fn is_stale(&self) -> bool {
        self.shared.state().refreshed.is_none_or(|when| when.elapsed() > REFRESH)
    }
}

async fn probe(mut alone: Cluster, number: usize, shared: Arc<Shared>) -> Probed {
    alone.catch_up(number).await;
    alone.reconnect(&[number]).await;
    let seen = identify(&mut alone, number, &shared).await;
    let has_login = alone.servers().get(number).and_then(Server::login).is_some();
    let login = shared.state().login.clone().filter(|_| !has_login);
    let outcome = match (&seen, login) {
        (Ok(_), Some(login)) => login.join_one(&mut alone, number).await,
        (Ok(_), None) => Ok(()),
        (Err(failure), _) => Err(failure.clone()),
    };
    Probed { alone, seen: seen.ok(), outcome }
}

/// A discovered address must lead to the listed node of the same cluster. Another cluster, even a clone, may be there.
async fn identify(alone: &mut Cluster, number: usize, shared: &Shared) -> Answer<Seen> {
    let server = alone.servers.get_mut(number).ok_or(Failure::Interrupted)?;
    if let Some(limitation) = server.limitation() {
        let remedy = limitation.remedy().map(|remedy| format!("; {remedy}")).unwrap_or_default();
        return Err(Failure::NotReached(format!("{limitation}{remedy}")));
    }
    let (hsm_id, presented) =
        (server.hsm_id().unwrap_or_default().to_owned(), server.certificate().unwrap_or_default());
    let cluster_type = server.cluster_type();
    let members = ask_single(alone, number, ListMembers).await?;
    let before = shared.state().membership.endpoints.get(number).and_then(|endpoint| endpoint.seen.clone());
    let node_id = match before.filter(|before| before.hsm_id == hsm_id) {
        Some(before) => before.node_id,
        None => match ask_single(alone, number, DescribePartition).await {
            Err(Failure::Refused(Refusal::OlderRelease)) => None,
            described => Some(described?.node_id),
        },
    };
    let cluster_key = certificate::parse(&presented)
        .map(|presented| presented.public_key().raw.to_vec())
        .unwrap_or_default();
    let membership = &shared.state().membership;
    let is_foreign = membership.endpoints.get(number).is_some_and(|Endpoint { listed, health, .. }| {
        let has_other_key = membership.cluster_key.as_ref().is_some_and(|key| *key != cluster_key);
        match listed {
            Some(listed) => has_other_key || node_id.is_some_and(|own| own != listed.node_id),
            // The address of a removed HSM may be given to another cluster.
            None => has_other_key && *health != Health::Untried,
        }
    });
    if is_foreign {
        return Err(Failure::NotReached(format!("{hsm_id} of another cluster is at this address")));
    }
    Ok(Seen { hsm_id, node_id, cluster_key, cluster_type, members })
}
