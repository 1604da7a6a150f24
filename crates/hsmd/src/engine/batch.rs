//! Group commit: decisions that share one write to the store.

use tokio::sync::oneshot;

use hsm::{Event, Hsm, Verdict};
use protocol::Refusal;

/// A decision, and the caller who waits for it to be durable.
pub(super) struct PendingDecision {
    /// Whether the decision changes the HSM. A change to a session counts too, even if nothing is stored for it.
    pub(super) is_change: bool,
    /// The events for the store.
    pub(super) stored: Vec<Event>,
    pub(super) responder: Responder,
}

/// The receiver of a decision's outcome.
pub(super) enum Responder {
    Client(Verdict, oneshot::Sender<Verdict>),
    /// A caller of [`Engine::transact`](super::Engine::transact).
    Transact(oneshot::Sender<Result<(), Refusal>>),
    /// A caller of [`Engine::close`](super::Engine::close). The session ends even if the store fails.
    Close(oneshot::Sender<()>),
    /// Nobody waits, as for the audit records that the core writes by itself.
    Nobody,
}

/// The decisions of one batch, in order.
#[derive(Default)]
pub(super) struct Batch {
    pub(super) decided: Vec<PendingDecision>,
    /// A copy of the HSM with the decisions applied; `None` as long as they change nothing.
    pub(super) next: Option<Hsm>,
}

impl Batch {
    /// If all events only issue or use up a second-factor challenge, applies them at once, and removes them from
    /// `events`. Anyone may request a challenge at any rate, so a challenge must cost neither a commit nor a copy of
    /// the HSM.
    pub(super) fn apply_challenges(&mut self, hsm: &mut Hsm, events: &mut Vec<Event>) {
        if events.iter().all(Event::is_challenge) {
            for event in events.drain(..) {
                hsm.apply(&event);
                if let Some(next) = &mut self.next {
                    next.apply(&event);
                }
            }
        }
    }

    /// Adds a decision, and applies its events to `next`. The first change of the batch copies `hsm` into `next`.
    pub(super) fn add(&mut self, hsm: &Hsm, events: Vec<Event>, responder: Responder) {
        let is_change = !events.is_empty();
        let stored = if is_change {
            self.next.get_or_insert_with(|| hsm.clone()).apply_decision(events)
        } else {
            events
        };
        self.decided.push(PendingDecision { is_change, stored, responder });
    }
}

impl Responder {
    /// Sends the outcome if the decision is durable, and a store failure otherwise.
    pub(super) fn send(self, is_durable: bool) {
        match self {
            Self::Client(verdict, sender) => {
                let verdict = if is_durable { verdict } else { Verdict::Refused(Refusal::StoreFailure) };
                // A client that has disconnected learns the outcome by retrying with the same operation id.
                let _ = sender.send(verdict);
            }
            Self::Transact(sender) => {
                // The caller may have stopped waiting.
                let _ = sender.send(if is_durable { Ok(()) } else { Err(Refusal::StoreFailure) });
            }
            Self::Close(sender) => {
                // The caller may have stopped waiting.
                let _ = sender.send(());
            }
            Self::Nobody => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{Batch, Event, Hsm};
    use hsm::SessionId;

    #[test]
    fn a_challenge_costs_neither_a_commit_nor_a_copy() {
        let mut batch = Batch::default();
        let mut hsm = Hsm::default();
        let mut events = vec![Event::ChallengeUsed(SessionId(1))];
        batch.apply_challenges(&mut hsm, &mut events);
        assert!(events.is_empty() && batch.next.is_none());
        let mut events = vec![Event::ChallengeUsed(SessionId(1)), Event::Started];
        batch.apply_challenges(&mut hsm, &mut events);
        assert_eq!(events.len(), 2, "a change is among the events");
    }
}
