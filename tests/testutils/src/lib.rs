//! Code that the integration tests share: clusters, the programs under test, and test keys.

#![allow(clippy::unwrap_used, clippy::indexing_slicing, clippy::panic, reason = "a test fails by panicking")]
#![allow(missing_docs, reason = "only the tests use this crate")]

pub mod bulk_keys;
pub mod close_relay;
mod capture;
pub mod cluster;
pub mod commit_relay;
pub mod environment;
pub mod family;
pub mod older_hsm;
pub mod openssl;
pub mod process;
pub mod random;
pub mod raw_client;
pub mod servers;
pub mod signer;
pub mod slot;
pub mod socket;
pub mod terminal;
mod terminal_output;
pub mod test_keys;
pub mod tools;
pub mod tunnel;
mod wait;
