//! Lists the users of each server, for Tab completion and for warnings.
//!
//! The lists are read on connections of their own, because giving up on a slow server closes the connection. On one of
//! the session's connections, that would also end the login.

use std::time::Duration;

use futures_util::future::join_all;
use tokio::time::timeout;

use super::request_log::RequestLog;
use super::round::{Execute, RoundKind};
use super::{Dial, OpenOutcome, PreparedRequest, ServerError};
use protocol::message::{Reservation, Terms};
use protocol::user::{ListUsers, UserRow};
use wire::Limits;
use wire::frame::with_terms;

/// Returns the users of each server that authenticates and responds within `limit`, and `None` for the others. The
/// servers are contacted concurrently.
pub async fn authenticated_users(dials: &[Dial], limit: Duration) -> Vec<Option<Vec<UserRow>>> {
    list_users_of_each(dials, &Terms::default(), limit).await
}

/// Works like [`authenticated_users`], but the requests do not count toward a fault that a test has injected, such as
/// `server 1 dies after 2`.
pub async fn authenticated_users_uncounted(dials: &[Dial], limit: Duration) -> Vec<Option<Vec<UserRow>>> {
    // HSMs do not count a request with `Reservation::Retake`. That has no other effect here, because a read has nothing
    // to reserve.
    let uncounted = Terms { reservation: Some(Reservation::Retake), ..Terms::default() };
    list_users_of_each(dials, &uncounted, limit).await
}

async fn list_users_of_each(dials: &[Dial], terms: &Terms, limit: Duration) -> Vec<Option<Vec<UserRow>>> {
    let Ok(request) = PreparedRequest::new(ListUsers) else { return Vec::new() };
    let calls = dials.iter().map(|dial| timeout(limit, list_users(dial, &request, terms, limit)));
    join_all(calls).await.into_iter().map(|result| result.ok().flatten()).collect()
}

async fn list_users(
    dial: &Dial,
    request: &PreparedRequest<ListUsers>,
    terms: &Terms,
    limit: Duration,
) -> Option<Vec<UserRow>> {
    let limits = Limits { connect: limit, handshake: limit, hello: limit, call: limit };
    // A server that has not authenticated may be an impostor. Its list is not used, because the names that Tab
    // completes end up in commands.
    let OpenOutcome::Trusted(link) = dial.open(&limits).await else { return None };
    // A read has no dry run, and is sent in the form of a commit.
    let call = with_terms(request.commit.clone(), terms).ok()?;

    let log = RequestLog::start(request.name, None);
    let (link, result) = match link.call(call, &limits).await {
        Ok((link, response)) => (Some(link), Ok(response)),
        Err(error) => (None, Err(ServerError::NotReached(error.to_string()))),
    };
    if let Some(log) = log {
        log.finish(&dial.name, &result);
    }
    link?.close(&limits).await;
    let response = result.ok()?;
    <Execute as RoundKind<ListUsers>>::decode(response)?.ok()
}
