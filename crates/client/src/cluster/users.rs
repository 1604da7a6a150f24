//! The users of each server, for Tab completion. They are read on separate connections: giving up on a slow
//! server would cost the session that server's connection, and with it the login.

use std::time::Duration;

use futures_util::future::join_all;
use tokio::time::timeout;

use super::request_log::RequestLog;
use super::round::{Execute, RoundKind};
use super::{Dial, OpenOutcome, PreparedRequest, ServerError};
use protocol::user::{ListUsers, UserRow};
use wire::Limits;

/// Returns the users of each server that authenticates and responds within `limit`, and `None` for the others. The
/// servers are contacted concurrently.
pub async fn authenticated_users(dials: &[Dial], limit: Duration) -> Vec<Option<Vec<UserRow>>> {
    let Ok(request) = PreparedRequest::new(ListUsers) else { return Vec::new() };
    let calls = dials.iter().map(|dial| timeout(limit, list_users(dial, &request, limit)));
    join_all(calls).await.into_iter().map(|result| result.ok().flatten()).collect()
}

async fn list_users(
    dial: &Dial,
    request: &PreparedRequest<ListUsers>,
    limit: Duration,
) -> Option<Vec<UserRow>> {
    let limits = Limits { connect: limit, handshake: limit, hello: limit, call: limit };
    // The list of an unauthenticated server could be an impostor's, and what Tab completes ends up in commands.
    let OpenOutcome::Trusted(link) = dial.open(&limits).await else { return None };
    let log = RequestLog::start(request.name, None);
    let (link, result) = match link.call(request.commit.clone(), &limits).await {
        Ok((link, response)) => (Some(link), Ok(response)),
        Err(error) => (None, Err(ServerError::NotReached(error.to_string()))),
    };
    if let Some(log) = log {
        log.finish(&dial.name, &result);
    }
    link?.close(&limits).await;
    <Execute as RoundKind<ListUsers>>::decode(result.ok()?)?.ok()
}
