//! The programs as processes: their options and exit codes, and what happens when they are signalled, killed or
//! misconfigured.
#![allow(
    clippy::expect_used,
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::panic,
    reason = "a test fails by panicking"
)]

mod check;
mod cli;
mod configure;
mod consistency;
mod console;
mod daemon;
mod distribution;
mod hints;
mod key_tool;
mod rehearsal;
mod test_clusters;
mod translate;
mod user_files;
