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
use protocol::Operation;
use protocol::direction::{ListLives, Lives};
use protocol::message::{Reservation, Terms};
use protocol::user::{ListUsers, UserRow};
use wire::Limits;
use wire::frame::with_terms;

/// Returns the users of each server that authenticates and responds within `limit`, and `None` for the others. The
/// servers are contacted concurrently.
pub async fn authenticated_users(dials: &[Dial], limit: Duration) -> Vec<Option<Vec<UserRow>>> {
    read_from_each(dials, ListUsers, &Terms::default(), limit).await
}

/// Works like [`authenticated_users`], but the requests do not count toward a fault that a test has injected, such as
/// `server 1 dies after 2`.
pub async fn authenticated_users_uncounted(dials: &[Dial], limit: Duration) -> Vec<Option<Vec<UserRow>>> {
    read_uncounted(dials, ListUsers, limit).await
}

/// Works like [`authenticated_users_uncounted`], but returns the life of each user.
pub async fn authenticated_lives(dials: &[Dial], limit: Duration) -> Vec<Option<Lives>> {
    read_uncounted(dials, ListLives, limit).await
}

async fn read_uncounted<O: Operation>(
    dials: &[Dial],
    operation: O,
    limit: Duration,
) -> Vec<Option<O::Reply>> {
    // HSMs do not count a request with `Reservation::Retake`. That has no other effect here, because a read has nothing
    // to reserve.
    let uncounted = Terms { reservation: Some(Reservation::Retake), ..Terms::default() };
    read_from_each(dials, operation, &uncounted, limit).await
}

async fn read_from_each<O: Operation>(
    dials: &[Dial],
    operation: O,
    terms: &Terms,
    limit: Duration,
) -> Vec<Option<O::Reply>> {
    let Ok(request) = PreparedRequest::new(operation) else { return Vec::new() };
    let calls = dials.iter().map(|dial| timeout(limit, read_from(dial, &request, terms, limit)));
    join_all(calls).await.into_iter().map(|result| result.ok().flatten()).collect()
}

async fn read_from<O: Operation>(
    dial: &Dial,
    request: &PreparedRequest<O>,
    terms: &Terms,
    limit: Duration,
) -> Option<O::Reply> {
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
    <Execute as RoundKind<O>>::decode(response)?.ok()
}
