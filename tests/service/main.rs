//! The emulated AWS account and its HSMs, without HTTP.

#![allow(clippy::unwrap_used, clippy::indexing_slicing, clippy::panic, reason = "a test fails by panicking")]

mod account;
mod addresses;
mod chain;
mod cleanup;
mod crashes;
mod damaged;
mod hsm_types;
mod joining;
mod lifecycle;
mod program;
mod recorded;
mod replacement;
mod retention;
mod time;
