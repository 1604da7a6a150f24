//! Faults on purpose: what a runbook does when a server refuses, stalls, dies or differs can be tried.
//!
//! A [`Direction`] is a fault in words. An [`Injector`] hands it to a running HSM, which then fails itself, however it was
//! started. A [`Relay`] damages the frames of an HSM that stays healthy, or is killed, behind it: tests use it.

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
