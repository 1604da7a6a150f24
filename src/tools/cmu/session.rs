//! The session in which the commands of `cloudhsm_mgmt_util` run: the cluster, the input and output (`console`), and
//! the servers in scope.
//!
//! The *scope* is the list of servers that a command goes to, by number. That is all servers in global mode, and only
//! the selected server in server mode. A *person* is a human who types at the terminal, as opposed to a script or a
//! program such as expect.
//!
//! A session dereferences to its [`SessionCore`], whose `wait` and `watched` block until asynchronous work is done.
//! `watched` also shows which servers the work is waiting for.

use std::collections::BTreeMap;
use std::ops::{Deref, DerefMut};
use std::rc::Rc;
use std::time::Duration;

use tokio::runtime::Runtime;

use super::advice::refused_login::RefusedLogins;
use super::commands::enable_e2e::{limited_lines, warn_of_limitation_beside_json};
use super::compare::RecentUsers;
use super::fan_out::replication::ReplicationNotes;
use super::{Stop, Tally};
use crate::tools::sdk3::{IssuedToken, SessionCore};
use crate::tools::{Intent, Restrictions};
use crate::ui::{CarryOver, Console, Reader};
use client::cluster::{
    Cluster, Dial, LoggedInUser, PrepareError, PreparedRequest, ReconnectOutcome, Server, ServerResult,
};
use client::interrupt::Interrupt;
use protocol::user::UserType;
use protocol::{Operation, Secret};

/// The time that requests get to finish after Ctrl-C. The operator presses Ctrl-C because one server hangs, and this
/// delay lets the servers that respond in time keep their connection and their login.
const INTERRUPT_GRACE: Duration = Duration::from_secs(1);

/// The source of the answer to the confirmation prompt, which follows the CAUTION banner.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Caution {
    /// The operator answers.
    Asked,
    /// The answer is yes, because of `--yes`.
    Taken,
}

/// The source of the answer to a prompt such as `Retry/Ignore/Abort?`, which appears when a change fails on a server.
/// The option `--on-refusal` gives the answer in advance.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OnRefusal {
    /// The operator answers.
    Ask,
    /// The command ends, and changes nothing.
    Abort,
    /// The change is made without the servers that reject it. That is not a failure if those servers already have the
    /// change. But if a server rejects it because another client is changing the same object, such as a key, the
    /// command ends instead.
    Ignore,
}

/// The command that is running.
#[derive(Clone)]
pub(super) struct RunningCommand {
    pub(super) name: &'static str,
    /// The arguments as typed, which may include a password.
    pub(super) arguments: Secret,
    pub(super) intent: Intent,
    /// Whether the advice for its failure has been shown already, before a prompt.
    pub(super) is_advised: bool,
    /// Who may run the command, until that has been checked. Before a prompt, `hint_at_missing_login` compares this
    /// value with the current logins, and leaves `None`, so that its hint appears only once for each command.
    pub(super) unchecked_access: Option<protocol::Access>,
}

/// A console session.
pub struct Session<'a> {
    /// The cluster and the console.
    pub core: SessionCore<'a>,
    /// In server mode, the number of the server that commands go to. `None` in global mode.
    pub pinned: Option<usize>,
    /// The result of the current command on each server.
    pub tally: Tally,
    /// The source of the answer to the confirmation prompt.
    pub caution: Caution,
    /// The source of the answer to the prompt after a rejection.
    pub on_refusal: OnRefusal,
    /// Whether `--on-refusal ignore` applies, although `on_refusal` is `Ask`. `check` lets a session ask despite that
    /// option, because an answer that the transcript shows takes precedence.
    pub(crate) asks_despite_ignore: bool,
    /// Whether the HSMs are the test cluster of `hsmd exec`, and its set-up has activated them.
    pub(crate) is_activated_by_exec: bool,
    /// Whether the current command has tried to read a password from a descriptor.
    pub(super) has_read_descriptor: bool,
    /// What the current line may not do.
    pub(super) restrictions: Restrictions,
    /// Tells a script which server its current file has selected.
    pub(crate) carry_over: CarryOver,
    /// The quorum tokens that this session has obtained, each with the file that it was written to.
    pub(super) tokens: Vec<IssuedToken>,
    /// A note to show if the current command fails.
    pub(super) remark: Option<String>,
    /// The command in progress, if any.
    pub(super) running: Option<RunningCommand>,
    /// Whether the cluster may have real users and keys.
    pub(crate) is_lasting: bool,
    /// Whether the users and keys outlive the run, as they also do under `--dev-dir`.
    pub(crate) outlives_run: bool,
    /// The servers' user lists, which consecutive `syncKey` commands reuse.
    pub(crate) recent_users: RecentUsers,
    /// What the operator has been told about each cluster's replication.
    pub(crate) replication_notes: ReplicationNotes,
    /// The servers on which a user's password has proved to differ from that on other servers.
    pub(super) refused_logins: RefusedLogins,
    /// Each user who has needed a second factor, with the text ` -2fa PATH`. Advice appends that text when it suggests
    /// a `loginHSM` line for the user.
    pub(super) second_factors: Vec<(LoggedInUser, String)>,
}

impl<'a> Deref for Session<'a> {
    type Target = SessionCore<'a>;

    fn deref(&self) -> &SessionCore<'a> {
        &self.core
    }
}

impl<'a> DerefMut for Session<'a> {
    fn deref_mut(&mut self) -> &mut SessionCore<'a> {
        &mut self.core
    }
}

impl<'a> Session<'a> {
    /// Creates a session in global mode. `runtime` drives the connections.
    pub fn new(
        console: &'a mut dyn Console,
        mut cluster: Cluster,
        interrupt: Interrupt,
        runtime: Rc<Runtime>,
    ) -> Self {
        cluster.set_interrupt_grace(INTERRUPT_GRACE);
        let name = |number, dial: &Dial| format!("server {number}({})", dial.name);
        Self {
            core: SessionCore::new(console, cluster, interrupt, runtime, name),
            pinned: None,
            tally: Tally::default(),
            caution: Caution::Asked,
            on_refusal: OnRefusal::Ask,
            asks_despite_ignore: false,
            is_activated_by_exec: false,
            has_read_descriptor: false,
            restrictions: Restrictions::default(),
            carry_over: CarryOver::default(),
            tokens: Vec::new(),
            remark: None,
            running: None,
            is_lasting: false,
            outlives_run: false,
            recent_users: RecentUsers::default(),
            replication_notes: ReplicationNotes::default(),
            refused_logins: RefusedLogins::default(),
            second_factors: Vec::new(),
        }
    }

    /// Returns the prompt, which is `aws-cloudhsm>`, or for example `server0>` in server mode.
    #[must_use]
    pub fn prompt(&self) -> String {
        match self.pinned {
            None => "aws-cloudhsm>".to_owned(),
            Some(number) => format!("server{number}>"),
        }
    }

    /// Returns the servers that a command goes to.
    #[must_use]
    pub fn scope(&self) -> Vec<usize> {
        match self.pinned {
            None => self.cluster.server_numbers(),
            Some(number) => vec![number],
        }
    }

    /// Executes the command's operation on these servers, and records the results.
    pub(super) fn execute<O: Operation>(
        &mut self,
        scope: &[usize],
        request: &PreparedRequest<O>,
    ) -> Vec<ServerResult<O::Reply>> {
        let responses = self.watched(async |cluster| cluster.execute(scope, request).await);
        for (number, response) in scope.iter().zip(&responses) {
            match response {
                Ok(reply) => self.tally.done::<O>(*number, reply),
                Err(failure) => self.tally.failed(*number, failure),
            }
        }
        responses
    }

    /// Asks these servers whether they would accept the command's operation, and records the results.
    pub(super) fn dry_run<O: Operation>(
        &mut self,
        scope: &[usize],
        request: &PreparedRequest<O>,
    ) -> Vec<ServerResult<()>> {
        let responses = self.watched(async |cluster| cluster.dry_run(scope, request).await);
        for (number, response) in scope.iter().zip(&responses) {
            match response {
                Ok(()) => self.tally.accepted(*number),
                Err(failure) => self.tally.failed(*number, failure),
            }
        }
        responses
    }

    /// Sends these servers a request that only gathers what the command needs, such as the list of users. A failure is
    /// recorded as the command's result on that server, but a success is not.
    pub(super) fn query<O: Operation>(
        &mut self,
        scope: &[usize],
        request: &PreparedRequest<O>,
    ) -> Vec<ServerResult<O::Reply>> {
        let responses = self.watched(async |cluster| cluster.execute(scope, request).await);
        for (number, response) in scope.iter().zip(&responses) {
            if let Err(failure) = response {
                self.tally.failed(*number, failure);
            }
        }
        responses
    }

    /// Like [`query`](Self::query), for a paginated request. `next` returns the request that follows a reply, if any.
    pub(super) fn query_pages<O: Operation>(
        &mut self,
        scope: &[usize],
        first: O,
        next: impl Fn(&O::Reply) -> Option<O>,
    ) -> Result<Vec<ServerResult<Vec<O::Reply>>>, PrepareError> {
        let responses = self.watched(async |cluster| cluster.read_pages(scope, first, next).await)?;
        for (number, response) in scope.iter().zip(&responses) {
            if let Err(failure) = response {
                self.tally.failed(*number, failure);
            }
        }
        Ok(responses)
    }

    /// Reconnects to each server in `scope` that has lost its connection.
    ///
    /// A login ends with its connection. If a person is typing, this function repeats the login. Otherwise, or if that
    /// fails, it prints who has to log in again.
    pub fn reconnect(&mut self, scope: &[usize]) {
        self.await_tab_requests(scope);
        let lost = self.wait(async |cluster, _| cluster.lost(scope).await);
        let mut outcomes = BTreeMap::new();
        if !lost.is_empty() {
            outcomes.extend(self.watched(async |cluster| cluster.reconnect(&lost).await));
        }
        for number in scope.iter().copied() {
            let resumed_user = self.log_in_again(number);
            let outcome = outcomes.remove(&number).map(|outcome| match resumed_user {
                // The report would tell the user in `was` to log in again. That has just been done, so drop the user.
                Some(_) => ReconnectOutcome::Trusted { was: None },
                None => outcome,
            });
            let Some(server) = self.core.cluster.servers().get(number) else { continue };
            if let Some(outcome) = outcome {
                report_reconnection(self.core.console, &self.tally, server, outcome);
            }
            if let Some(user) = resumed_user {
                self.core.console.hint(&logged_in_again(server, &user));
            }
        }
    }

    /// Repeats the login that a server has lost, with the credentials that the client has kept, and returns the user.
    ///
    /// This happens only if a person is typing, because a script expects AWS's error for a missing login. The server
    /// must also be trusted, which means that it has proved that it belongs to the cluster.
    fn log_in_again(&mut self, number: usize) -> Option<LoggedInUser> {
        let server = self.server(number)?;
        let awaits_login = server.is_connected() && server.is_trusted() && server.login().is_none();
        let should_repeat_login = self.console.audience().repeats_logins
            && self.running.as_ref().is_some_and(|running| running.intent != Intent::LogIn);
        let has_kept_login = self.cluster.kept_login(number).is_some();
        if !has_kept_login || !awaits_login || !should_repeat_login || self.interrupt.is_raised() {
            return None;
        }
        self.without_fault_count(async |cluster| cluster.resume_login(number).await).ok()?
    }

    /// Returns the successful responses of these servers. Nothing is recorded as the command's result.
    pub(super) fn replies<O: Operation>(&mut self, scope: &[usize], operation: O) -> Vec<(usize, O::Reply)> {
        let responses =
            self.watched(async |cluster| cluster.read(scope, operation).await).unwrap_or_default();
        scope.iter().zip(responses).filter_map(|(number, response)| Some((*number, response.ok()?))).collect()
    }

    /// Like [`replies`](Self::replies), for one server.
    pub(super) fn reply<O: Operation>(&mut self, number: usize, operation: O) -> Option<O::Reply> {
        self.replies(&[number], operation).pop().map(|(_, reply)| reply)
    }

    /// Runs requests that an injected fault does not count.
    ///
    /// On a test cluster, a line such as `#! server 1 dies after 2` injects a fault that counts requests. Some
    /// requests, such as those that only serve a warning, are not sent in every session. If they counted, the fault
    /// would hit a different request from one session to another.
    pub(super) fn without_fault_count<T>(&mut self, work: impl AsyncFnOnce(&mut Cluster) -> T) -> T {
        self.watched(async |cluster| cluster.uncounted(work).await)
    }

    /// Like [`replies`](Self::replies), for a request that is sent [`without_fault_count`](Self::without_fault_count).
    pub(super) fn replies_without_fault_count<O: Operation>(
        &mut self,
        scope: &[usize],
        operation: O,
    ) -> Vec<(usize, O::Reply)> {
        let responses = self
            .without_fault_count(async |cluster| cluster.read(scope, operation).await)
            .unwrap_or_default();
        scope.iter().zip(responses).filter_map(|(number, response)| Some((*number, response.ok()?))).collect()
    }

    /// Like [`reply`](Self::reply), for a request that is sent [`without_fault_count`](Self::without_fault_count).
    pub(super) fn reply_without_fault_count<O: Operation>(
        &mut self,
        number: usize,
        operation: O,
    ) -> Option<O::Reply> {
        self.replies_without_fault_count(&[number], operation).pop().map(|(_, reply)| reply)
    }

    /// Returns whether to send requests that only serve a hint or a warning.
    pub(super) fn wants_diagnostics(&self) -> bool {
        self.console.audience().reader != Reader::Itself && !self.interrupt.is_raised()
    }

    /// Returns the server with this number.
    #[must_use]
    pub fn server(&self, number: usize) -> Option<&Server> {
        self.cluster.servers().get(number)
    }

    /// Like [`server`](Self::server), but fails if the number is not in the configuration.
    pub(super) fn require_server(&self, number: usize) -> Result<&Server, Stop> {
        let last = self.cluster.servers().len().saturating_sub(1);
        self.server(number).ok_or_else(|| {
            Stop::failed(format!("there is no server {number}; servers are numbered 0 to {last}"))
        })
    }

    /// Returns the type of the user who is logged in on a server, if any.
    pub(super) fn login_type(&self, number: usize) -> Option<UserType> {
        Some(self.server(number)?.login()?.user_type)
    }

    /// Returns the server to name in a failure line, or `None` in server mode, where the prompt names it.
    pub(super) fn server_to_name(&self, number: usize) -> Option<&Server> {
        if self.pinned.is_some() { None } else { self.server(number) }
    }
}

/// The note for a failure whose output would otherwise leave open whether any server was changed.
pub(super) const NOTHING_CHANGED: &str = "Nothing was changed on any server.";

/// Reports that a server is connected again. If reconnecting has failed, this prints nothing: the command reports that.
pub(super) fn report_reconnection(
    console: &mut dyn Console,
    tally: &Tally,
    server: &Server,
    outcome: ReconnectOutcome,
) {
    let text = match (outcome, server.limitation()) {
        (ReconnectOutcome::No, _) => return,
        // A limited server is connected, but has not proved that it belongs to the cluster.
        (ReconnectOutcome::Limited, Some(limitation)) => {
            format!("Reconnected to {server}\n{}", limited_lines(server, limitation))
        }
        (ReconnectOutcome::Limited, None) | (ReconnectOutcome::Trusted { was: None }, _) => {
            format!("Reconnected to {server}\n")
        }
        (ReconnectOutcome::Trusted { was: Some(user) }, _) => {
            format!("Reconnected to {server}: {user} is no longer logged in; use loginHSM again\n")
        }
    };
    console.print(&text);
    warn_of_limitation_beside_json(console, tally, server);
}

/// Returns the note about a login that the console has repeated.
pub(super) fn logged_in_again(server: &Server, user: &LoggedInUser) -> String {
    format!("Logged in again as {user} on {server}")
}
