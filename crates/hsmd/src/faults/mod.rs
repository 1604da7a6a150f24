//! Fault injection, for testing what a runbook does when a server refuses, stalls, dies or diverges.
//!
//! A [`FaultSpec`] is a parsed fault specification. An [`Injector`] passes it to a running HSM, which then
//! produces the fault itself, however it was started. A [`Relay`] is a proxy for tests: it corrupts the
//! frames of an HSM that stays healthy, or is killed, behind it.

mod connection;
pub(crate) mod damage;
pub(crate) mod fault;
pub(crate) mod injector;
mod plan;
mod relay;
pub(crate) mod spec;

#[expect(deprecated, reason = "keeps the earlier path")]
pub use crate::deprecated::{DirectError, Directed, Direction, Door, NoDirection, StartError, What, obey};
pub use fault::{ConnectionFault, Fault, FaultId};
pub use injector::{CLONE_DIRECTORY, CLUSTER_VARIABLE, InjectError, Injector, has_fired, inject};
pub use relay::{Relay, RelayError};
pub use spec::{FaultKind, FaultSpec, ParseFaultError};
