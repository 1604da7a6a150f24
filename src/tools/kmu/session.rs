//! The session in which the commands of `key_mgmt_util` (KMU) run: the cluster, the console, and settings.
//!
//! This tool calls an HSM a *node*. A `scope` lists the nodes that a request goes to, by number. A node's *state* is
//! its result code, which the *status block* at the end of a command's output shows.

use std::ops::{Deref, DerefMut};
use std::rc::Rc;

use tokio::runtime::Runtime;

use super::{Build, Code, NodeState};
use crate::tools::sdk3::{IssuedToken, SessionCore};
use crate::ui::Console;
use client::cluster::{Cluster, Dial, PrepareError, ReconnectOutcome, ServerError};
use client::copying::CopyError;
use client::dispatch::{self, ChangeError, DispatchError};
use client::interrupt::Interrupt;
use client::keys::Copies;
use protocol::key::KeyHandle;
use protocol::user::UserType;
use protocol::{Operation, Refusal};

pub(crate) use client::dispatch::ServerResults;

/// A session of `key_mgmt_util`.
pub struct Session<'a> {
    /// The cluster and the console.
    pub core: SessionCore<'a>,
    /// The number of nodes that must hold a new token key. With fewer, the key is deleted again.
    pub minimum_nodes: usize,
    /// The users who may log in.
    pub logins: Logins,
    /// The build of AWS's KMU whose wording is used.
    pub build: Build,
    /// The current command's last HSM error, and the nodes that returned it. If the command fails, its summary and the
    /// advice are based on this error.
    pub(super) refused: Option<(Refusal, Vec<usize>)>,
    /// The ID that the current command has taken from the header of a wrapped key.
    pub(super) id_from_file: Option<String>,
    /// The quorum tokens that this session has obtained.
    pub(super) tokens: Vec<IssuedToken>,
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

/// The users who may log in.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Logins {
    /// Only CUs, as in AWS's KMU.
    CryptoUsers,
    /// Also COs and the AU. This applies when `singlecmd` runs a command that these users may run.
    Everybody,
}

impl Logins {
    /// Returns whether users of this type may log in.
    #[must_use]
    pub fn include(self, user_type: UserType) -> bool {
        match user_type {
            UserType::Cu => true,
            UserType::Co | UserType::Au => self == Self::Everybody,
            UserType::PreCo | UserType::Unknown => false,
        }
    }
}

impl<'a> Session<'a> {
    /// Creates a session. `runtime` drives the connections.
    pub fn new(
        console: &'a mut dyn Console,
        cluster: Cluster,
        minimum_nodes: usize,
        interrupt: Interrupt,
        runtime: Rc<Runtime>,
    ) -> Self {
        let logins = Logins::CryptoUsers;
        let build = Build::default();

        let name = |number, dial: &Dial| format!("node id {number}({})", dial.name);
        let core = SessionCore::new(console, cluster, interrupt, runtime, name);
        Self { core, minimum_nodes, logins, build, refused: None, id_from_file: None, tokens: Vec::new() }
    }

    /// Writes text to the session's output.
    pub fn print(&mut self, text: &str) {
        self.console.print(text);
    }

    /// Returns the numbers of all nodes.
    #[must_use]
    pub fn node_numbers(&self) -> Vec<usize> {
        self.cluster.server_numbers()
    }

    /// Sends an operation to every node in `scope`.
    pub(super) fn execute<O: Operation>(&mut self, scope: &[usize], operation: O) -> ServerResults<O::Reply> {
        self.call_client(scope, async |cluster| dispatch::send_to_each(cluster, scope, operation).await)
    }

    /// Sends an operation to every node, and returns the [`first`] successful response or the most informative error.
    ///
    /// Only an error that is returned is recorded. The other errors do not explain why the command fails. For example,
    /// all nodes but one reject the handle of a session key.
    pub(super) fn first_reply<O: Operation>(&mut self, operation: O) -> Result<O::Reply, Code> {
        let responses = self.query(operation);
        let failures: Vec<(usize, ServerError)> = responses
            .iter()
            .filter_map(|(node, response)| Some((*node, response.as_ref().err()?.clone())))
            .collect();

        let result = first(responses);
        if let Err(code) = &result {
            let causes = failures.iter().filter(|(_, failure)| Code::from(failure) == *code);
            self.record_errors(causes.map(|(node, failure)| (*node, failure)));
        }
        result
    }

    /// Sends an operation to every node, and records no error.
    pub(super) fn query<O: Operation>(&mut self, operation: O) -> ServerResults<O::Reply> {
        let scope = self.node_numbers();
        let responses =
            self.watched(async |cluster| dispatch::send_to_each(cluster, &scope, operation).await);
        responses.unwrap_or_else(|error| not_sent(&scope, &error))
    }

    /// Runs a function of the client library on these nodes, and records the last HSM error in its responses.
    pub(super) fn call_client<R>(
        &mut self,
        scope: &[usize],
        request: impl AsyncFnOnce(&mut Cluster) -> Result<ServerResults<R>, PrepareError>,
    ) -> ServerResults<R> {
        match self.watched(request) {
            Ok(responses) => self.with_errors_recorded(responses),
            Err(error) => not_sent(scope, &error),
        }
    }

    /// Makes a change on every node in `scope`, unless one of them rejects it. This tool does not prompt about an
    /// unreachable node: the change is made without it, as the status block shows.
    pub(super) fn change<O: Operation>(
        &mut self,
        scope: &[usize],
        operation: O,
    ) -> Result<ServerResults<O::Reply>, Refused> {
        match self.watched(async |cluster| dispatch::change(cluster, scope, operation).await) {
            Ok(responses) => Ok(responses),
            Err(ChangeError::Unaskable(error)) => Ok(not_sent(scope, &error)),
            Err(ChangeError::Refused(responses)) => {
                Err(Refused(states(&self.with_errors_recorded(responses))))
            }
        }
    }

    /// Records the last HSM error among the responses, and passes them on.
    pub(super) fn with_errors_recorded<R>(&mut self, responses: ServerResults<R>) -> ServerResults<R> {
        self.record_errors(
            responses.iter().filter_map(|(node, response)| Some((*node, response.as_ref().err()?))),
        );
        responses
    }

    /// Records the last HSM error among the copies of a key.
    pub(super) fn record_copy_errors(&mut self, copies: &Copies) {
        self.record_errors(copies.iter().filter_map(|(node, copied)| match copied {
            Err(CopyError::Failed(failure)) => Some((node, failure)),
            Err(CopyError::Differs | CopyError::LeftOut(_)) | Ok(()) => None,
        }));
    }

    /// Records the last HSM error of the nodes that were tried in turn, and returns their states.
    pub(super) fn record_operation_error(&mut self, reason: &DispatchError) -> Vec<NodeState> {
        match reason {
            // The request was sent to no node. Its error is shown as that of node 0.
            DispatchError::Unaskable(error) => vec![(0, error.refusal().into())],
            DispatchError::Failed(failures) => {
                self.record_errors(failures.iter().map(|(node, failure)| (*node, failure)));
                failures.iter().map(|(node, failure)| (*node, failure.into())).collect()
            }
        }
    }

    /// Records the last HSM error among these failures, with all nodes that returned the same error. A failure that
    /// does not come from an HSM, such as a lost connection, is ignored.
    pub(super) fn record_errors<'f>(&mut self, failures: impl Iterator<Item = (usize, &'f ServerError)>) {
        let refusals = failures.filter_map(|(node, failure)| match failure {
            ServerError::Refused(refusal) => Some((node, *refusal)),
            ServerError::NotReached(_)
            | ServerError::Interrupted
            | ServerError::NoAnswer(_)
            | ServerError::Limited => None,
        });
        let refusals: Vec<_> = refusals.collect();
        if let Some((_, last)) = refusals.last() {
            let same = refusals.iter().filter(|(_, refusal)| refusal == last).map(|(node, _)| *node);
            self.refused = Some((*last, same.collect()));
        }
    }

    /// Returns the nodes that have this key and let the user use it.
    pub(super) fn holders(&mut self, handle: KeyHandle) -> Vec<usize> {
        self.watched(async |cluster| dispatch::holders(cluster, handle).await)
    }

    /// Returns the [`holders`](Self::holders) of a key. If there are none, returns all nodes, so that a request to them
    /// can show their errors.
    pub(super) fn holders_or_all(&mut self, handle: KeyHandle) -> Vec<usize> {
        let holders = self.holders(handle);
        if holders.is_empty() { self.node_numbers() } else { holders }
    }

    /// Reconnects to the nodes that lost their connection, and prints who has to log in again.
    pub fn reconnect(&mut self) {
        let scope = self.node_numbers();
        for (number, how) in self.watched(async |cluster| cluster.reconnect(&scope).await) {
            if let ReconnectOutcome::Trusted { was: Some(who) } = how {
                self.console.print(&super::frame::line(&format!(
                    "Reconnected to node id {number}: {who} is no longer logged in; use loginHSM again"
                )));
            }
        }

        // A node whose address has led to the wrong HSM counts as down. The status block would only call it
        // unavailable, so a warning gives the reason.
        for server in self.core.cluster.servers().iter().filter(|server| server.is_misdirected()) {
            self.core.console.warn(&super::start::format_unavailable(server, &server.down_reason()));
        }
    }
}

/// A change that at least one node rejected, with the state of every node.
pub(super) struct Refused(pub(super) Vec<NodeState>);

impl Refused {
    /// Returns the nodes that rejected the change, or all nodes if it was interrupted before any did.
    pub(super) fn rejections(self) -> Vec<NodeState> {
        let is_refusal = |(_, code): &&NodeState| *code != Code::SUCCESS && !code.is_of_cluster();
        let refusals: Vec<NodeState> = self.0.iter().filter(is_refusal).copied().collect();
        if refusals.is_empty() { self.0 } else { refusals }
    }
}

/// Returns the state of every node, whether or not it responded.
pub(super) fn states<R>(responses: &ServerResults<R>) -> Vec<NodeState> {
    responses.iter().map(|(node, response)| (*node, Code::of(response))).collect()
}

/// Returns the result of a request for which one successful response is enough.
pub(super) fn any_success<R>(responses: &ServerResults<R>) -> Code {
    let has_success = responses.iter().any(|(_, response)| response.is_ok());
    if has_success { Code::SUCCESS } else { Code::of_none(&states(responses)) }
}

/// Returns the first successful response, or else the most informative error.
///
/// "No such key" says little, because a key need not be on every node. So any other error of an HSM comes first. But
/// "no such key" still says more than that a node is unavailable.
pub(super) fn first<R>(responses: ServerResults<R>) -> Result<R, Code> {
    let states = states(&responses);
    let no_key = Code::from(Refusal::InvalidHandle);
    let other_errors = states.iter().copied().filter(|(_, code)| *code != no_key).collect::<Vec<_>>();
    let success = responses.into_iter().find_map(|(_, response)| response.ok());
    success.ok_or_else(|| match Code::of_none(&other_errors) {
        Code::UNAVAILABLE => Code::of_none(&states),
        code => code,
    })
}

/// Returns the responses for a request that could not be prepared, as if every node had refused it.
fn not_sent<R>(scope: &[usize], error: &PrepareError) -> ServerResults<R> {
    // This tool prints only a code and its fixed message, so the details go to the debug log.
    tracing::debug!(%error, "request not sent");
    scope.iter().map(|number| (*number, Err(ServerError::Refused(error.refusal())))).collect()
}
