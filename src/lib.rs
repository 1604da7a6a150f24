//! The CloudHSM management console, and the software HSM that it manages.
//!
//! Three tools read commands at a prompt. The two *old tools* follow those of AWS's Client SDK 3: `cloudhsm_mgmt_util`
//! (the management console, or CMU) and `key_mgmt_util` (KMU). The third is Client SDK 5's `cloudhsm-cli`.
//!
//! The [tour in `CONTRIBUTING.md`](../CONTRIBUTING.md#one-command-from-its-line-to-the-hsms-and-back) follows one command
//! from its line to the HSMs and back.
//!
//! # For Rust programs
//!
//! [`client`] treats a cluster as one HSM, and generates, finds and uses keys. [`cluster`] addresses each server
//! separately. [`config`] reads the configuration files, and [`protocol`] has the operations. Their signatures also use
//! types of [`interrupt`] and [`wire`]. The `examples` directory has complete programs.
//!
//! # Layout
//!
//! This crate contains the consoles and the programs. It builds on the member crates in `crates/`. Cargo enforces the
//! layering between crates, and `tests/tidy` the layering within them. In the diagram, the parts on the left build on
//! those on the right.
//!
//! ```text
//!  cloudhsm_mgmt_util ─┬─ runner ─ tools ─┬─ client ─┬─ wire ──┐
//!  key_mgmt_util ──────┤                  │          ├─ crypto ┤
//!  cloudhsm-cli ───────┘                  │          │         │
//!                   pkcs11, openssl, jce ─┘          │         ├─ protocol
//!                                    hsmd ─┬─────────┘         │
//!                                 service ─┘└──────── hsm ─────┘
//! ```
//!
//! | Member crate | Contents |
//! | --- | --- |
//! | [`protocol`] | The operations that an HSM offers, each tied by type to its response |
//! | `hsm` | The HSM as a pure state machine: `decide` turns a request into events, and `apply` applies them |
//! | [`wire`] | TLS connections, framing, and the verification of certificates |
//! | [`client`] | Fan-out to all servers; discovery, failover and key operations on a cluster |
//! | `pkcs11`, `openssl`, `jce` | The PKCS #11 library, the OpenSSL engine and provider, and the JCE provider's native part |
//! | `embedding` | Logging, key import, threads and `fork` safety for those libraries, which run in other programs' processes |
//! | `hsmd` | The daemon, which gives an HSM its store, clock and network |
//! | `monitoring` | Metrics, health checks and systemd notifications |
//! | `service` | The emulated CloudHSM API, which creates, runs and backs up HSMs |
//! | `files` | Reading and writing users' files, and the configuration formats |
//! | `key_file` | Keys in PEM and DER, and files that refer to keys in an HSM |
//! | `crypto` | Cryptography that HSMs and clients share |
//!
//! Each module of this crate uses only those above it in this table:
//!
//! | Module | A line belongs here if it |
//! | --- | --- |
//! | `ui` | reads or prints, and knows no command or cluster |
//! | `executable` | finds this program's own file |
//! | `signing` | signs a quorum token or a second factor outside the HSMs |
//! | `configure` | edits a configuration file |
//! | `tools` | says what one command means; each command of the old tools has a file in `cmu/commands` or `kmu/commands` |
//! | `hsms` | finds, starts, clones or breaks HSMs, or copies them for a rehearsal |
//! | `runner` | decides which line runs next, and in which session |
//! | `transcript` | reads, compares or writes a transcript or a Markdown page |
//! | `translate` | converts a script for the old tools to `cloudhsm-cli` |
//! | `programs` | parses a program's arguments, or is its `main` function |
//! | `internal` | gives the programs, tests and fuzzers access to the modules above |

#![cfg_attr(
    not(feature = "service"),
    expect(dead_code, unused_imports, reason = "some items serve only the programs that need this feature")
)]

pub use ::{client, protocol, wire};
pub use client::{cluster, interrupt};
pub use files::config;
// Cargo.toml says why this is a dependency. Without a use, every build would warn of it.
use unicode_ident as _;

mod configure;
mod executable;
mod hsms;
#[doc(hidden)]
pub mod internal;
mod programs;
mod runner;
mod signing;
mod tools;
mod transcript;
mod translate;
mod ui;
