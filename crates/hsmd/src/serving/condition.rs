//! Faults that the owner injects into a running HSM: down, hung, slow or busy. They last until the next one, or until the
//! HSM restarts, and no client can cause them.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use tokio::sync::watch;
use tokio::time::sleep;

use protocol::quorum::Service;
use protocol::{Refusal, Request};

/// How an HSM responds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Condition {
    /// Normally.
    #[default]
    Up,
    /// It closes all connections, which ends their logins and session keys, and closes new ones at once.
    Down,
    /// It keeps its connections, and responds only when it is back.
    Hung,
    /// It delays each response.
    Slow(Duration),
    /// It throttles cryptographic requests: this many, or all.
    Busy(Option<u32>),
}

/// The condition of one HSM, and how often it has gone down.
#[derive(Clone, Default)]
pub(crate) struct Gate(watch::Sender<(Condition, u64)>);

impl Gate {
    pub(crate) fn set(&self, new: Condition) {
        self.0.send_modify(|(condition, outages)| {
            *condition = new;
            *outages += u64::from(new == Condition::Down);
        });
    }

    /// Completes if the HSM is down, or has been since this call.
    pub(super) fn outage(&self) -> impl Future<Output = ()> {
        let (_, before) = *self.0.borrow();
        self.until(move |(condition, outages)| *condition == Condition::Down || *outages != before)
    }

    pub(super) async fn online(&self) {
        self.until(|(condition, _)| condition.is_online()).await;
    }

    pub(super) async fn offline(&self) {
        self.until(|(condition, _)| !condition.is_online()).await;
    }

    /// Holds a request back for as long as the condition demands.
    pub(super) async fn delay(&self) {
        let (before, _) = *self.0.borrow();
        match before {
            Condition::Up | Condition::Busy(_) => return,
            Condition::Down | Condition::Hung => {}
            Condition::Slow(delay) => {
                tokio::select! { () = sleep(delay) => {}, () = self.until(|(now, _)| *now != before) => {} }
            }
        }
        self.online().await;
    }

    /// Logins, searches and discovery are never throttled, so that a test can count the requests that are.
    pub(super) fn throttle(&self, request: &Request) -> Result<(), Refusal> {
        let is_busy = matches!(self.0.borrow().0, Condition::Busy(_));
        let take_one = |(condition, _): &mut (Condition, u64)| match condition {
            Condition::Busy(Some(left @ 1..)) => {
                *left -= 1;
                true
            }
            other => *other == Condition::Busy(None),
        };
        if is_busy && is_cryptographic(request) && self.0.send_if_modified(take_one) {
            Err(Refusal::Busy)
        } else {
            Ok(())
        }
    }

    async fn until(&self, holds: impl FnMut(&(Condition, u64)) -> bool) {
        // It fails only without a sender, and `self` is one.
        let _ = self.0.subscribe().wait_for(holds).await;
    }
}

impl Condition {
    fn is_online(self) -> bool {
        !matches!(self, Self::Down | Self::Hung)
    }
}

fn is_cryptographic(request: &Request) -> bool {
    use Request::{CreateKeys, GenerateByTemplate, GenerateKey, GenerateRandom, Verify, WrapKey};
    request.service() == Some(Service::UseKey)
        || matches!(
            request,
            CreateKeys(_)
                | GenerateByTemplate(_)
                | GenerateKey(_)
                | GenerateRandom(_)
                | Verify(_)
                | WrapKey(_)
        )
}
