//! Fuzz targets: each takes arbitrary input, and asserts the invariants of the code that parses it.
//!
//! `fuzz/run` runs a target under libFuzzer, and `tests/seeds.rs` runs every target on its seeds.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::panic,
    reason = "a target fails by panicking"
)]

mod calls;
mod certificates;
mod configuration;
mod directives;
mod hsm;
mod lines;
mod masked;
mod pem;
mod scripts;
mod signing;
mod transcripts;
mod wire;
mod wrapped;

use std::cell::OnceCell;
use std::fs;
use std::path::PathBuf;

use tempfile::TempDir;

/// A function that takes arbitrary bytes, and panics if an invariant is violated.
pub type Target = fn(&[u8]);

/// All targets, each with the name of its directory in `fuzz/seeds`.
pub const TARGETS: &[(&str, Target)] = &[
    ("calls", calls::run),
    ("certificates", certificates::run),
    ("configuration", configuration::run),
    ("directives", directives::run),
    ("expect", scripts::expect),
    ("hsm", hsm::run),
    ("lines", lines::run),
    ("masked", masked::run),
    ("pem", pem::run),
    ("shell", scripts::shell),
    ("signing", signing::run),
    ("transcripts", transcripts::run),
    ("wire", wire::run),
    ("wrapped", wrapped::run),
];

/// Writes a temporary file for code that takes a path. Overwrites an earlier file of the same name.
fn file(name: &str, content: &[u8]) -> PathBuf {
    thread_local! {
        static DIRECTORY: OnceCell<TempDir> = const { OnceCell::new() };
    }
    DIRECTORY.with(|directory| {
        let path = directory.get_or_init(|| tempfile::tempdir().unwrap()).path().join(name);
        fs::write(&path, content).unwrap();
        path
    })
}
