//! Fault injection, for testing what a runbook does when a server refuses, stalls, dies or diverges.
//!
//! A [`Direction`] is a parsed fault specification. An [`Injector`] passes it to a running HSM, which then
//! produces the fault itself, however it was started. A [`Relay`] is a proxy for tests: it corrupts the
//! frames of an HSM that stays healthy, or is killed, behind it.

mod connection;
pub(crate) mod damage;
pub(crate) mod direction;
pub(crate) mod fault;
mod injector;
mod plan;
mod relay;

pub use direction::{Direction, NoDirection, What};
pub use fault::{Door, Fault, FaultId};
pub use injector::{CLONE_DIRECTORY, CLUSTER_VARIABLE, DirectError, Injector, inject};
pub use relay::{Relay, RelayError};
