//! The engine of an HSM: it decides, commits, applies and responds, always in this order.
//!
//! [`Engine`] is a handle to an HSM. Its `core` has one owner at a time: the caller that finds it idle, or else its
//! `task`. The core makes each `batch` of decisions durable in the `shared_store`, and `store_recovery` reopens a store
//! that has failed. Reads bypass the core, and use the `published` state. In a temporary HSM, the records of session work
//! are `deferred`.
//!
//! [`worker`] does slow work on other threads: it hashes passwords, in the order of the `hash_queue`, and generates and
//! uses keys. [`attester`] signs attestations. `reservations` order the changes of clients among each other, and
//! against replication. The HSMs of a test cluster share a [`Numbering`].

mod attempt;
pub mod attester;
mod batch;
pub mod clock;
pub mod compute;
mod core;
mod deferred;
mod handle;
pub mod hash_queue;
mod job;
mod numbering;
mod published;
pub(crate) mod reservations;
mod shared_store;
pub mod status;
mod store_recovery;
mod task;
mod violations;
pub mod worker;

pub use attempt::Attempt;
pub use handle::{Engine, TrustedClients};
pub use numbering::Numbering;
pub use violations::Violations;
