//! Keeps a late message from undoing a change on the members that the change has left out.
//!
//! A change leaves out the members that lack the key or certificate, or that have the change already. But a message may
//! still be on its way to such a member, for example one that creates the key in its earlier state. To *fence* the
//! member is to make sure that no such message takes effect from now on, and to find out whether the member needs the
//! change after all.
//!
//! The fence comes after the change. If it came first, a fenced member could still replicate the earlier state from the
//! other members.

use super::{Connection, Coverage, Key, is_specific_to_hsm};
use crate::Error;
use crate::cluster::{PreparedRequest, ServerError};
use crate::dispatch::ServerResults;
use protocol::fence::FenceKey;
use protocol::{Operation, Refusal};

impl Connection {
    /// Fences these members against earlier changes of the same thing, by running the dry run of `request` under a
    /// reservation. A member that passes the dry run needs the change after all, and gets it.
    ///
    /// Returns the results of the members that needed the change, and the errors of the members that could not be
    /// fenced. The other members have no result.
    pub(super) async fn fence_change<O: Operation>(
        &mut self,
        members: &[usize],
        request: &PreparedRequest<O>,
    ) -> ServerResults<()> {
        let (ready, mut results) = self.split_by_readiness(members);
        if ready.is_empty() {
            return results;
        }
        let mut needing_change = Vec::new();
        for (number, result) in ready.iter().copied().zip(self.for_fan_out().fence(&ready, request).await) {
            match result {
                Ok(()) => needing_change.push(number),
                Err(ServerError::Refused(refusal)) if shows_fence_in_place(refusal) => {}
                Err(error) => results.push((number, Err(error))),
            }
        }
        self.update_health();
        results.extend(self.change_remaining(&needing_change, request).await);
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
        if lacking.is_empty() {
            return Ok(Vec::new());
        }

        let mut arrived = Vec::new();
        for (number, result) in self
            .send_round(&std::mem::take(lacking), &PreparedRequest::new(FenceKey { key: key.id() })?)
            .await
        {
            match result {
                Ok(fenced) if fenced.has_key => arrived.push(number),
                Ok(_) => lacking.push(number),
                Err(error) => results.push((number, Err(error))),
            }
        }
        Ok(arrived)
    }

    /// Makes a change on these members, after other members have made it already. A refusal can then no longer stop the
    /// whole change, so it is returned as the result of each member of `scope`.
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

/// Returns whether a member that has refused the dry run is fenced nevertheless.
///
/// An HSM grants the reservation before it examines the request. So if it objects to the request itself, for example to
/// an invalid handle, the fence is in place. A refusal that only reports the state of the HSM, or another client's
/// reservation, does not show that.
fn shows_fence_in_place(refusal: Refusal) -> bool {
    refusal == Refusal::InvalidHandle
        || !(is_specific_to_hsm(refusal) || matches!(refusal, Refusal::Reserved | Refusal::Busy))
}
