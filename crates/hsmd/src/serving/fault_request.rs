//! Fault injection requests, and their execution by the HSM.

use std::sync::Weak;

use serde::{Deserialize, Serialize};

use super::shared::Shared;
use crate::faults::fault::FaultId;
use crate::faults::spec::{FaultKind, FaultSpec};
use hsm::Choice;

/// A request to inject or query faults. The response lists the faults that have not fired, or gives the
/// error.
#[derive(Debug, Serialize, Deserialize)]
pub enum FaultRequest {
    /// Injects the fault with this specification.
    Inject(String, Option<FaultId>),
    /// Only reports the faults that have not fired.
    Report,
    /// Asks about the fault with this specification. The response lists it if it has fired.
    Fired(String),
    /// Asks whether a new key or user could get this number. It changes nothing.
    CheckChoice(Choice),
}

pub(crate) const STOPPED: &str = "the HSM has stopped";

const NO_NUMBERING: &str = "only the HSMs of --dev, --dev-dir and `hsmd exec` take chosen numbers";

/// Executes a request on the HSM.
pub(crate) async fn execute(hsm: &Weak<Shared>, request: FaultRequest) -> Result<Vec<FaultId>, String> {
    let hsm = hsm.upgrade().ok_or(STOPPED)?;
    let gate = &hsm.gate;
    if let FaultRequest::Fired(spec) = &request {
        return gate.fired(spec).map(Vec::from_iter).map_err(|error| error.to_string());
    }

    if let FaultRequest::CheckChoice(choice) = request {
        if !hsm.engine.has_numbering() {
            return Err(NO_NUMBERING.to_owned());
        }
        let state = hsm.engine.snapshot().await.ok_or(STOPPED)?;
        state.check_choice(choice).map_err(|error| error.to_string())?;
    }

    if let FaultRequest::Inject(spec, id) = request {
        let fault = spec.parse::<FaultSpec>().map_err(|error| error.to_string())?.what;
        let id = if fault.counts_requests() { gate.remember(spec, id) } else { id };
        match fault {
            FaultKind::Condition(condition) => gate.set_condition(condition, id).await,
            FaultKind::Door(fault) => {
                gate.set_connection_fault(fault, id).await.map_err(|error| error.to_string())?;
            }
            FaultKind::Fault(requests, fault) => gate.fail_after(requests, fault, id),
            FaultKind::Restarts => gate.hang_up().await,
            FaultKind::Lacks(lost) => {
                let lost = hsm.engine.transact(move |hsm, _| hsm.lose(&lost)).await;
                lost.map_err(|refusal| refusal.text().to_owned())?;
            }
            FaultKind::ClockAhead(time) => gate.clock.advance(time),
        }
    }

    Ok(gate.unfired())
}
