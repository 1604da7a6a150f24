//! Code that the integration tests share: clusters, the programs under test, and test keys.
//!
//! # Which cluster to choose
//!
//! | The test needs | Use |
//! | --- | --- |
//! | only the output of commands | a transcript in `tests/transcripts` |
//! | one program, and no access to its HSMs | the option `--dev`; at a terminal, [`terminal::Session::at_prompt`] |
//! | running HSMs to stop, signal or observe | [`Cluster::running`], or with users and a key, [`Cluster::populated`] |
//! | its own settings, or the daemon's exit | [`Cluster::new`] or [`Cluster::activated`], and then [`Cluster::run`] |
//! | the Rust client in the test's process | [`servers::Servers`] |
//! | a cluster and its clone | [`family::Family`] |
//!
//! Take any other address or port from [`slot`]. If an address must be free again later, use [`socket::listen`].
//!
//! A `Cluster` kills the daemons that `hsmd start` has started in or beside its directory. For any other directory, use
//! [`background::BackgroundDaemons`].
//!
//! # Any machine
//!
//! * Start each process with [`environment::clean_command`], so that no proxy, language or `CLOUDHSM_` variable changes
//!   a result. Use `without_installation` for a program that would read `/opt/cloudhsm`.
//! * The checkout and the build may lie anywhere, so find a program with [`process::program_path`], and quote every
//!   path that goes to a shell. A [`cover`] gives a test its own `/opt` or `/var/lib`.
//! * Probe for one of the [`privileges`], not for root. Containers forbid user namespaces and `CAP_SYS_PTRACE`, and
//!   Ubuntu 24.04 restricts those namespaces.
//! * Temporary files go to `TMPDIR` if it is set, and otherwise to `/dev/shm` if that has 512 MiB free and allows
//!   execution.
//! * Take an RSA or DSA key from `tests/keys`, unless the test is about generating one.
//!
//! # How to wait
//!
//! * Wait for a result that lasts: output, a line in a log, a metric, or an exit. [`process::Process`] and
//!   [`terminal::Session`] have methods for that, and [`process::wait_until`] takes any condition. Do not sleep.
//! * Before you assert that a text is absent, wait for a later text, or for the program's end.
//! * A timeout that should never expire is [`process::wait_limit`], or `$TEST_WAIT_SECONDS` in a script. If a timeout
//!   must expire, apply it to as few steps as possible.
//! * Try a new test with `TEST_LAG_MS=200`. That delays every poll and every read of a program's output, so a test
//!   that looks too early or too late is likely to fail.
//!
//! # Seeds
//!
//! Property tests take their seed from `PROPTEST_RNG_SEED`. Other random tests call [`random::seed`], which reads
//! `SEED`. `.cargo/config.toml` sets both variables, so every run tries the same cases, and `.ci/new-seeds` tries new
//! cases. Generated keys and the timing of kills are random in any run.
//!
//! [`Cluster::activated`]: cluster::Cluster::activated
//! [`Cluster::new`]: cluster::Cluster::new
//! [`Cluster::populated`]: cluster::Cluster::populated
//! [`Cluster::run`]: cluster::Cluster::run
//! [`Cluster::running`]: cluster::Cluster::running

#![allow(clippy::unwrap_used, clippy::indexing_slicing, clippy::panic, reason = "a test fails by panicking")]
#![allow(missing_docs, reason = "only the tests use this crate")]

pub mod acceptor;
pub mod background;
pub mod built;
pub mod bulk_keys;
mod capture;
pub mod close_relay;
pub mod cluster;
pub mod commit_relay;
pub mod cover;
pub mod environment;
pub mod family;
pub mod openssl;
pub mod privileges;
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
