//! Takes and releases reservations, which make all servers apply conflicting changes in the same order.
//!
//! A *reservation* is a short lease on what a change affects, such as one key. The change's dry run takes it, and on
//! each server only one connection can hold it.
//!
//! A client requests its reservation from all servers at once, so two clients may each get it on some servers. If each
//! then waited for the rest, they would deadlock. Instead, each client releases what it has, and tries again after a
//! random pause.

use std::time::{Duration, Instant};

use aws_lc_rs::rand;
use tokio::time::timeout;

use super::{Cluster, PreparedRequest, ServerError, ServerResult, successful};
use protocol::message::Reservation;
use protocol::{Operation, Refusal};

/// The limit of the random pause before the first retry. The limit doubles with each retry, up to [`MAX_BACKOFF`].
const FIRST_BACKOFF: Duration = Duration::from_millis(4);

const MAX_BACKOFF: Duration = Duration::from_millis(250);

impl Cluster {
    /// Runs the dry run of a change, which also reserves the change if its order matters. Returns each server's result
    /// and, if all servers have granted the reservation, the time at which it was requested.
    ///
    /// If only some servers grant the reservation, it is released there again. The caller may next wait for the
    /// operator at a prompt, and must not block other clients meanwhile.
    pub(super) async fn reserve<O: Operation>(
        &mut self,
        scope: &[usize],
        request: &PreparedRequest<O>,
        mut reservation: Reservation,
    ) -> (Vec<ServerResult<()>>, Option<Instant>) {
        if request.resource.is_none() {
            return (self.dry_run(scope, request).await, None);
        }

        let start = Instant::now();
        let mut backoff = FIRST_BACKOFF;

        loop {
            let sent = Instant::now();
            let results = self.reserve_on_all(scope, request, reservation).await;
            let granting = successful(scope, &results);
            if granting.len() == scope.len() {
                return (results, Some(sent));
            }

            // After an interrupt, a further call is either not sent, or abandoned if its server is slow, which closes
            // the connection. So the reservation is then left to expire.
            if !self.interrupt.is_raised() {
                self.release(&granting, request).await;
            }

            // Try again only if another client holds a reservation, time is left, and no interrupt ends the pause.
            let is_contended = results.contains(&Err(ServerError::Refused(Refusal::Reserved)));
            if !is_contended
                || start.elapsed() > self.limits.call
                || timeout(jittered(backoff), self.interrupt.raised()).await.is_ok()
            {
                return (results, None);
            }
            // `Retake` works like `Take`, but a test's injected fault does not count the repeated request.
            reservation = Reservation::Retake;
            backoff = backoff.saturating_mul(2).min(MAX_BACKOFF);
        }
    }

    /// Waits until no commit that is still on its way can take effect on these servers, and returns the results of the
    /// dry run. To that end it takes the change's reservation, and releases it again. A server refuses a late commit if
    /// another connection has had the reservation in between.
    pub(crate) async fn fence<O: Operation>(
        &mut self,
        scope: &[usize],
        request: &PreparedRequest<O>,
    ) -> Vec<ServerResult<()>> {
        let (results, reserved) = self.reserve(scope, request, Reservation::Take).await;
        if reserved.is_some() {
            self.release(scope, request).await;
        }
        results
    }

    pub(super) async fn release<O: Operation>(
        &mut self,
        scope: &[usize],
        request: &PreparedRequest<O>,
    ) -> Vec<ServerResult<()>> {
        self.reserve_on_all(scope, request, Reservation::Release).await
    }

    /// Commits a reserved change.
    ///
    /// If the reservation has expired, an HSM refuses the first commit that arrives, because the sender may have given
    /// up and reported a failure by then. This function sends the commit to those servers again, which shows them that
    /// the sender is still waiting.
    pub(super) async fn commit_reserved<O: Operation>(
        &mut self,
        scope: &[usize],
        request: &PreparedRequest<O>,
    ) -> Vec<ServerResult<O::Reply>> {
        let mut results = self.execute(scope, request).await;
        let expired = ServerError::Refused(Refusal::ReservationExpired);
        let is_late =
            |(_, result): &(&usize, &mut ServerResult<O::Reply>)| result.as_ref().err() == Some(&expired);
        let (late_servers, late_results): (Vec<usize>, Vec<_>) =
            scope.iter().zip(&mut results).filter(is_late).unzip();
        if !late_servers.is_empty() {
            for (slot, result) in late_results.into_iter().zip(self.execute(&late_servers, request).await) {
                *slot = result;
            }
        }
        results
    }
}

/// Returns a random pause between zero and `maximum`, so that two clients that have blocked each other do not collide
/// again.
fn jittered(maximum: Duration) -> Duration {
    // If no random number is available, the pause is the maximum.
    let mut fraction = [u8::MAX];
    let _ = rand::fill(&mut fraction);
    maximum.mul_f32(f32::from(u8::from_be_bytes(fraction)) / 255.0)
}
