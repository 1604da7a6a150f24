//! Quorum tokens, which other users sign to approve an operation.

use crate::ask::{Answers, ask};
use crate::cluster::{Cluster, PrepareError, PreparedRequest, Server, ServerError};
use protocol::quorum::{ApproveToken, GetToken, Token};

/// An HSM has provided no usable token.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NoToken {
    /// The HSM did not issue a token.
    #[error(transparent)]
    Failed(ServerError),
    /// The HSM issued a token that does not match the request. Signing it would approve something else.
    #[error("the server issued a token for something else; it is not written")]
    Foreign,
}

/// Gets a token from each of these HSMs. A token for anything but this request is never returned.
///
/// # Errors
///
/// Fails if the request cannot be sent to any HSM.
pub async fn get_tokens(
    cluster: &mut Cluster,
    scope: &[usize],
    request: &GetToken,
) -> Result<Vec<(usize, Result<Token, NoToken>)>, PrepareError> {
    let answers = ask(cluster, scope, request.clone()).await?;
    let checked = answers.into_iter().map(|(number, answer)| {
        let hsm_id = cluster.servers().get(number).and_then(Server::hsm_id).unwrap_or_default();
        let token = answer.map_err(NoToken::Failed);
        (
            number,
            token.and_then(
                |token| if token.is_for(request, hsm_id) { Ok(token) } else { Err(NoToken::Foreign) },
            ),
        )
    });
    Ok(checked.collect())
}

/// The results of submitting approvals, in their order. An HSM that fails on one does not get the later ones.
#[derive(Default)]
pub struct Submission {
    /// The results of the dry runs.
    pub rehearsed: Vec<Answers<()>>,
    /// The results of the commits. They are empty if a dry run was refused.
    pub performed: Vec<Answers<()>>,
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
    let questions: Vec<_> = approvals.into_iter().map(PreparedRequest::new).collect::<Result<_, _>>()?;
    let mut willing = scope.to_vec();
    let mut submission = Submission::default();
    let narrow = |answers: Vec<_>, willing: &mut Vec<usize>| {
        let answers: Answers<()> = willing.iter().copied().zip(answers).collect();
        willing.retain(|number| answers.contains(&(*number, Ok(()))));
        answers
    };
    for question in &questions {
        submission.rehearsed.push(narrow(cluster.dry_run(&willing, question).await, &mut willing));
    }
    if submission.rehearsed.iter().flatten().any(|(_, answer)| matches!(answer, Err(ServerError::Refused(_))))
    {
        return Ok(submission);
    }
    for question in &questions {
        submission.performed.push(narrow(cluster.execute(&willing, question).await, &mut willing));
    }
    cluster.approved.extend(files);
    cluster.approved.dedup();
    Ok(submission)
}
