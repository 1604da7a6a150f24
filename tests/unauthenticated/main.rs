//! Limits that protect a running `hsmd` from unauthenticated clients.
#![allow(
    clippy::expect_used,
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::panic,
    clippy::print_stdout,
    reason = "a test fails by panicking, and prints its measurements"
)]

mod connections;
mod file_limit;
mod flood;
mod memory;
mod passwords;
