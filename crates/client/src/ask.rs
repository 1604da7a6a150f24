//! Sends requests to several HSMs of a cluster, or to the first one that can serve them.

use std::collections::BTreeMap;

use crate::cluster::{
    Choice, Cluster, PrepareError, PreparedRequest, ReconnectOutcome, Server, ServerError, ServerResult,
    Supervisor,
};
use protocol::key::{DescribeKey, KeyHandle};
use protocol::quorum::{DeleteTokens, ListTokens, Token};
use protocol::{Operation, Refusal};

/// The result of each addressed HSM, with its server number.
pub type Answers<R> = Vec<(usize, ServerResult<R>)>;

/// No HSM has executed a request that one of them had to execute.
#[derive(Debug, thiserror::Error)]
pub enum NotDone {
    /// The request could not be prepared, so it was not sent.
    #[error(transparent)]
    Unaskable(#[from] PrepareError),
    /// The HSMs that were tried, with their errors.
    #[error("{}", .0.iter().map(|(number, failure)| format!("server {number}: {failure}")).collect::<Vec<_>>().join("; "))]
    Failed(Vec<(usize, ServerError)>),
}

/// Sends a request to each of these HSMs.
///
/// # Errors
///
/// Fails if the operation cannot be sent to any HSM.
pub async fn ask<O: Operation>(
    cluster: &mut Cluster,
    scope: &[usize],
    operation: O,
) -> Result<Answers<O::Reply>, PrepareError> {
    let answers = cluster.read(scope, operation).await?;
    Ok(scope.iter().copied().zip(answers).collect())
}

/// Sends a request to one HSM.
pub(crate) async fn ask_single<O: Operation>(
    cluster: &mut Cluster,
    number: usize,
    operation: O,
) -> ServerResult<O::Reply> {
    let mut answers =
        cluster.read(&[number], operation).await.map_err(|error| ServerError::Refused(error.refusal()))?;
    answers.pop().unwrap_or_else(|| Err(not_asked()))
}

/// Sends a request to the first of these HSMs that can be reached, and returns its server number and its response.
///
/// A refusal ends the attempts, because the other HSMs would refuse too. So does a lost response, because a second HSM
/// might create a second key.
///
/// # Errors
///
/// Fails if no HSM has executed the request.
pub async fn ask_one<O: Operation>(
    cluster: &mut Cluster,
    candidates: &[usize],
    operation: O,
) -> Result<(usize, O::Reply), NotDone> {
    ask_one_this(cluster, candidates, &PreparedRequest::new(operation)?).await
}

/// Works like [`ask_one`], with a request that can be resent. An HSM that has executed it already only repeats its
/// response.
///
/// # Errors
///
/// Fails if no HSM has executed the request.
pub async fn ask_one_this<O: Operation>(
    cluster: &mut Cluster,
    candidates: &[usize],
    question: &PreparedRequest<O>,
) -> Result<(usize, O::Reply), NotDone> {
    let mut failed = Vec::new();
    for number in candidates {
        let Some(answer) = cluster.execute(&[*number], question).await.pop() else { continue };
        if O::SERVICE.is_some() && matches!(answer, Ok(_) | Err(ServerError::NoAnswer(_))) {
            spend(cluster, *number).await;
        }
        match answer {
            Ok(reply) => return Ok((*number, reply)),
            Err(failure @ (ServerError::NotReached(_) | ServerError::Limited)) => {
                failed.push((*number, failure))
            }
            Err(
                failure @ (ServerError::Interrupted | ServerError::NoAnswer(_) | ServerError::Refused(_)),
            ) => {
                return Err(NotDone::Failed(vec![(*number, failure)]));
            }
        }
    }
    Err(NotDone::Failed(failed))
}

/// Returns all HSMs, those with a login first. A reconnected HSM has no login, and its refusal would end [`ask_one`].
#[must_use]
pub fn by_login(cluster: &Cluster) -> Vec<usize> {
    let is_logged_in =
        |number: &usize| cluster.servers().get(*number).is_some_and(|server| server.login().is_some());
    let (mut first, last): (Vec<_>, Vec<_>) = cluster.server_numbers().into_iter().partition(is_logged_in);
    first.extend(last);
    first
}

/// Returns the HSMs that have a key which the user may use. A session key is on one HSM only.
pub async fn holders(cluster: &mut Cluster, handle: KeyHandle) -> Vec<usize> {
    let answers = ask(cluster, &cluster.server_numbers(), DescribeKey { handle }).await.unwrap_or_default();
    answers.into_iter().filter(|(_, answer)| answer.is_ok()).map(|(number, _)| number).collect()
}

/// Returns the HSMs that have all of these keys, those with a login first. If there is none, returns all HSMs, so that
/// the caller gets their refusal.
pub async fn holders_of_all(cluster: &mut Cluster, handles: &[KeyHandle]) -> Vec<usize> {
    let mut candidates = by_login(cluster);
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
pub enum Unchanged<R> {
    /// The request could not be prepared, so it was not sent.
    Unaskable(PrepareError),
    /// An HSM refused, or the change was interrupted. HSMs that passed the dry run count as not reached, because
    /// nothing happened there.
    Refused(Answers<R>),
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
) -> Result<Answers<O::Reply>, Unchanged<O::Reply>> {
    let question = PreparedRequest::new(operation).map_err(Unchanged::Unaskable)?;
    change_this(cluster, scope, &question, Choice::LeaveOut).await.map_err(|failed| {
        let mut answers: BTreeMap<_, _> = scope.iter().map(|number| (*number, Err(not_asked()))).collect();
        answers.extend(failed);
        Unchanged::Refused(answers.into_iter().collect())
    })
}

/// Works like [`change`], with a choice about unavailable HSMs. The error lists only the HSMs that failed.
pub(crate) async fn change_this<O: Operation>(
    cluster: &mut Cluster,
    scope: &[usize],
    question: &PreparedRequest<O>,
    silent: Choice,
) -> Result<Answers<O::Reply>, Answers<O::Reply>> {
    let mut collector = Collector { answers: BTreeMap::new(), is_vetoed: false, silent };
    let changed = cluster.change(scope, question, &mut collector).await;
    let is_unchanged = collector.is_vetoed && changed.done.is_empty() && changed.unknown.is_empty();
    if is_unchanged { Err(collector.answers()) } else { Ok(collector.answers()) }
}

/// Returns the result of an HSM that passed the dry run of a change which another HSM refused.
fn not_asked() -> ServerError {
    ServerError::NotReached("not asked".to_owned())
}

/// Returns whether a failure means that the HSM takes no changes now, and says nothing about this one. An HSM with a full disk
/// must not keep the others from deleting a key.
pub(crate) fn is_unavailable(failure: &ServerError) -> bool {
    match failure {
        ServerError::Refused(refusal) => matches!(refusal, Refusal::StoreFailure | Refusal::ShuttingDown),
        ServerError::NotReached(_) | ServerError::NoAnswer(_) | ServerError::Limited => true,
        ServerError::Interrupted => false,
    }
}

/// Collects the results of a change.
struct Collector<R> {
    answers: BTreeMap<usize, ServerResult<R>>,
    is_vetoed: bool,
    silent: Choice,
}

impl<R> Collector<R> {
    fn answers(self) -> Answers<R> {
        self.answers.into_iter().collect()
    }
}

impl<O: Operation> Supervisor<O> for Collector<O::Reply> {
    fn failed(&mut self, server: &Server, failure: &ServerError) -> Choice {
        self.answers.insert(server.number(), Err(failure.clone()));
        // With `Veto` instead of `Stop`, the caller learns of all HSMs that refuse.
        let choice = if is_unavailable(failure) { self.silent } else { Choice::Veto };
        self.is_vetoed |= choice == Choice::Veto;
        choice
    }

    fn done(&mut self, server: &Server, reply: O::Reply) {
        self.answers.insert(server.number(), Ok(reply));
    }
}

/// Reconnects to the HSMs that have lost their connection. A new connection has no login.
pub async fn reconnect(cluster: &mut Cluster) -> Vec<(usize, ReconnectOutcome)> {
    let everywhere = cluster.server_numbers();
    cluster.reconnect(&everywhere).await
}

/// Deletes the other HSMs' tokens after one HSM has used its token, or may have. A token file has a token of each HSM,
/// but approves only one operation.
async fn spend(cluster: &mut Cluster, used: usize) {
    if cluster.approved.is_empty() {
        return;
    }
    let left = ask(cluster, &[used], ListTokens).await.unwrap_or_default().pop();
    let left = left.and_then(|(_, rows)| rows.ok()).unwrap_or_default();
    let is_spent = |file: &mut Vec<u8>| {
        !Token::parse_file(file)
            .unwrap_or_default()
            .iter()
            .any(|token| left.iter().any(|row| row.about == token.about))
    };
    let others: Vec<_> = cluster.server_numbers().into_iter().filter(|number| *number != used).collect();
    for file in cluster.approved.extract_if(.., is_spent).collect::<Vec<_>>() {
        // An unreachable HSM has dropped its tokens with the connection.
        let _ = ask(cluster, &others, DeleteTokens::OfFile(file)).await;
    }
}
