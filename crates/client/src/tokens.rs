//! Gets quorum tokens, and submits their signatures.
//!
//! Some operations need the approval of several users. Each HSM issues a token for such an operation, and the users
//! approve the operation by signing the tokens.

use crate::cluster::{Cluster, PrepareError, PreparedRequest, Server, ServerError};
use crate::dispatch::{ServerResults, send_to_each};
use protocol::quorum::{ApproveToken, GetToken, Token};

/// An HSM has provided no usable token.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TokenError {
    /// The HSM did not issue a token.
    #[error(transparent)]
    Failed(ServerError),
    /// The HSM issued a token that does not match the request. Signing it would approve something else.
    #[error("the server issued a token for something else; it is not written")]
    Foreign,
}

/// Gets a token from each of these HSMs. A token that does not match the request, or names another HSM, becomes
/// [`TokenError::Foreign`].
///
/// # Errors
///
/// Fails if the request cannot be sent to any HSM.
pub async fn get_tokens(
    cluster: &mut Cluster,
    scope: &[usize],
    request: &GetToken,
) -> Result<Vec<(usize, Result<Token, TokenError>)>, PrepareError> {
    let results = send_to_each(cluster, scope, request.clone()).await?;
    let checked = results.into_iter().map(|(number, result)| {
        let hsm_id = cluster.servers().get(number).and_then(Server::hsm_id).unwrap_or_default();
        let token = match result {
            Ok(token) if token.is_for(request, hsm_id) => Ok(token),
            Ok(_) => Err(TokenError::Foreign),
            Err(error) => Err(TokenError::Failed(error)),
        };
        (number, token)
    });
    Ok(checked.collect())
}

/// The results of [`approve`]. Each list has one entry for each approval, in the order of the approvals. An HSM that
/// fails on one approval does not get the later ones.
#[derive(Default)]
pub struct Submission {
    /// The results of the dry runs, in which the HSMs check the approvals and change nothing.
    #[doc(alias = "dry_runs")]
    pub rehearsed: Vec<ServerResults<()>>,
    /// The results of the commits. They are empty if a dry run was refused.
    #[doc(alias = "commits")]
    pub performed: Vec<ServerResults<()>>,
}

/// Submits signatures of tokens: all of them, or none if an HSM refuses one.
///
/// # Errors
///
/// Fails if an approval cannot be sent to any HSM.
pub async fn approve(
    cluster: &mut Cluster,
    scope: &[usize],
    approvals: Vec<ApproveToken>,
) -> Result<Submission, PrepareError> {
    let files: Vec<_> = approvals.iter().map(|approval| approval.tokens.clone()).collect();
    let requests: Vec<_> = approvals.into_iter().map(PreparedRequest::new).collect::<Result<_, _>>()?;
    let mut accepting = scope.to_vec();
    let mut submission = Submission::default();
    // Returns the results with their server numbers, and removes the HSMs that failed from `accepting`.
    let drop_failed_hsms = |results: Vec<_>, accepting: &mut Vec<usize>| {
        let results: ServerResults<()> = accepting.iter().copied().zip(results).collect();
        accepting.retain(|number| results.contains(&(*number, Ok(()))));
        results
    };
    for request in &requests {
        submission
            .rehearsed
            .push(drop_failed_hsms(cluster.dry_run(&accepting, request).await, &mut accepting));
    }
    if submission.rehearsed.iter().flatten().any(|(_, result)| matches!(result, Err(ServerError::Refused(_))))
    {
        return Ok(submission);
    }
    for request in &requests {
        submission
            .performed
            .push(drop_failed_hsms(cluster.execute(&accepting, request).await, &mut accepting));
    }
    // When one HSM uses its token of a file, `dispatch` finds the file here, and deletes the other HSMs' tokens.
    cluster.approved.extend(files);
    cluster.approved.dedup();
    Ok(submission)
}
