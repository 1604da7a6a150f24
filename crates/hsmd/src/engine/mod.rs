//! The engine of an HSM: it decides, commits, applies and answers, always in this order.
//!
//! [`Engine`] is a handle to an HSM. Its `core` has one owner at a time: the caller that finds it free, or else its `task`. It
//! makes each `batch` of decisions durable in the `shared_store`. Who only reads decides on the state that is `published`.
//! [`worker`] does slow work on other threads: it hashes passwords, in the order of the `hash_queue`, and makes and uses keys.
//! [`attester`] signs what the HSM states. `store_recovery` tries a store again that has failed.
//! `reservations` order the changes of clients among each other, and against replication.

mod attempt;
pub mod attester;
mod batch;
pub mod clock;
pub mod compute;
mod core;
mod handle;
pub mod hash_queue;
mod job;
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

pub use violations::Violations;
