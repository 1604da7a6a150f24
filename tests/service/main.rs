//! The emulated AWS account and its HSMs, without HTTP.

#![allow(clippy::unwrap_used, clippy::indexing_slicing, clippy::panic, reason = "a test fails by panicking")]

mod account;
mod addresses;
mod chain;
mod crashes;
mod hsm_types;
mod joining;
mod lifecycle;
mod recorded;
mod replacement;
mod retention;
mod time;
