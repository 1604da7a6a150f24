//! Lists keys for Tab completion.
//!
//! Only a logged-in connection can list keys, so the session lends its connections to a [`KeySource`] while a line is
//! typed. If a request is slow, Tab stops waiting for it. The request is not cancelled, because that would end the
//! login. The request keeps running, and the next command that needs its server waits for it.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::mem;
use std::rc::Rc;
use std::time::Duration;

use tokio::runtime::Runtime;
use tokio::task::JoinHandle;
use tokio::time::{Instant, timeout_at};

use client::cluster::{Cluster, CompletedCall, PreparedRequest};
use client::interrupt::Interrupt;
use protocol::key::KeyHandle;
use protocol::key_summary::{KeySummaries, SummarizeKeys};
use wire::Limits;

/// The time that Tab waits for the keys.
const TIMEOUT: Duration = Duration::from_secs(2);

/// Lists keys on behalf of the line editor. Clones share their state.
#[derive(Clone)]
pub(super) struct KeySource {
    runtime: Rc<Runtime>,
    state: Rc<RefCell<KeySourceState>>,
}

#[derive(Default)]
struct KeySourceState {
    /// While a line is typed, the session's cluster and its scope: the numbers of the servers that commands go to.
    loan: Option<(Cluster, Vec<usize>)>,
    /// The requests that Tab has stopped waiting for, by server number.
    overdue: BTreeMap<usize, PendingRequest>,
}

/// A request in flight, which owns its server's connection.
type PendingRequest = JoinHandle<Vec<CompletedCall<KeySummaries>>>;

impl KeySource {
    pub(super) fn new(runtime: Rc<Runtime>) -> Self {
        Self { runtime, state: Rc::default() }
    }

    /// Lets [`labels`](Self::labels) use the cluster while `read_line` runs.
    pub(super) fn lend<T>(
        &self,
        cluster: &mut Cluster,
        scope: Vec<usize>,
        read_line: impl FnOnce() -> T,
    ) -> T {
        let empty = Cluster::new(Vec::new(), Limits::default(), Interrupt::default());
        self.state.borrow_mut().loan = Some((mem::replace(cluster, empty), scope));
        let result = read_line();
        if let Some((lent, _)) = self.state.borrow_mut().loan.take() {
            *cluster = lent;
        }
        result
    }

    /// Returns the key labels from the first server in scope that is connected and has a login. The server sends them
    /// in pages, and only the pages that arrive within [`TIMEOUT`] are included.
    pub(super) fn labels(&self) -> BTreeMap<KeyHandle, String> {
        let mut labels = BTreeMap::new();
        let KeySourceState { loan: Some((cluster, scope)), overdue } = &mut *self.state.borrow_mut() else {
            return labels;
        };

        let disconnected = self.runtime.block_on(cluster.lost(scope));
        let has_login =
            |number: &usize| cluster.servers().get(*number).is_some_and(|server| server.login().is_some());
        let Some(number) =
            scope.iter().copied().filter(|number| !disconnected.contains(number)).find(has_login)
        else {
            return labels;
        };

        let deadline = Instant::now() + TIMEOUT;
        let mut next_page = Some(SummarizeKeys { after: None });
        while let Some(request) = next_page.take().and_then(|operation| PreparedRequest::new(operation).ok())
        {
            let mut task = self.runtime.spawn(cluster.start(&[(number, request)]));
            let Ok(responses) = self.runtime.block_on(async { timeout_at(deadline, &mut task).await }) else {
                overdue.insert(number, task);
                break;
            };
            for page in cluster.finish(responses.unwrap_or_default()).into_iter().flatten() {
                next_page = page.next();
                labels.extend(page.keys.into_iter().map(|key| (key.handle, key.label)));
            }
        }
        labels
    }

    /// Takes the requests to these servers that Tab has stopped waiting for.
    pub(super) fn take_overdue(&self, scope: &[usize]) -> Vec<PendingRequest> {
        let overdue = &mut self.state.borrow_mut().overdue;
        scope.iter().filter_map(|number| overdue.remove(number)).collect()
    }
}
