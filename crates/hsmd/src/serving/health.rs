//! Whether a running HSM serves clients and accepts changes. Other programs ask over the control socket, so no injected
//! fault counts the request.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use tokio::time::timeout;

use super::shared::Shared;
use crate::engine::status::WriteState;

/// Why a running HSM does not serve every request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[expect(missing_docs, reason = "the error messages describe the variants")]
pub enum Ailment {
    #[error("it does not respond")]
    NoResponse,
    #[error("it is stopping, or is of another release and needs a restart")]
    OtherRelease,
    #[error("an injected fault keeps it from serving clients")]
    InjectedFault,
    #[error("its cluster is not initialized")]
    NotInitialized,
    #[error("it refuses changes, because its store has failed, as on a full disk")]
    StoreFailed,
    #[error("it refuses changes, because its store has been deleted or replaced")]
    StoreLost,
}

/// How long the engine may take to respond. It runs one job at a time, and may be waiting for the disk.
pub(super) const ENGINE_TIMEOUT: Duration = Duration::from_secs(2);

/// Returns what ails an HSM, or `None` if it is healthy.
pub(super) async fn examine(hsm: &Shared) -> Option<Ailment> {
    let status = timeout(ENGINE_TIMEOUT, hsm.engine.status()).await.ok().flatten();
    match status.map(|status| status.changes) {
        None => Some(Ailment::NoResponse),
        Some(WriteState::StoreLost) => Some(Ailment::StoreLost),
        Some(WriteState::StoreFailed) => Some(Ailment::StoreFailed),
        Some(_) if !hsm.gate.serves_clients() => Some(Ailment::InjectedFault),
        Some(WriteState::NotInitialized) => Some(Ailment::NotInitialized),
        Some(WriteState::Writable) => None,
    }
}
