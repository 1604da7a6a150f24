//! The requests with which a test injects faults into a running HSM, and their execution by the HSM.
//!
//! A fault has *fired* once a request or a connection has met it.

use std::sync::Weak;

use serde::{Deserialize, Serialize};

use super::shared::Shared;
use crate::faults::fault::FaultId;
use crate::faults::spec::{FaultKind, FaultSpec};
use hsm::Choice;

/// A request to inject or query faults. Except for [`Fired`](Self::Fired), the response lists the faults that have not
/// fired. A request that fails gets an error message instead.
#[derive(Debug, Serialize, Deserialize)]
pub enum FaultRequest {
    /// Injects the fault with this specification, such as `server 1 dies after 2`. With an ID, the sender can later
    /// find out whether the fault has fired.
    Inject(String, Option<FaultId>),
    /// Only reports the faults that have not fired.
    Report,
    /// Asks about the fault with this specification. The response has the fault's ID if the fault has fired, and is
    /// empty otherwise.
    Fired(String),
    /// Asks whether a new key could get this handle, or a new user this ID, which a test wants to choose. The request
    /// changes nothing.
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
        // Only a fault that counts requests can be asked about later by its specification.
        let id = if fault.counts_requests() { gate.remember(spec, id) } else { id };
        match fault {
            FaultKind::Condition(condition) => gate.set_condition(condition, id).await,
            FaultKind::Connection(fault) => {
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
