//! The engine runs one HSM. For each request it does four things, always in this order:
//!
//! 1. It *decides* the request: it works out the response and the events, without changing the HSM.
//! 2. It *commits* the events to the store.
//! 3. It *applies* the events to the HSM in memory.
//! 4. It responds.
//!
//! [`Engine`] is the handle that callers use. Behind it, the `core` has the HSM and its store, and is used by one owner
//! at a time. A caller that finds the core idle uses it directly; other callers queue a `job` for the HSM's `task`. The
//! core commits a whole `batch` of decisions to the `shared_store` at once, and `store_recovery` reopens a store that
//! has failed. Reads bypass the core, and use the `published` state. If the store will be deleted when the process
//! exits, the records of logins and session keys are `deferred` to a later commit.
//!
//! [`worker`] does slow work on other threads: it hashes passwords, in the order of the `hash_queue`, and generates and
//! uses keys. [`attester`] signs attestations. `reservations` keep a client's change from overlapping with a
//! conflicting change, or with replication. A [`Numbering`] has the key handles and user IDs that a test has chosen.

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
