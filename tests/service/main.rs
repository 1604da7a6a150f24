//! An AWS account in a folder, and the HSMs in it.

#![allow(clippy::unwrap_used, clippy::indexing_slicing, clippy::panic, reason = "a test fails by panicking")]

#[path = "../common/slot.rs"]
mod slot;

mod account;
mod chain;
mod deaths;
mod hsm_types;
mod joining;
mod life;
mod reach;
mod recorded;
mod replacement;
#[path = "../common/signer.rs"]
mod signer;
#[path = "../common/test_keys.rs"]
mod test_keys;
mod time;
