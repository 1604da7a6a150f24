//! Reservations, which give conflicting changes one order on all servers.
//!
//! A client takes its reservations on all servers at once, so two clients may each get some. Neither waits while it
//! holds any, which could deadlock: both release what they have, and try again after a random pause.

use std::time::{Duration, Instant};

use aws_lc_rs::rand;
use tokio::time::timeout;

use super::round::{DryRun, RoundKind};
use super::{Cluster, PreparedRequest, ServerError, ServerResult};
use protocol::message::Reservation;
use protocol::{Operation, Refusal};

impl Cluster {
    /// Runs the dry run of a change, and returns its results with the time at which all servers reserved it. Unless all
    /// did, nothing stays reserved, because the caller may now wait at a prompt.
    pub(super) async fn reserve<O: Operation>(
        &mut self,
        scope: &[usize],
        request: &PreparedRequest<O>,
        mut reservation: Reservation,
    ) -> (Vec<ServerResult<()>>, Option<Instant>) {
        if !request.is_ordered {
            return (self.dry_run(scope, request).await, None);
        }

        let start = Instant::now();
        let mut backoff = Duration::from_millis(4);

        loop {
            let sent = Instant::now();
            let results = self.dry_run_with(scope, request, reservation).await;
            let held: Vec<_> = scope
                .iter()
                .zip(&results)
                .filter(|(_, result)| result.is_ok())
                .map(|(number, _)| *number)
                .collect();
            if held.len() == scope.len() {
                return (results, Some(sent));
            }

            // After an interrupt, another call would cost the connection. The reservation is left to expire.
            if !self.interrupt.is_raised() {
                self.dry_run_with(&held, request, Reservation::Release).await;
            }

            let is_contended = results.contains(&Err(ServerError::Refused(Refusal::Reserved)));
            if !is_contended
                || start.elapsed() > self.limits.call
                || timeout(jittered(backoff), self.interrupt.raised()).await.is_ok()
            {
                return (results, None);
            }
            reservation = Reservation::Retake;
            backoff = backoff.saturating_mul(2).min(Duration::from_millis(250));
        }
    }

    /// Waits until no earlier commit can take effect on these servers, by taking the change's reservation and releasing
    /// it. Returns the results of the dry run.
    pub(crate) async fn fence<O: Operation>(
        &mut self,
        scope: &[usize],
        request: &PreparedRequest<O>,
    ) -> Vec<ServerResult<()>> {
        let (results, reserved) = self.reserve(scope, request, Reservation::Take).await;
        if reserved.is_some() {
            self.dry_run_with(scope, request, Reservation::Release).await;
        }
        results
    }

    /// Commits a reserved change.
    ///
    /// An HSM refuses a commit once if the reservation has expired, because it cannot tell whether the sender has given
    /// up and reported a failure. Sending the commit again shows that the sender is still waiting.
    pub(super) async fn commit_reserved<O: Operation>(
        &mut self,
        scope: &[usize],
        request: &PreparedRequest<O>,
    ) -> Vec<ServerResult<O::Reply>> {
        let mut results = self.execute(scope, request).await;
        let expired = ServerError::Refused(Refusal::ReservationExpired);
        let is_late =
            |(_, result): &(&usize, &mut ServerResult<O::Reply>)| result.as_ref().err() == Some(&expired);
        let (late, slots): (Vec<usize>, Vec<_>) = scope.iter().zip(&mut results).filter(is_late).unzip();
        if !late.is_empty() {
            for (slot, result) in slots.into_iter().zip(self.execute(&late, request).await) {
                *slot = result;
            }
        }
        results
    }

    async fn dry_run_with<O: Operation>(
        &mut self,
        scope: &[usize],
        request: &PreparedRequest<O>,
        reservation: Reservation,
    ) -> Vec<ServerResult<()>> {
        let calls = scope
            .iter()
            .map(|number| self.call_reserving::<O, DryRun>(*number, request, Some(reservation)))
            .collect();
        let raw = self.gather(scope, calls, <DryRun as RoundKind<O>>::no_response).await;
        raw.into_iter().map(|raw| self.complete(raw.decode::<O, DryRun>())).collect()
    }
}

/// Returns a random part of a pause, so that two clients that have blocked each other do not collide again.
fn jittered(maximum: Duration) -> Duration {
    let mut fraction = [u8::MAX];
    let _ = rand::fill(&mut fraction);
    maximum.mul_f32(f32::from(u8::from_be_bytes(fraction)) / 255.0)
}
