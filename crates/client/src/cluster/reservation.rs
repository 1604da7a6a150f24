//! The first round of a change reserves what it changes: on all servers, or after a pause it tries again.

use std::time::{Duration, Instant};

use aws_lc_rs::rand;
use tokio::time::timeout;

use super::round::{Rehearse, RoundKind};
use super::{Cluster, PreparedRequest, ServerError, ServerResult};
use protocol::message::Reservation;
use protocol::{Operation, Refusal};

impl Cluster {
    /// Rehearses a change. If all agree it is reserved, and the time of that is returned, too; otherwise nothing is held
    /// while somebody decides what to do.
    pub(super) async fn reserve<O: Operation>(
        &mut self,
        scope: &[usize],
        question: &PreparedRequest<O>,
        mut how: Reservation,
    ) -> (Vec<ServerResult<()>>, Option<Instant>) {
        if !question.is_ordered {
            return (self.dry_run(scope, question).await, None);
        }
        let (start, mut backoff) = (Instant::now(), Duration::from_millis(4));
        loop {
            let asked = Instant::now();
            let answers = self.rehearse_with(scope, question, how).await;
            let held: Vec<_> = scope
                .iter()
                .zip(&answers)
                .filter(|(_, answer)| answer.is_ok())
                .map(|(number, _)| *number)
                .collect();
            if held.len() == scope.len() {
                return (answers, Some(asked));
            }
            // After an interrupt a call would cost the connection. The reservation expires.
            if !self.interrupt.is_raised() {
                self.rehearse_with(&held, question, Reservation::Release).await;
            }
            let is_contended = answers.contains(&Err(ServerError::Refused(Refusal::Reserved)));
            if !is_contended
                || start.elapsed() > self.limits.call
                || timeout(jittered(backoff), self.interrupt.raised()).await.is_ok()
            {
                return (answers, None);
            }
            (how, backoff) = (Reservation::Retake, backoff.saturating_mul(2).min(Duration::from_millis(250)));
        }
    }

    /// Waits until these servers have no reservation for what a change is about, so that no earlier commit can still take
    /// effect. Returns their responses to its dry run.
    pub(crate) async fn fence<O: Operation>(
        &mut self,
        scope: &[usize],
        question: &PreparedRequest<O>,
    ) -> Vec<ServerResult<()>> {
        let (answers, reserved) = self.reserve(scope, question, Reservation::Take).await;
        if reserved.is_some() {
            self.rehearse_with(scope, question, Reservation::Release).await;
        }
        answers
    }

    /// Commits a reserved change. A server that finds its reservation expired is told that the client is still waiting.
    pub(super) async fn commit_reserved<O: Operation>(
        &mut self,
        scope: &[usize],
        question: &PreparedRequest<O>,
    ) -> Vec<ServerResult<O::Reply>> {
        let mut answers = self.execute(scope, question).await;
        let is_late = |(_, answer): &(&usize, &mut ServerResult<O::Reply>)| {
            matches!(answer, Err(ServerError::Refused(Refusal::ReservationExpired)))
        };
        let (late, places): (Vec<usize>, Vec<_>) = scope.iter().zip(&mut answers).filter(is_late).unzip();
        if !late.is_empty() {
            places
                .into_iter()
                .zip(self.execute(&late, question).await)
                .for_each(|(place, answer)| *place = answer);
        }
        answers
    }

    async fn rehearse_with<O: Operation>(
        &mut self,
        scope: &[usize],
        question: &PreparedRequest<O>,
        how: Reservation,
    ) -> Vec<ServerResult<()>> {
        let calls = scope
            .iter()
            .map(|number| self.call_reserving::<O, Rehearse>(*number, question, Some(how)))
            .collect();
        let heard = self.gather(scope, calls, <Rehearse as RoundKind<O>>::silence).await;
        heard.into_iter().map(|heard| self.end(heard.understood::<O, Rehearse>())).collect()
    }
}

/// So that two clients that have blocked each other do not do it again.
fn jittered(most: Duration) -> Duration {
    let mut share = [u8::MAX];
    let _ = rand::fill(&mut share);
    most.mul_f32(f32::from(u8::from_be_bytes(share)) / 255.0)
}
