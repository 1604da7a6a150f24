//! The session in which commands run: the cluster, the console, and the servers in scope.

use std::collections::BTreeMap;
use std::ops::{Deref, DerefMut};
use std::rc::Rc;
use std::time::Duration;

use tokio::runtime::Runtime;

use super::advice::refused_login::RefusedLogins;
use super::arguments::key_source::KeySource;
use super::arguments::password::FdOffsets;
use super::commands::enable_e2e::{limited_lines, warn_of_new_cluster};
use super::compare::RecentUsers;
use super::{Stop, Tally};
use crate::command::CompletionData;
use crate::common::IssuedToken;
use crate::console::{Console, Input, without_log};
use crate::session::SessionCore;
use client::cluster::{
    Cluster, Dial, LoggedInUser, PrepareError, PreparedRequest, ReconnectOutcome, Server, ServerResult,
};
use client::interrupt::Interrupt;
use files::config::Config;
use protocol::user::UserType;
use protocol::{Operation, Secret};

/// The time that requests get to finish after Ctrl-C, which is meant for a hung server. A server that responds in time
/// keeps its connection and its login.
const INTERRUPT_GRACE: Duration = Duration::from_secs(1);

/// The source of the answer to the confirmation prompt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Caution {
    /// The operator answers.
    Asked,
    /// The answer is yes, because of `--yes`.
    Taken,
}

/// The source of the answer to the prompt after a server has rejected a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OnRefusal {
    /// The operator answers.
    Ask,
    /// The command ends, and changes nothing.
    Abort,
    /// The change is made without the servers that reject it. That is not a failure if they already have it. A
    /// server that another client has reserved ends the command instead.
    Ignore,
}

/// The command that is running.
#[derive(Clone)]
pub(super) struct RunningCommand {
    pub(super) name: &'static str,
    /// The arguments as typed, which may include a password.
    pub(super) arguments: Secret,
    /// Whether the command logs in, so that an earlier login need not be repeated for it.
    pub(super) is_login: bool,
    /// Whether the advice for its failure has been shown already, before a prompt.
    pub(super) is_advised: bool,
    /// Who may run the command, until its first prompt has looked for such a login.
    pub(super) unchecked_access: Option<protocol::Access>,
}

/// A console session.
pub struct Session<'a> {
    /// The cluster and the console.
    pub core: SessionCore<'a>,
    /// In server mode, the number of the server that commands go to.
    pub pinned: Option<usize>,
    /// The result of the current command on each server.
    pub tally: Tally,
    /// The servers, users and keys that Tab can complete.
    pub known: CompletionData,
    /// The source of the answer to the confirmation prompt.
    pub caution: Caution,
    /// The source of the answer to the prompt after a rejection.
    pub on_refusal: OnRefusal,
    /// The offset of the next password in each file descriptor.
    pub(super) fd_offsets: FdOffsets,
    /// The tokens that this session has obtained, each with the file that was written.
    pub(super) tokens: Vec<IssuedToken>,
    /// A note to show if the current command fails.
    pub(super) remark: Option<String>,
    /// The command in progress, if any.
    pub(super) running: Option<RunningCommand>,
    /// The members that the operator knows of: those of the configuration, and those that the startup has warned of.
    pub(super) known_members: Option<Config>,
    /// The users that the latest `syncKey` lines have fetched.
    pub(crate) recent_users: RecentUsers,
    /// The servers on which a user's password has proved to differ.
    pub(super) refused_logins: RefusedLogins,
    /// The words ` -2fa PATH` of each user whose login has needed one, for the logins that advice suggests.
    pub(super) second_factors: Vec<(LoggedInUser, String)>,
    /// Lists keys for Tab.
    key_source: KeySource,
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
            key_source: KeySource::new(Rc::clone(&runtime)),
            core: SessionCore::new(console, cluster, interrupt, runtime, name),
            pinned: None,
            tally: Tally::default(),
            known: CompletionData::default(),
            caution: Caution::Asked,
            on_refusal: OnRefusal::Ask,
            fd_offsets: FdOffsets::default(),
            tokens: Vec::new(),
            remark: None,
            running: None,
            known_members: None,
            recent_users: RecentUsers::default(),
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

    /// Does a dry run of the command's operation on these servers, and records the results.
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

    /// Sends a preliminary request to these servers. Only failures are recorded as the command's result.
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

    /// Like [`query`](Self::query), for a paginated request.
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

    /// Connects `known` to this session, so that Tab can complete its servers and keys.
    pub fn complete_for(&mut self, known: CompletionData) {
        known.servers(self.cluster.servers().len());
        let source = self.key_source.clone();
        known.list_keys_with(move || without_log(|| source.labels()));
        self.known = known;
    }

    /// Prints the prompt and reads a command line.
    pub fn read_line(&mut self, prompt: &str) -> Input<String> {
        self.known.start_line(self.pinned);
        let scope = self.scope();
        let SessionCore { cluster, console, .. } = &mut self.core;
        self.key_source.lend(cluster, scope, || console.line(prompt))
    }

    /// Starts a command, by clearing the previous one's results and any interrupt.
    pub fn begin(&mut self) {
        self.interrupt.clear();
        self.tally.clear();
        self.remark = None;
    }

    /// Reconnects to those of these servers that have lost their connection. With line editing, it also logs in again
    /// as Retry does. Otherwise, or if that fails, it prints who has to log in again.
    pub fn reconnect(&mut self, scope: &[usize]) {
        self.await_tab_requests(scope);
        let lost = self.wait(async |cluster, _| cluster.lost(scope).await);
        let mut outcomes = BTreeMap::new();
        if !lost.is_empty() {
            outcomes.extend(self.watched(async |cluster| cluster.reconnect(&lost).await));
        }
        for number in scope.iter().copied() {
            let user = self.log_in_again(number);
            let how = outcomes.remove(&number).map(|how| match user {
                Some(_) => ReconnectOutcome::Trusted { was: None },
                None => how,
            });
            let Some(server) = self.core.cluster.servers().get(number) else { continue };
            if let Some(how) = how {
                report_reconnection(self.core.console, server, how);
            }
            if let Some(user) = user {
                self.core.console.hint(&logged_in_again(server, &user));
            }
        }
    }

    /// Repeats the kept login on a server that has lost it, if a person is typing. A script expects AWS's error instead.
    fn log_in_again(&mut self, number: usize) -> Option<LoggedInUser> {
        let server = self.server(number)?;
        let is_due = server.is_connected() && server.is_trusted() && server.login().is_none();
        let is_wanted =
            self.console.repeats_logins() && self.running.as_ref().is_some_and(|running| !running.is_login);
        let has_kept_login = self.cluster.kept_login(number).is_some();
        if !has_kept_login || !is_due || !is_wanted || self.interrupt.is_raised() {
            return None;
        }
        self.uncounted(async |cluster| cluster.resume_login(number).await).ok()?
    }

    /// Waits for the requests that Tab has abandoned, because they still hold their servers' connections.
    fn await_tab_requests(&mut self, scope: &[usize]) {
        for request in self.key_source.take_overdue(scope) {
            self.watched(async |cluster| drop(cluster.finish(request.await.unwrap_or_default())));
        }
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

    /// Runs requests that do not count toward an injected fault, because not every console sends them.
    pub(super) fn uncounted<T>(&mut self, work: impl AsyncFnOnce(&mut Cluster) -> T) -> T {
        self.watched(async |cluster| cluster.uncounted(work).await)
    }

    /// Like [`reply`](Self::reply), for an [uncounted](Self::uncounted) request.
    pub(super) fn uncounted_reply<O: Operation>(&mut self, number: usize, operation: O) -> Option<O::Reply> {
        self.uncounted(async |cluster| cluster.read(&[number], operation).await).ok()?.pop()?.ok()
    }

    /// Returns whether to send requests that only serve a hint or a warning.
    pub(super) fn wants_diagnostics(&self) -> bool {
        self.console.has_diagnostics() && !self.interrupt.is_raised()
    }

    /// Returns the server with this number.
    #[must_use]
    pub fn server(&self, number: usize) -> Option<&Server> {
        self.cluster.servers().get(number)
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

/// The note for failures after which the operator could not tell otherwise.
pub(super) const NOTHING_CHANGED: &str = "Nothing was changed on any server.";

/// Returns the error for a server number that is not in the configuration.
pub(super) fn no_such_server(session: &Session<'_>, number: usize) -> Stop {
    let last = session.cluster.servers().len().saturating_sub(1);
    Stop::failed(format!("there is no server {number}; servers are numbered 0 to {last}"))
}

/// Reports a new connection. If there is none, the command itself reports that.
pub(super) fn report_reconnection(console: &mut dyn Console, server: &Server, how: ReconnectOutcome) {
    let text = match (how, server.limitation()) {
        (ReconnectOutcome::No, _) => return,
        (ReconnectOutcome::Limited, Some(limitation)) => {
            format!("Reconnected to {server}\n{}", limited_lines(server, limitation))
        }
        (ReconnectOutcome::Limited, None) | (ReconnectOutcome::Trusted { was: None }, _) => {
            format!("Reconnected to {server}\n")
        }
        (ReconnectOutcome::Trusted { was: Some(who) }, _) => {
            format!("Reconnected to {server}: {who} is no longer logged in; use loginHSM again\n")
        }
    };
    console.print(&text);
    warn_of_new_cluster(console, server);
}

/// Returns the note about a login that the console has repeated.
pub(super) fn logged_in_again(server: &Server, user: &LoggedInUser) -> String {
    format!("Logged in again as {user} on {server}")
}
