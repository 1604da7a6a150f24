//! Fault injection requests, and their execution by the HSM.

use std::sync::Weak;

use serde::{Deserialize, Serialize};

use super::shared::Shared;
use crate::faults::direction::{Direction, What};
use crate::faults::fault::FaultId;

/// A request to inject or query faults. The response lists the faults that have not fired, or gives the
/// error.
#[derive(Debug, Serialize, Deserialize)]
pub enum Order {
    /// Injects the fault with this specification.
    Inject(String, Option<FaultId>),
    /// Only reports the faults that have not fired.
    Report,
}

pub(crate) const STOPPED: &str = "the HSM has stopped";

/// Executes a request on the HSM.
pub(crate) async fn obey(hsm: &Weak<Shared>, order: Order) -> Result<Vec<FaultId>, String> {
    let hsm = hsm.upgrade().ok_or(STOPPED)?;
    let gate = &hsm.gate;
    if let Order::Inject(words, id) = order {
        match words.parse::<Direction>().map_err(|error| error.to_string())?.what {
            What::Condition(condition) => gate.set_condition(condition, id).await,
            What::Door(door) => gate.set_door(door, id).await.map_err(|error| error.to_string())?,
            What::Fault(requests, fault) => gate.fail_after(requests, fault, id),
            What::Restarts => gate.hang_up().await,
            What::Lacks(lost) => {
                let lost = hsm.engine.by_owner(move |hsm, _| hsm.lose(&lost)).await;
                lost.map_err(|refusal| refusal.text().to_owned())?;
            }
            What::ClockAhead(time) => gate.clock.advance(time),
        }
    }
    Ok(gate.unfired())
}
