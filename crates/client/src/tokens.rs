//! Tokens, which others sign to approve an operation.

use crate::ask::{Answers, ask};
use crate::cluster::{Cluster, PrepareError, PreparedRequest, Server, ServerError};
use protocol::quorum::{ApproveToken, GetToken, Token};

/// Why there is no token of an HSM.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NoToken {
    /// The HSM did not issue one.
    #[error(transparent)]
    Failed(ServerError),
    /// The HSM issued a token that nobody asked for. Whoever signs it approves something else.
    #[error("the server issued a token for something else; it is not written")]
    Foreign,
}

/// Gets a token from each of these HSMs. A token for anything but this request is never returned.
///
/// # Errors
///
/// If the request cannot be sent to any HSM.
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

/// The answers to approvals, in their order. An HSM that failed is not asked about the later ones.
#[derive(Default)]
pub struct Submission {
    /// Whether the HSMs would accept each.
    pub rehearsed: Vec<Answers<()>>,
    /// Empty if one was refused.
    pub performed: Vec<Answers<()>>,
}

/// Submits signatures of tokens: all of them, or none if an HSM refuses one.
///
/// # Errors
///
/// If one cannot be sent to any HSM.
pub async fn approve(
    cluster: &mut Cluster,
    scope: &[usize],
    approvals: Vec<ApproveToken>,
) -> Result<Submission, PrepareError> {
    let files: Vec<_> = approvals.iter().map(|approval| approval.tokens.clone()).collect();
    let questions: Vec<_> = approvals.into_iter().map(PreparedRequest::new).collect::<Result<_, _>>()?;
    let (mut willing, mut submission) = (scope.to_vec(), Submission::default());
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
