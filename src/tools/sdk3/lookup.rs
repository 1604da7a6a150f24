//! Sends the requests that look up a label or a user's name.

use client::cluster::{Cluster, ServerResult};
use protocol::Operation;

/// Returns the replies of the servers that have given one. Fails if none has. No injected fault counts the request, so
/// that a fault meets the same request as with a number.
pub(super) async fn ask<O: Operation>(
    cluster: &mut Cluster,
    servers: &[usize],
    request: O,
) -> Result<Vec<O::Reply>, String> {
    let results: Vec<ServerResult<_>> = cluster
        .uncounted(async |cluster| cluster.read(servers, request).await)
        .await
        .map_err(|it| it.to_string())?;
    match results.first() {
        Some(Err(error)) if results.iter().all(Result::is_err) => Err(error.to_string()),
        Some(_) | None => Ok(results.into_iter().flatten().collect()),
    }
}
