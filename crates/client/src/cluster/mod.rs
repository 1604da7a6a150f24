//! A [`Cluster`] has the connections to the configured servers, each of which is one HSM. The servers are numbered from
//! 0, in order. A *scope* is a list of server numbers. A request goes to all servers of a scope concurrently, and
//! yields one result for each.
//!
//! # How a change reaches every server or none
//!
//! [`Cluster::change`] has two phases, or *rounds*. The first is a *dry run*: every server checks whether it would
//! accept the request, and changes nothing. The *commit* follows only when all servers have agreed, or the caller's
//! [`Supervisor`] has left out those that have not. Each change has an id, and a server that has already made the
//! change with that id repeats its response, so a retry is safe. The dry run also *reserves* the user, key or setting
//! for this client, so that all servers make the changes of several clients in the same order.
//!
//! A server that dies, stalls or sends garbage yields a result, too: a [`ServerError`]. Its connection is dropped;
//! [`Cluster::reconnect`] opens a new one, on which nobody is logged in.
//!
//! # Example
//!
//! Listing the users of each server:
//!
//! ```
//! use cloudhsm::cluster::Cluster;
//! use cloudhsm::interrupt::Interrupt;
//! use cloudhsm::protocol::user::ListUsers;
//! use cloudhsm::wire::Limits;
//!
//! # fn main() -> Result<(), Box<dyn std::error::Error>> {
//! # use cloudhsm::internal::runner::{ClusterPlan, Runner, Tool};
//! # let runner = Runner::start(ClusterPlan { nodes: Some(2), ..Default::default() }, &Default::default())?;
//! # let dials = runner.dials(Tool::Cmu, None)?;
//! # tokio::runtime::Runtime::new()?.block_on(async {
//! // A `Dial` has what is needed to connect to one server. `Dial::new` makes it from the configuration.
//! let mut cluster = Cluster::new(dials, Limits::default(), Interrupt::default());
//! let servers = cluster.server_numbers();
//! cluster.open(&servers, |_| (), |_, _| ()).await;
//!
//! let results = cluster.read(&servers, ListUsers).await?;
//! assert_eq!(results.len(), 2);
//! for users in results {
//!     assert!(users?.iter().any(|user| user.name == "admin"));
//! }
//! # Ok(())
//! # })
//! # }
//! ```

mod admission;
mod call;
mod change;
mod close;
mod context;
mod history;
mod home;
mod identity;
mod login;
mod members;
mod missed;
mod pending;
mod request;
mod request_log;
mod reservation;
mod result;
mod resume;
mod round;
mod server;
mod unlisted;
mod users;
mod wait_policy;

use std::collections::BTreeMap;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use tokio::task::yield_now;
use tokio::time::{Instant, Sleep};
use tracing::{Instrument, debug, debug_span};

use crate::interrupt::Interrupt;
use protocol::Operation;
use protocol::message::Reservation;
use server::Attempt;
use wire::Limits;

pub use call::{CompletedCall, Permit};
pub use change::{ChangeOutcome, Choice, PreparedChange, Supervisor};
#[doc(hidden)]
pub use home::covers;
pub use identity::MixedClustersError;
pub use login::LoggedInUser;
pub use members::{DiscoveryError, authenticated_members, authenticated_members_of, members};
pub use missed::MissedMembers;
pub use pending::PendingServers;
pub use request::{PrepareError, PreparedRequest};
pub use result::{ServerError, ServerResult};
pub use server::{Dial, Limitation, OpenOutcome, Owner, Server};
pub use unlisted::{
    Clusters, Peers, UnlistedMembers, all_unlisted, peers, peers_of_each, unlisted, with_all_members,
};
pub use users::{authenticated_lives, authenticated_users, authenticated_users_uncounted};

pub(crate) use close::{CLOSE_WAIT, EndingLogins};
pub(crate) use identity::{ClusterIdentity, foreign};
pub(crate) use result::successful;
pub(crate) use wait_policy::WaitPolicy;

use call::{CallFuture, RawCall};
use resume::KeptLogin;
use round::{DryRun, Execute, RoundKind};

/// All servers that a client manages, connected or not.
pub struct Cluster {
    pub(crate) servers: Vec<Server>,
    limits: Limits,
    /// The flag that Ctrl-C or a signal raises to end the wait for the servers.
    interrupt: Interrupt,
    /// After an interrupt, a request is abandoned only once it has been waiting for this long.
    grace: Duration,
    /// The logins that a retry may repeat after it has reconnected, by server number.
    kept_logins: BTreeMap<usize, KeptLogin>,
    /// The servers whose responses are outstanding.
    pending: PendingServers,
    /// How long a request waits for a slow server before the caller proceeds without that server.
    pub(crate) wait_policy: WaitPolicy,
    /// The timer of the wait policy. It is reused between calls, because resetting a timer is cheaper than registering
    /// one.
    timer: Option<Pin<Box<Sleep>>>,
    /// Whether an HSM has ended a login on a connection that is still open.
    pub(crate) was_logged_out: bool,
    /// The contents of the quorum token files whose approvals were submitted, and whose tokens may still be unused. A
    /// file has a token for each HSM. When one HSM has used its token, the client deletes the file's other tokens, so
    /// that they cannot approve the operation again.
    pub(crate) approved: Vec<Vec<u8>>,
    /// The only cluster that new connections may lead to, or `None` if there is no such restriction.
    pub(crate) required_cluster: Option<ClusterIdentity>,
    /// Whether a new connection fails if it leads to another server's HSM, or to another cluster: see
    /// [`pin_servers`](Self::pin_servers).
    are_servers_pinned: bool,
    /// Whether injected faults must not count the current requests: see [`uncounted`](Self::uncounted).
    pub(crate) is_uncounted: bool,
    /// Whether requests may change the HSMs.
    permit: Permit,
    /// See [`restrict_to_reads`](Self::restrict_to_reads).
    only_reads: bool,
}

/// The outcome of reconnecting to a server.
pub enum ReconnectOutcome {
    /// There is a connection again, and the server has proved that it belongs to the cluster.
    Trusted {
        /// The user who was logged in on the lost connection and has to log in again.
        was: Option<LoggedInUser>,
    },
    /// There is a connection again, but the server has not proved that it belongs to the cluster.
    Limited,
    /// There is still no connection.
    No,
}

impl Cluster {
    /// Creates a cluster of these servers, which are not connected yet.
    #[must_use]
    pub fn new(dials: Vec<Dial>, limits: Limits, interrupt: Interrupt) -> Self {
        let servers =
            dials.into_iter().enumerate().map(|(number, dial)| Server::new(number, Arc::new(dial))).collect();
        Self {
            servers,
            limits,
            interrupt,
            grace: Duration::ZERO,
            kept_logins: BTreeMap::new(),
            pending: PendingServers::default(),
            wait_policy: WaitPolicy::Full,
            timer: None,
            was_logged_out: false,
            approved: Vec::new(),
            required_cluster: None,
            are_servers_pinned: false,
            is_uncounted: false,
            permit: Permit::Change,
            only_reads: false,
        }
    }

    /// Sets the timeout of all further calls, and returns the previous one.
    pub fn set_call_timeout(&mut self, limit: Duration) -> Duration {
        std::mem::replace(&mut self.limits.call, limit)
    }

    /// Sets a grace period for interrupts. Without one, an interrupt ends all requests at once, and the servers that
    /// have not responded yet lose their connections.
    ///
    /// With a grace period, an interrupt gives up only on the servers that take longer than `grace` to respond. The
    /// other servers keep their connections, and still get every request except the commit of a change.
    pub fn set_interrupt_grace(&mut self, grace: Duration) {
        self.grace = grace;
    }

    /// Returns a live view of the servers that have not responded to the current request.
    #[must_use]
    pub fn pending(&self) -> PendingServers {
        self.pending.clone()
    }

    /// Returns all servers, in the order of their numbers.
    #[must_use]
    pub fn servers(&self) -> &[Server] {
        &self.servers
    }

    /// Returns two configured servers that are the same HSM, if any. With such a configuration, a change on one HSM
    /// would be reported as a change on two.
    #[must_use]
    pub fn duplicate_servers(&self) -> Option<(&Server, &Server)> {
        self.servers.iter().enumerate().find_map(|(position, one)| {
            let is_same = |other: &&Server| one.hsm_id().is_some() && other.hsm_id() == one.hsm_id();
            let other = self.servers.iter().skip(position.saturating_add(1)).find(is_same)?;
            Some((one, other))
        })
    }

    /// Returns the numbers of all servers: the scope of the whole cluster.
    #[must_use]
    pub fn server_numbers(&self) -> Vec<usize> {
        (0..self.servers.len()).collect()
    }

    /// Connects to these servers concurrently. For each server in order, calls `before` when the wait for it begins,
    /// and `after` with the outcome.
    pub async fn open(
        &mut self,
        scope: &[usize],
        mut before: impl FnMut(&Server),
        mut after: impl FnMut(&Server, &OpenOutcome),
    ) {
        let limits = self.limits;
        let deadline = Instant::now() + self.grace;
        let chosen = scope.iter().filter_map(|number| self.servers.get(*number));
        let tasks: Vec<_> = chosen
            .map(|server| {
                let number = server.number();
                let dial = server.dial();
                let pending = self.pending();
                let opening = async move {
                    pending.track(number, Arc::clone(&dial), async { dial.attempt(&limits).await }).await
                };
                // Each connection gets a task, so that all proceed while the loop below waits for the first.
                (number, tokio::spawn(opening.instrument(debug_span!("connect", server = number))))
            })
            .collect();

        for (number, mut opening) in tasks {
            let Some(server) = self.servers.get(number) else { continue };
            before(server);

            let interrupted = || Attempt::abandoned("interrupted".to_owned());
            let Attempt { outcome: mut opened, has_certificate_error } = tokio::select! {
                biased;
                opened = &mut opening => opened.unwrap_or_else(|error| Attempt::abandoned(error.to_string())),
                () = self.interrupt.raised_after(deadline) => {
                    opening.abort();
                    // The aborted task must first drop its connection and leave the list of pending servers. How it
                    // ended does not matter.
                    let _ = opening.await;
                    interrupted()
                }
            };

            // The address may now lead to an HSM or a cluster that this server must not use.
            let misdirection =
                server.dial().refusal_of(&mut opened).or_else(|| self.misdirection(server, &mut opened));
            let Some(server) = self.servers.get_mut(number) else { continue };
            server.has_certificate_error = has_certificate_error && misdirection.is_none();
            if let Some(reason) = misdirection {
                after(server, &OpenOutcome::Failed(reason.clone()));
                server.refuse_connection(reason);
            } else {
                after(server, &opened);
                server.set_connection(opened);
            }
        }
    }

    /// Returns the servers of a scope that are known to have lost their connection. Nothing is sent to find that out.
    pub async fn lost(&mut self, scope: &[usize]) -> Vec<usize> {
        // A runtime with one thread reads from its sockets only while tasks yield to it. Without this, connections
        // that the other end closed since the last command would look alive.
        yield_now().await;
        let mut is_lost =
            |number: usize| self.servers.get_mut(number).is_some_and(|server| !server.is_alive());
        scope.iter().copied().filter(|number| is_lost(*number)).collect()
    }

    /// Reconnects to the servers of a scope that have lost their connection, and returns the outcome for each of them.
    pub async fn reconnect(&mut self, scope: &[usize]) -> Vec<(usize, ReconnectOutcome)> {
        let lost = self.lost(scope).await;
        let mut results = Vec::new();
        self.open(
            &lost,
            |server| {
                if server.was_tried() {
                    debug!(server = server.number(), "reconnecting");
                }
            },
            |server, opened| {
                let outcome = match opened {
                    OpenOutcome::Trusted(_) => ReconnectOutcome::Trusted { was: server.login().cloned() },
                    OpenOutcome::Limited(..) => ReconnectOutcome::Limited,
                    OpenOutcome::Failed(_) => ReconnectOutcome::No,
                };
                results.push((server.number(), outcome));
            },
        )
        .await;
        results
    }

    /// Has these servers check concurrently whether they would accept a request, without changing anything. The results
    /// are in the order of `scope`.
    pub async fn dry_run<O: Operation>(
        &mut self,
        scope: &[usize],
        request: &PreparedRequest<O>,
    ) -> Vec<ServerResult<()>> {
        self.call_all::<O, DryRun>(scope, request).await
    }

    /// Executes a request on these servers concurrently, and returns the results in the order of `scope`. A server that
    /// receives the same request twice executes it once. To change something on several servers safely, use
    /// [`change`](Self::change).
    pub async fn execute<O: Operation>(
        &mut self,
        scope: &[usize],
        request: &PreparedRequest<O>,
    ) -> Vec<ServerResult<O::Reply>> {
        self.call_all::<O, Execute>(scope, request).await
    }

    /// Executes an operation on these servers concurrently, without a dry run. This is meant for operations that change
    /// nothing, such as a listing.
    ///
    /// # Errors
    ///
    /// If the operation cannot be sent to any server.
    pub async fn read<O: Operation>(
        &mut self,
        scope: &[usize],
        operation: O,
    ) -> Result<Vec<ServerResult<O::Reply>>, PrepareError> {
        // One round is enough: a server that fails leaves nothing half done on the others.
        Ok(self.execute(scope, &PreparedRequest::new(operation)?).await)
    }

    /// Reads a long list from each of these servers, one page (that is, one response) after another. No server waits
    /// for another. `first` requests the first page. `next` is given a page, and returns the request for the following
    /// page, if there is one. The results are in the order of `scope`.
    ///
    /// # Errors
    ///
    /// If a request cannot be encoded.
    pub async fn read_pages<O: Operation>(
        &mut self,
        scope: &[usize],
        first: O,
        next: impl Fn(&O::Reply) -> Option<O>,
    ) -> Result<Vec<ServerResult<Vec<O::Reply>>>, PrepareError> {
        let first = PreparedRequest::new(first)?;
        let mut results: Vec<ServerResult<Vec<_>>> = scope.iter().map(|_| Ok(Vec::new())).collect();

        let calls = scope
            .iter()
            .enumerate()
            .map(|(position, number)| indexed(position, self.call::<O, Execute>(*number, &first)));
        let mut calls: FuturesUnordered<_> = calls.collect();

        while let Some((position, completed)) = calls.next().await {
            let result = self.complete(completed.decode::<O, Execute>());
            let Some((number, pages)) = scope.get(position).zip(results.get_mut(position)) else { continue };
            match result {
                Ok(page) => {
                    if let Some(more) = next(&page) {
                        let call = self.call::<O, Execute>(*number, &PreparedRequest::new(more)?);
                        calls.push(indexed(position, call));
                    }
                    if let Ok(pages) = pages {
                        pages.push(page);
                    }
                }
                Err(error) => *pages = Err(error),
            }
        }

        Ok(results)
    }

    /// Runs `work` so that its reads and logins do not count toward injected faults.
    ///
    /// A test can make an HSM fail after a number of requests, as in `server 1 dies after 2`. Some requests are sent
    /// only in some sessions, for example those that only serve to warn the operator. If they were counted, the fault
    /// would hit a different request depending on whether they were sent.
    pub async fn uncounted<T>(&mut self, work: impl AsyncFnOnce(&mut Self) -> T) -> T {
        let previous = std::mem::replace(&mut self.is_uncounted, true);
        let result = work(self).await;
        self.is_uncounted = previous;
        result
    }

    /// Replaces the interrupt that cancels calls, and returns the previous one.
    pub fn set_interrupt(&mut self, interrupt: Interrupt) -> Interrupt {
        std::mem::replace(&mut self.interrupt, interrupt)
    }

    /// Returns the interrupt that cancels calls.
    #[must_use]
    pub fn interrupt(&self) -> &Interrupt {
        &self.interrupt
    }

    async fn call_all<O: Operation, K: RoundKind<O>>(
        &mut self,
        scope: &[usize],
        request: &PreparedRequest<O>,
    ) -> Vec<ServerResult<K::Reply>> {
        let calls = scope.iter().map(|number| self.call::<O, K>(*number, request)).collect();
        self.await_all::<O, K>(scope, calls).await
    }

    /// Like [`dry_run`](Self::dry_run), but also takes or releases a reservation.
    async fn reserve_on_all<O: Operation>(
        &mut self,
        scope: &[usize],
        request: &PreparedRequest<O>,
        reservation: Reservation,
    ) -> Vec<ServerResult<()>> {
        let calls = scope.iter().map(|number| self.reserving_call(*number, request, reservation)).collect();
        self.await_all::<O, DryRun>(scope, calls).await
    }

    async fn await_all<O: Operation, K: RoundKind<O>>(
        &mut self,
        scope: &[usize],
        calls: Vec<CallFuture>,
    ) -> Vec<ServerResult<K::Reply>> {
        let completed = self.gather(scope, calls, K::no_response).await;
        completed.into_iter().map(|raw| self.complete(raw.decode::<O, K>())).collect()
    }

    async fn call_one<O: Operation, K: RoundKind<O>>(
        &mut self,
        number: usize,
        request: &PreparedRequest<O>,
    ) -> ServerResult<K::Reply> {
        let result = self.call_all::<O, K>(&[number], request).await.pop();
        result.unwrap_or_else(|| Err(ServerError::NotReached("no such server".to_owned())))
    }
}

/// Tags a call with its server's position in a scope.
async fn indexed(position: usize, future: CallFuture) -> (usize, RawCall) {
    (position, future.await)
}
