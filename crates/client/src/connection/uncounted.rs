//! Reads that do not count toward an injected fault's `after N`.
//!
//! In a transcript, which is a recorded session that serves as a test, a user can make an HSM fail after a number of
//! requests, as in `server 1 dies after 2`. That number must denote the same request in every release, and whether or
//! not the session shows warnings. So a request that a later release adds, or that only serves a warning, is not
//! counted.

use super::{Connection, Key, request_for};
use crate::cluster::PreparedRequest;
use protocol::Operation;
use protocol::amendment::InspectKey;
use protocol::attribute::Attributes;
use protocol::key::KeyDescription;

impl Connection {
    /// Sends a read to the members that are connected now, and returns the replies with the members' numbers. A member
    /// that refuses the read, or does not respond, is left out.
    ///
    /// Use this for a request that only serves a warning. It does not count toward an injected fault's `after N`, and it
    /// is not retried.
    pub async fn read_uncounted<O: Operation>(&mut self, operation: O) -> Vec<(usize, O::Reply)> {
        let Ok(request) = PreparedRequest::new(operation) else { return Vec::new() };
        self.send_uncounted(&request).await
    }

    /// Returns the users and attributes of a key on each member that has it. The request is sent as by
    /// [`read_uncounted`](Self::read_uncounted).
    pub async fn inspect_uncounted(&mut self, key: &Key) -> Vec<(usize, (KeyDescription, Attributes))> {
        let Ok(request) = request_for(&[key], InspectKey { handle: key.handle }) else { return Vec::new() };
        let replies = self.send_uncounted(&request).await;
        replies.into_iter().map(|(number, details)| (number, details.into_parts())).collect()
    }

    /// Works like [`read_uncounted`](Self::read_uncounted), with a prepared request.
    pub(super) async fn send_uncounted<O: Operation>(
        &mut self,
        request: &PreparedRequest<O>,
    ) -> Vec<(usize, O::Reply)> {
        self.cluster.is_uncounted = true;
        let results = self.send_round(&self.members(), request).await;
        self.cluster.is_uncounted = false;

        results.into_iter().filter_map(|(number, result)| Some((number, result.ok()?))).collect()
    }
}
