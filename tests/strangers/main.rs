//! What somebody who can only open connections can do to a running `hsmd`, and what must hold nevertheless.
#![allow(
    clippy::expect_used,
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::panic,
    clippy::print_stdout,
    dead_code,
    reason = "a test fails by panicking, prints its figures, and uses a part of what other tests need"
)]

#[path = "../common/slot.rs"]
mod slot;
#[path = "../common/tools.rs"]
mod tools;

#[path = "../common/cluster.rs"]
mod cluster;
#[path = "../common/process.rs"]
mod process;

mod client;
mod connections;
mod files;
mod knocking;
mod memory;
mod passwords;
