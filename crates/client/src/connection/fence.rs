//! Fences the members that a change leaves out, because they lack the item or have the change already. A message that is
//! still on its way to one of them would otherwise undo the change there.
//!
//! The fence comes after the change. Before it, a fenced member could still replicate the earlier state from the
//! others.

use super::{Connection, Coverage, Key, is_local};
use crate::Error;
use crate::cluster::{PreparedRequest, ServerError};
use crate::dispatch::ServerResults;
use protocol::fence::FenceKey;
use protocol::{Operation, Refusal};

impl Connection {
    /// Waits until no earlier change is reserved on these members, and makes the change on those where it then applies.
    /// Returns the results of those members, and the errors of the members that could not be fenced.
    pub(super) async fn fence_change<O: Operation>(
        &mut self,
        members: &[usize],
        request: &PreparedRequest<O>,
    ) -> ServerResults<()> {
        let (ready, mut results) = self.split(members);
        if ready.is_empty() {
            return results;
        }
        let mut behind = Vec::new();
        for (number, result) in ready.iter().copied().zip(self.for_fan_out().fence(&ready, request).await) {
            match result {
                Ok(()) => behind.push(number),
                Err(ServerError::Refused(refusal)) if is_decided(refusal) => {}
                Err(error) => results.push((number, Err(error))),
            }
        }
        self.update_health();
        results.extend(self.change_remaining(&behind, request).await);
        results
    }

    /// Fences the members in `lacking`, and returns those that have received the key meanwhile and need the change.
    /// Only the members that still lack the key stay in `lacking`; errors are added to `results`.
    pub(super) async fn fence_key(
        &mut self,
        key: &Key,
        lacking: &mut Vec<usize>,
        results: &mut ServerResults<()>,
    ) -> Result<Vec<usize>, Error> {
        let Some(key) = key.reference().filter(|_| !lacking.is_empty()) else { return Ok(Vec::new()) };
        let mut arrived = Vec::new();
        for (number, result) in
            self.send_round(&std::mem::take(lacking), &PreparedRequest::new(FenceKey { key })?).await
        {
            match result {
                Ok(fenced) if fenced.has_key => arrived.push(number),
                Ok(_) => lacking.push(number),
                Err(ServerError::Refused(Refusal::OlderRelease)) => {
                    let name = self.name(number);
                    tracing::warn!(
                        "{name} is of an older release: a late message can undo this change there"
                    );
                }
                Err(error) => results.push((number, Err(error))),
            }
        }
        Ok(arrived)
    }

    /// Makes a change that other members have made already, so that a refusal is a failure of these members only.
    pub(super) async fn change_remaining<O: Operation>(
        &mut self,
        scope: &[usize],
        request: &PreparedRequest<O>,
    ) -> ServerResults<()> {
        if scope.is_empty() {
            return Vec::new();
        }
        let error = match self.change_on(scope, request, Coverage::Reachable).await {
            Ok(results) => return without_replies(results),
            Err(Error::Refused(refusal)) => ServerError::Refused(refusal),
            Err(error) => ServerError::NotReached(error.to_string()),
        };
        scope.iter().map(|number| (*number, Err(error.clone()))).collect()
    }
}

pub(super) fn without_replies<R>(results: ServerResults<R>) -> ServerResults<()> {
    results.into_iter().map(|(number, result)| (number, result.map(drop))).collect()
}

/// Returns whether a refusal shows that the HSM granted the reservation first, so that the fence is in place.
fn is_decided(refusal: Refusal) -> bool {
    refusal == Refusal::InvalidHandle
        || !(is_local(refusal) || matches!(refusal, Refusal::Reserved | Refusal::Busy))
}
