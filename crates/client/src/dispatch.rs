//! Sends requests to several HSMs of a cluster, or to the first one that can serve them.
//!
//! An HSM is identified by its server number, which is its index in [`Cluster::servers`]. A *scope* is a list of these
//! numbers, and the *holders* of a key are the HSMs that have it.

use std::collections::BTreeMap;

use crate::cluster::{
    Choice, Cluster, PrepareError, PreparedRequest, Server, ServerError, ServerResult, Supervisor,
};
use protocol::key::{DescribeKey, KeyHandle};
use protocol::quorum::{DeleteTokens, ListTokens, Token};
use protocol::{Operation, Refusal};

/// The result of each addressed HSM, with its server number.
pub type ServerResults<R> = Vec<(usize, ServerResult<R>)>;

/// A request needed any one HSM to execute it, and no HSM has confirmed that it did.
#[derive(Debug, thiserror::Error)]
pub enum DispatchError {
    /// The request could not be prepared, so it was not sent.
    #[doc(alias = "NotSent")]
    #[error(transparent)]
    Unaskable(#[from] PrepareError),
    /// The HSMs that were tried, with their errors.
    #[error("{}", .0.iter().map(|(number, error)| format!("server {number}: {error}")).collect::<Vec<_>>().join("; "))]
    Failed(Vec<(usize, ServerError)>),
}

/// Sends a request to each of these HSMs.
///
/// # Errors
///
/// Fails if the operation cannot be sent to any HSM.
pub async fn send_to_each<O: Operation>(
    cluster: &mut Cluster,
    scope: &[usize],
    operation: O,
) -> Result<ServerResults<O::Reply>, PrepareError> {
    let results = cluster.read(scope, operation).await?;
    Ok(scope.iter().copied().zip(results).collect())
}

/// Sends a request to one HSM.
pub(crate) async fn send_to_one<O: Operation>(
    cluster: &mut Cluster,
    number: usize,
    operation: O,
) -> ServerResult<O::Reply> {
    let mut results =
        cluster.read(&[number], operation).await.map_err(|error| ServerError::Refused(error.refusal()))?;
    results.pop().unwrap_or_else(|| Err(not_sent()))
}

/// Sends a request to the first of these HSMs that can be reached, and returns its server number and its response.
///
/// A refusal ends the attempts, because the other HSMs would refuse too. So does a lost response, because a second HSM
/// might create a second key.
///
/// # Errors
///
/// Fails if no HSM has executed the request.
pub async fn send_to_first<O: Operation>(
    cluster: &mut Cluster,
    candidates: &[usize],
    operation: O,
) -> Result<(usize, O::Reply), DispatchError> {
    send_prepared_to_first(cluster, candidates, &PreparedRequest::new(operation)?).await
}

/// Works like [`send_to_first`], with a prepared request, which the caller can safely send again. An HSM that has
/// executed the request already only repeats its response.
///
/// # Errors
///
/// Fails if no HSM has executed the request.
pub async fn send_prepared_to_first<O: Operation>(
    cluster: &mut Cluster,
    candidates: &[usize],
    request: &PreparedRequest<O>,
) -> Result<(usize, O::Reply), DispatchError> {
    let mut failed = Vec::new();
    for number in candidates {
        let Some(result) = cluster.execute(&[*number], request).await.pop() else { continue };
        let may_need_approval = O::SERVICE.is_some();
        if may_need_approval && matches!(result, Ok(_) | Err(ServerError::NoAnswer(_))) {
            delete_spent_tokens(cluster, *number).await;
        }
        match result {
            Ok(reply) => return Ok((*number, reply)),
            Err(error @ (ServerError::NotReached(_) | ServerError::Limited)) => failed.push((*number, error)),
            Err(error @ (ServerError::Interrupted | ServerError::NoAnswer(_) | ServerError::Refused(_))) => {
                return Err(DispatchError::Failed(vec![(*number, error)]));
            }
        }
    }
    Err(DispatchError::Failed(failed))
}

/// Returns all HSMs, those with a login first. The order matters for [`send_to_first`]: a reconnected HSM has no login,
/// and its refusal would end the attempts.
#[must_use]
pub fn logged_in_first(cluster: &Cluster) -> Vec<usize> {
    let is_logged_in =
        |number: &usize| cluster.servers().get(*number).is_some_and(|server| server.login().is_some());
    let (mut first, last): (Vec<_>, Vec<_>) = cluster.server_numbers().into_iter().partition(is_logged_in);
    first.extend(last);
    first
}

/// Returns the HSMs that have this key and let the user use it. A session key is on one HSM only.
pub async fn holders(cluster: &mut Cluster, handle: KeyHandle) -> Vec<usize> {
    let results =
        send_to_each(cluster, &cluster.server_numbers(), DescribeKey { handle }).await.unwrap_or_default();
    results.into_iter().filter(|(_, result)| result.is_ok()).map(|(number, _)| number).collect()
}

/// Returns the HSMs that have all of these keys, those with a login first.
///
/// A key that would leave no HSM in the list is ignored. The caller thus still has an HSM to ask, and gets that HSM's
/// refusal.
pub async fn holders_of_all(cluster: &mut Cluster, handles: &[KeyHandle]) -> Vec<usize> {
    let mut candidates = logged_in_first(cluster);
    for handle in handles {
        let holders = holders(cluster, *handle).await;
        if candidates.iter().any(|number| holders.contains(number)) {
            candidates.retain(|number| holders.contains(number));
        }
    }
    candidates
}

/// A change was made on no HSM.
#[derive(Debug)]
pub enum ChangeError<R> {
    /// The request could not be prepared, so it was not sent.
    #[doc(alias = "NotSent")]
    Unaskable(PrepareError),
    /// An HSM refused, or the change was interrupted. HSMs that passed the dry run count as not reached, because
    /// nothing happened there.
    Refused(ServerResults<R>),
}

/// Makes a change on every HSM of a scope that can be reached, unless one of them refuses.
///
/// # Errors
///
/// Fails if the change was made on no HSM.
pub async fn change<O: Operation>(
    cluster: &mut Cluster,
    scope: &[usize],
    operation: O,
) -> Result<ServerResults<O::Reply>, ChangeError<O::Reply>> {
    let request = PreparedRequest::new(operation).map_err(ChangeError::Unaskable)?;
    change_prepared(cluster, scope, &request, Choice::LeaveOut).await.map_err(|failed| {
        let mut results: BTreeMap<_, _> = scope.iter().map(|number| (*number, Err(not_sent()))).collect();
        results.extend(failed);
        ChangeError::Refused(results.into_iter().collect())
    })
}

/// Works like [`change`], but `if_unavailable` decides what happens if an HSM [is unavailable](is_unavailable). The
/// error lists only the HSMs that failed.
pub(crate) async fn change_prepared<O: Operation>(
    cluster: &mut Cluster,
    scope: &[usize],
    request: &PreparedRequest<O>,
    if_unavailable: Choice,
) -> Result<ServerResults<O::Reply>, ServerResults<O::Reply>> {
    let mut collector = Collector { results: BTreeMap::new(), is_vetoed: false, if_unavailable };
    let changed = cluster.change(scope, request, &mut collector).await;
    let is_unchanged = collector.is_vetoed && changed.done.is_empty() && changed.unknown.is_empty();
    let results = collector.results.into_iter().collect();
    if is_unchanged { Err(results) } else { Ok(results) }
}

/// Returns the error for an HSM that was not asked to execute a request, for example because another HSM refused the
/// dry run.
fn not_sent() -> ServerError {
    ServerError::NotReached("not asked".to_owned())
}

/// Returns whether a failure means that the HSM currently takes no changes at all, as opposed to objecting to this
/// change. For example, an HSM with a full disk must not keep the others from deleting a key.
pub(crate) fn is_unavailable(error: &ServerError) -> bool {
    match error {
        ServerError::Refused(refusal) => matches!(refusal, Refusal::StoreFailure | Refusal::ShuttingDown),
        ServerError::NotReached(_) | ServerError::NoAnswer(_) | ServerError::Limited => true,
        ServerError::Interrupted => false,
    }
}

/// Collects the results of a change.
struct Collector<R> {
    results: BTreeMap<usize, ServerResult<R>>,
    is_vetoed: bool,
    if_unavailable: Choice,
}

impl<O: Operation> Supervisor<O> for Collector<O::Reply> {
    fn failed(&mut self, server: &Server, error: &ServerError) -> Choice {
        self.results.insert(server.number(), Err(error.clone()));
        // With `Veto` instead of `Stop`, the caller learns of all HSMs that refuse.
        let choice = if is_unavailable(error) { self.if_unavailable } else { Choice::Veto };
        self.is_vetoed |= choice == Choice::Veto;
        choice
    }

    fn done(&mut self, server: &Server, reply: O::Reply) {
        self.results.insert(server.number(), Ok(reply));
    }
}

/// Deletes the other HSMs' quorum tokens after the HSM `executor` has executed an operation, or may have.
///
/// A token file has one token from each HSM, but approves only one operation. The executor has used up only its own
/// token, so the other tokens of the file could approve the operation again. A file counts as spent if the executor no
/// longer lists any of the file's tokens, or does not return its list.
async fn delete_spent_tokens(cluster: &mut Cluster, executor: usize) {
    if cluster.approved.is_empty() {
        return;
    }
    let remaining = send_to_one(cluster, executor, ListTokens).await.unwrap_or_default();
    let is_spent = |file: &mut Vec<u8>| {
        !Token::parse_file(file)
            .unwrap_or_default()
            .iter()
            .any(|token| remaining.iter().any(|row| row.about == token.about))
    };
    let others: Vec<_> = cluster.server_numbers().into_iter().filter(|number| *number != executor).collect();
    for file in cluster.approved.extract_if(.., is_spent).collect::<Vec<_>>() {
        // An unreachable HSM has dropped its tokens with the connection.
        let _ = send_to_each(cluster, &others, DeleteTokens::OfFile(file)).await;
    }
}
