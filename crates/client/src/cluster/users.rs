//! The users of each server, for Tab completion and for warnings. They are read on separate connections: giving up on a
//! slow server would cost the session that server's connection, and with it the login.

use std::time::Duration;

use futures_util::future::join_all;
use tokio::time::timeout;

use super::request_log::RequestLog;
use super::round::{Execute, RoundKind};
use super::{Dial, OpenOutcome, PreparedRequest, ServerError};
use protocol::message::{Reservation, Terms};
use protocol::release::EIGHTH;
use protocol::user::{ListUsers, UserRow};
use wire::Limits;
use wire::frame::with_terms;

/// Returns the users of each server that authenticates and responds within `limit`, and `None` for the others. The
/// servers are contacted concurrently.
pub async fn authenticated_users(dials: &[Dial], limit: Duration) -> Vec<Option<Vec<UserRow>>> {
    list_users_of_each(dials, &Terms::default(), limit).await
}

/// Works like [`authenticated_users`], with requests that do not count toward an injected fault's `after N`.
pub async fn authenticated_users_uncounted(dials: &[Dial], limit: Duration) -> Vec<Option<Vec<UserRow>>> {
    // HSMs do not count a request that retakes a reservation, and a read has nothing to reserve.
    let uncounted = Terms { keys: Vec::new(), reservation: Some(Reservation::Retake) };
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
    // The list of an unauthenticated server could be an impostor's, and what Tab completes ends up in commands.
    let OpenOutcome::Trusted(link) = dial.open(&limits).await else { return None };
    let mut call = request.commit.clone();
    // Earlier versions of the protocol have no terms.
    if link.version() >= EIGHTH {
        call = with_terms(call, terms).ok()?;
    }

    let log = RequestLog::start(request.name, None);
    let (link, result) = match link.call(call, &limits).await {
        Ok((link, response)) => (Some(link), Ok(response)),
        Err(error) => (None, Err(ServerError::NotReached(error.to_string()))),
    };
    if let Some(log) = log {
        log.finish(&dial.name, &result);
    }
    link?.close(&limits).await;
    <Execute as RoundKind<ListUsers>>::decode(result.ok()?)?.ok()
}
