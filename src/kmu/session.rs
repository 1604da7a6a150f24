//! The session that commands work with: the cluster, the console, and settings.

use std::ops::{Deref, DerefMut};
use std::rc::Rc;

use tokio::runtime::Runtime;

use super::{Build, Code, State};
use crate::common::GotToken;
use crate::console::Console;
use crate::session::SessionCore;
use client::ask::{self, NotDone, Unchanged};
use client::cluster::{Cluster, Dial, PrepareError, ReconnectOutcome, ServerError};
use client::copying::NotCopied;
use client::interrupt::Interrupt;
use client::keys::Copies;
use protocol::key::KeyHandle;
use protocol::user::UserType;
use protocol::{Operation, Refusal};

pub use client::ask::Answers;

/// A session of this tool.
pub struct Session<'a> {
    /// HSMs and console.
    pub core: SessionCore<'a>,
    /// The number of nodes that must hold a new token key; with fewer it is deleted again.
    pub minimum_nodes: usize,
    /// The users who may log in.
    pub logins: Logins,
    /// The build whose wording the commands have.
    pub build: Build,
    /// The last refusal of the current command, and the nodes that it came from.
    pub(super) refused: Option<(Refusal, Vec<usize>)>,
    /// The tokens that this session got.
    pub(super) tokens: Vec<GotToken>,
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
    /// CUs, as in the original.
    CryptoUsers,
    /// COs and the AU, too, for a single command that they may run.
    Everybody,
}

impl Logins {
    /// Whether users of this type may log in.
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
    /// A session; `runtime` drives the connections.
    pub fn new(
        console: &'a mut dyn Console,
        cluster: Cluster,
        minimum_nodes: usize,
        interrupt: Interrupt,
        runtime: Rc<Runtime>,
    ) -> Self {
        let (logins, build) = (Logins::CryptoUsers, Build::default());
        let (refused, tokens) = (None, Vec::new());
        let name = |number, dial: &Dial| format!("node id {number}({})", dial.name);
        let core = SessionCore::new(console, cluster, interrupt, runtime, name);
        Self { core, minimum_nodes, logins, build, refused, tokens }
    }

    /// Prints a part of the session's text.
    pub fn print(&mut self, text: &str) {
        self.console.print(text);
    }

    /// The numbers of all nodes.
    #[must_use]
    pub fn everywhere(&self) -> Vec<usize> {
        self.cluster.server_numbers()
    }

    /// Makes every node of a scope do this.
    pub(super) fn perform<O: Operation>(&mut self, scope: &[usize], operation: O) -> Answers<O::Reply> {
        self.asked(scope, async |cluster| ask::ask(cluster, scope, operation).await)
    }

    /// The answers of these nodes to a question of the client layer.
    pub(super) fn asked<R>(
        &mut self,
        scope: &[usize],
        question: impl AsyncFnOnce(&mut Cluster) -> Result<Answers<R>, PrepareError>,
    ) -> Answers<R> {
        match self.watched(question) {
            Ok(answers) => self.noted(answers),
            Err(error) => unaskable(scope, &error),
        }
    }

    /// Makes a change on every node of a scope, unless one of them refuses. This tool has no question about a node
    /// that is not reached: the change is made without it, and the status block shows that.
    pub(super) fn change<O: Operation>(
        &mut self,
        scope: &[usize],
        operation: O,
    ) -> Result<Answers<O::Reply>, Refused> {
        match self.watched(async |cluster| ask::change(cluster, scope, operation).await) {
            Ok(answers) => Ok(answers),
            Err(Unchanged::Unaskable(error)) => Ok(unaskable(scope, &error)),
            Err(Unchanged::Refused(answers)) => Err(Refused(states(&self.noted(answers)))),
        }
    }

    /// The same answers, and the last refusal among them is kept.
    pub(super) fn noted<R>(&mut self, answers: Answers<R>) -> Answers<R> {
        self.note(answers.iter().filter_map(|(node, answer)| Some((*node, answer.as_ref().err()?))));
        answers
    }

    /// Keeps the last refusal of copying.
    pub(super) fn note_copies(&mut self, copies: &Copies) {
        self.note(copies.iter().filter_map(|(node, copied)| match copied {
            Err(NotCopied::Failed(failure)) => Some((node, failure)),
            Err(NotCopied::Differs) | Ok(()) => None,
        }));
    }

    /// Keeps the last refusal of the nodes that were asked one after another, and returns their states.
    pub(super) fn note_not_done(&mut self, reason: &NotDone) -> Vec<State> {
        match reason {
            NotDone::Unaskable(error) => vec![(0, error.refusal().into())],
            NotDone::Failed(failures) => {
                self.note(failures.iter().map(|(node, failure)| (*node, failure)));
                failures.iter().map(|(node, failure)| (*node, failure.into())).collect()
            }
        }
    }

    pub(super) fn note<'f>(&mut self, failures: impl Iterator<Item = (usize, &'f ServerError)>) {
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

    /// The nodes that have this key and let the user use it.
    pub(super) fn holders(&mut self, handle: KeyHandle) -> Vec<usize> {
        self.watched(async |cluster| ask::holders(cluster, handle).await)
    }

    /// Reconnects to the nodes that lost their connection, and prints who has to log in again.
    pub fn reconnect(&mut self) {
        let scope = self.everywhere();
        for (number, how) in self.watched(async |cluster| cluster.reconnect(&scope).await) {
            if let ReconnectOutcome::Trusted { was: Some(who) } = how {
                self.console.print(&super::frame::line(&format!(
                    "Reconnected to node id {number}: {who} is no longer logged in; use loginHSM again"
                )));
            }
        }
    }
}

/// A change that was not made because at least one node refused it, with the state of every node.
pub(super) struct Refused(pub(super) Vec<State>);

impl Refused {
    /// The nodes that refused; all of them if the change was interrupted and none did.
    pub(super) fn against(self) -> Vec<State> {
        let is_refusal = |(_, code): &&State| *code != Code::SUCCESS && !code.is_of_cluster();
        let refusals: Vec<State> = self.0.iter().filter(is_refusal).copied().collect();
        if refusals.is_empty() { self.0 } else { refusals }
    }
}

/// The state of every node, whether it answered or not.
pub(super) fn states<R>(answers: &Answers<R>) -> Vec<State> {
    answers.iter().map(|(node, answer)| (*node, Code::of(answer))).collect()
}

/// The result of a question for which one answer is enough.
pub(super) fn answered<R>(answers: &Answers<R>) -> Code {
    let is_answered = answers.iter().any(|(_, answer)| answer.is_ok());
    if is_answered { Code::SUCCESS } else { Code::of_none(&states(answers)) }
}

/// The first reply, or else the most informative refusal; "no such key" is the least informative one.
pub(super) fn first<R>(answers: Answers<R>) -> Result<R, Code> {
    let states = states(&answers);
    let no_key = Code::from(Refusal::InvalidHandle);
    let refused = states.iter().copied().filter(|(_, code)| *code != no_key).collect::<Vec<_>>();
    let unknown = || Code::of_none(&states);
    let known = answers.into_iter().find_map(|(_, answer)| answer.ok());
    known.ok_or_else(|| match Code::of_none(&refused) {
        Code::UNAVAILABLE => unknown(),
        code => code,
    })
}

fn unaskable<R>(scope: &[usize], error: &PrepareError) -> Answers<R> {
    // This tool reports results as codes only.
    tracing::debug!(%error, "not asked");
    scope.iter().map(|number| (*number, Err(ServerError::Refused(error.refusal())))).collect()
}
