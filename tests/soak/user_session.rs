//! A user of the library's `Cluster`, with a connection to each HSM, who handles errors as its documentation says.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use client::cluster::{
    Choice, Cluster, Dial, PreparedRequest, ReconnectOutcome, Server, ServerError, Supervisor,
};
use client::interrupt::Interrupt;
use protocol::session::Login;
use protocol::user::UserType;
use protocol::{Operation, Secret};
use testutils::raw_client::LONG_TIMEOUTS;
use tokio::time::sleep;
use wire::Limits;

use crate::context::Context;
use crate::model::{Effect, effect_of};

/// Shorter than the longest SIGSTOP, so that responses get lost, and longer than a busy machine takes.
const LIMITS: Limits = Limits {
    connect: Duration::from_secs(5),
    handshake: Duration::from_secs(8),
    hello: Duration::from_secs(8),
    call: Duration::from_secs(8),
};

/// The number of retries after a lost response.
const ATTEMPTS: u32 = 60;

const BETWEEN_ATTEMPTS: Duration = Duration::from_millis(250);

pub(crate) struct UserSession {
    pub(crate) context: Arc<Context>,
    pub(crate) user_type: UserType,
    pub(crate) name: String,
    password: String,
    pub(crate) cluster: Cluster,
    /// The servers where the user is not logged in.
    out: BTreeSet<usize>,
}

impl UserSession {
    pub(crate) fn new(
        context: &Arc<Context>,
        dials: &[Dial],
        user_type: UserType,
        name: &str,
        password: &str,
    ) -> Self {
        let cluster = Cluster::new(dials.to_vec(), LIMITS, Interrupt::default());
        let out = (0..dials.len()).collect();
        let name = name.to_owned();
        let password = password.to_owned();
        Self { context: Arc::clone(context), user_type, name, password, cluster, out }
    }

    /// Uses timeouts that are long enough for a busy machine.
    pub(crate) fn with_long_timeouts(mut self) -> Self {
        self.cluster.set_call_timeout(LONG_TIMEOUTS.call);
        self
    }

    pub(crate) fn with_short_timeouts(mut self) -> Self {
        self.cluster.set_call_timeout(LIMITS.call);
        self
    }

    /// Reconnects and logs in where that is necessary and possible.
    pub(crate) async fn ready(&mut self) {
        let scope = self.cluster.server_numbers();
        for (server, how) in self.cluster.reconnect(&scope).await {
            match how {
                ReconnectOutcome::Trusted { .. } => drop(self.out.insert(server)),
                ReconnectOutcome::No => {}
                ReconnectOutcome::Limited => {
                    self.violation(&format!("server {server} has not proved its cluster"));
                }
            }
        }
        let is_connected = |server: &usize| self.cluster.servers()[*server].is_connected();
        let out: Vec<usize> = self.out.iter().copied().filter(is_connected).collect();
        if out.is_empty() {
            return;
        }
        let user_type = self.user_type;
        let name = self.name.clone();
        let login =
            Login { user_type, name, password: Secret::new(self.password.clone()), second_factor: None };
        let results = self.cluster.execute(&out, &PreparedRequest::new(login).unwrap()).await;
        for (server, result) in out.into_iter().zip(results) {
            match result.map_err(|error| (effect_of(&error), error)) {
                Ok(()) => {
                    self.out.remove(&server);
                    self.context.report.count("logins");
                }
                Err((Effect::Nothing | Effect::InDoubt | Effect::NoResponse, _)) => {}
                Err((_, error)) => self.violation(&format!("login on server {server}: {error}")),
            }
        }
    }

    /// Reads from all servers.
    pub(crate) async fn read<O: Operation>(&mut self, operation: O) -> Vec<Result<O::Reply, ServerError>> {
        let scope = self.cluster.server_numbers();
        let results = self.cluster.read(&scope, operation).await.unwrap();
        results.iter().enumerate().for_each(|(server, result)| self.record(server, result));
        results
    }

    /// Executes an operation on one server, and retries until there is a response.
    pub(crate) async fn execute<O: Operation>(
        &mut self,
        server: usize,
        operation: O,
    ) -> Result<O::Reply, ServerError> {
        let request = PreparedRequest::new(operation).unwrap();
        let began = Instant::now();
        let result = self.cluster.execute(&[server], &request).await.pop().unwrap();
        self.context.report.time("a call to one HSM", began.elapsed());
        self.record(server, &result);
        self.settled(server, result, &request).await
    }

    /// Makes a change on all servers that pass the dry run, and retries on those that do not respond.
    pub(crate) async fn change<O: Operation>(&mut self, operation: O) -> Vec<Result<O::Reply, ServerError>> {
        let scope = self.cluster.server_numbers();
        let request = PreparedRequest::new(operation).unwrap();
        let mut results = Results(scope.iter().map(|_| None).collect());
        let began = Instant::now();
        self.cluster.change(&scope, &request, &mut results).await;
        self.context.report.time("a change of all HSMs, in two rounds", began.elapsed());
        let mut settled = Vec::new();
        for (server, result) in results.0.into_iter().enumerate() {
            let result = result.unwrap_or_else(|| Err(ServerError::NotReached("not asked".to_owned())));
            self.record(server, &result);
            settled.push(self.settled(server, result, &request).await);
        }
        settled
    }

    /// Repeats a request after a lost response, until the server responds. Only a success ends the doubt.
    async fn settled<O: Operation>(
        &mut self,
        server: usize,
        result: Result<O::Reply, ServerError>,
        request: &PreparedRequest<O>,
    ) -> Result<O::Reply, ServerError> {
        if !matches!(result, Err(ServerError::NoAnswer(_))) {
            return result;
        }
        self.context.report.count("responses lost");
        for _ in 0..ATTEMPTS {
            sleep(BETWEEN_ATTEMPTS).await;
            self.ready().await;
            let Some(again) = self.cluster.execute(&[server], request).await.pop() else { break };
            self.record(server, &again);
            match again.as_ref().map_err(effect_of) {
                Ok(_) => {
                    self.context.report.count("responses lost, repeated on a retry");
                    return again;
                }
                Err(Effect::Nothing | Effect::InDoubt | Effect::NoResponse | Effect::LoggedOut) => {}
                Err(Effect::Absent | Effect::Present | Effect::Unexpected) => break,
            }
        }
        self.context.report.count("responses lost for good");
        result
    }

    fn record<R>(&mut self, server: usize, result: &Result<R, ServerError>) {
        let Err(error) = result else { return };
        match effect_of(error) {
            Effect::LoggedOut => drop(self.out.insert(server)),
            Effect::Unexpected => self.violation(&format!("server {server}: {error}")),
            Effect::Nothing | Effect::InDoubt | Effect::NoResponse | Effect::Absent | Effect::Present => {}
        }
        self.context.report.count(match effect_of(error) {
            Effect::LoggedOut => "refused: logged out by a CO, or by a restart",
            Effect::InDoubt => "refused: the store has failed",
            Effect::Absent => "refused: not there",
            Effect::NoResponse => "no answer",
            Effect::Nothing => "not reached, or refused for lack of capacity",
            Effect::Present | Effect::Unexpected => "refused for other reasons",
        });
    }

    pub(crate) fn violation(&self, what: &str) {
        self.context.report.violation(format!("{}: {what}", self.name));
    }
}

/// A supervisor that leaves out every server that fails, and keeps each server's last result.
struct Results<R>(Vec<Option<Result<R, ServerError>>>);

impl<O: Operation> Supervisor<O> for Results<O::Reply> {
    fn failed(&mut self, server: &Server, error: &ServerError) -> Choice {
        self.0[server.number()] = Some(Err(error.clone()));
        Choice::LeaveOut
    }

    fn done(&mut self, server: &Server, reply: O::Reply) {
        self.0[server.number()] = Some(Ok(reply));
    }
}
