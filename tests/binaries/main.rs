//! The programs as processes: `hsmd` and the console as they are installed, and what happens to both when they are
//! signalled, killed, misconfigured, or met by somebody else's certificates.
#![allow(
    clippy::expect_used,
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::panic,
    reason = "a test fails by panicking"
)]

mod advice;
mod audit;
mod backup;
mod certificates;
mod check;
mod cli;
mod client;
mod commands;
mod configure;
mod copying;
mod daemon;
mod dev;
mod exec;
mod exit_code;
mod faults;
mod folder;
mod generate;
mod interrupt;
mod keys;
mod keys_in_and_out;
mod kill;
mod lenient;
mod library;
mod life;
mod log;
mod metrics;
mod misspelt;
mod notify;
mod officers;
mod output_files;
mod readers;
mod refused_keys;
mod replication;
mod saved_text;
mod script;
mod signatures;
mod start_up;
mod translate;
mod trouble;
mod unlisted;
mod unlock;
mod workflow;
mod wrapped_keys;
mod zeroize;
