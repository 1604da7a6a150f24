//! The CloudHSM management console, and the software HSM that it manages.
//!
//! Three tools read commands at a prompt. The two *old tools* follow those of AWS's Client SDK 3: `cloudhsm_mgmt_util`
//! (the management console, or [`cmu`]) and `key_mgmt_util` ([`kmu`]). The third is Client SDK 5's `cloudhsm-cli`. The
//! module [`console`] is not the management console, but the input and output of all three tools.
//!
//! The [tour in `CONTRIBUTING.md`](../CONTRIBUTING.md#one-command-from-its-line-to-the-hsms-and-back) follows one command
//! from its line to the HSMs and back.
//!
//! # Stability
//!
//! [`client`], [`cluster`], [`config`] and [`protocol`] are stable, together with the types in their signatures, such as
//! [`interrupt::Interrupt`] and [`wire::Limits`]. [`client`] treats a cluster as one HSM, and generates, finds and uses
//! keys. [`cluster`] addresses each server separately. The `examples` directory has complete programs.
//!
//! Stable modules only grow: a renamed item keeps a deprecated alias. Enums may gain variants, and structs that only this
//! library creates may gain fields.
//!
//! The other modules exist for this project's own programs. Their public items keep their paths and names, too, but their
//! behaviour follows the needs of those programs. Build your own programs on the stable modules.
//!
//! # Layout
//!
//! This crate contains the consoles and the programs. It builds on the member crates in `crates/`. Cargo enforces the
//! layering between crates, and `tests/tidy` the layering within them. In the diagram, the parts on the left build on
//! those on the right.
//!
//! ```text
//!  cloudhsm_mgmt_util ─ shell ─ cmu ─┬─ client ─┬─ wire ──┐
//!  key_mgmt_util ────────┤├──── kmu ─┤          ├─ crypto ┤
//!  cloudhsm-cli ─────────┘└──── cli ─┤          │         │
//!              pkcs11, openssl, jce ─┘          │         ├─ protocol
//!                               hsmd ─┬─────────┘         │
//!                            service ─┘└──────── hsm ─────┘
//! ```
//!
//! | Member crate | Contents |
//! | --- | --- |
//! | [`protocol`] | The operations that an HSM offers, each tied by type to its response |
//! | [`hsm`] | The HSM as a pure state machine: `decide` turns a request into events, and `apply` applies them |
//! | [`wire`] | TLS connections, framing, and the verification of certificates |
//! | [`client`] | Fan-out to all servers; discovery, failover and key operations on a cluster |
//! | `pkcs11`, `openssl`, `jce` | The PKCS #11 library, the OpenSSL engine and provider, and the JCE provider's native part |
//! | `embedding` | Logging, key import, threads and `fork` safety for those libraries, which run in other programs' processes |
//! | [`hsmd`] | The daemon, which gives an HSM its store, clock and network |
//! | `monitoring` | Metrics, health checks and systemd notifications |
//! | `service` | The emulated CloudHSM API, which creates, runs and backs up HSMs |
//! | [`files`] | Reading and writing users' files, and the configuration formats |
//! | [`key_file`] | Keys in PEM and DER, and files that refer to keys in an HSM |
//! | [`crypto`] | Cryptography that HSMs and clients share |
//!
//! The modules of this crate, from the top down:
//!
//! * `programs` has the command line and the `main` function of each program.
//! * [`shell`] is the command loop. [`cmu`] has the commands of the management console and [`kmu`] those of
//!   `key_mgmt_util`, one file each in their `commands` directories.
//! * [`cli`] has the commands of `cloudhsm-cli`. [`translate`] converts the old tools' scripts to those commands, and
//!   [`successor`] maps each old command to its equivalent.
//! * [`command`] is the grammar of the two old tools. A command declares its arguments once, and parsing, help,
//!   completion and password masking use that declaration. [`session`] is the state that commands work with.
//! * [`console`] does input and output, on terminals and pipes. [`sanitize`] keeps untrusted text from controlling a
//!   terminal.
//! * [`transcript`] records a session as text. It also plays such a text again, even one in a Markdown file, and
//!   compares the output. [`dev`] runs HSMs in-process.
//! * [`testbed`] prepares HSMs for a test. Every session starts there, even a session on a real cluster.
//! * [`signing`] signs quorum tokens outside the console, and [`command_log`] logs commands as input for [`translate`].
//! * [`configure`] edits configuration files, and [`generate`] renders completions and manual pages.
//! * [`arguments`] reads the command line, and hides its passwords from the process list.
//! * [`outcome`], [`waiting`], [`plural`] and `executable` are small helpers that several modules share.

pub use ::{client, crypto, files, hsm, key_file, protocol, wire};
pub use client::{cluster, interrupt};
pub use files::config;

pub mod arguments;
pub mod cli;
pub mod cmu;
pub mod command;
pub mod command_log;
mod common;
pub mod configure;
pub mod console;
pub mod dev;
mod executable;
pub mod generate;
mod hex;
pub mod kmu;
pub mod outcome;
pub mod plural;
#[doc(hidden)]
pub mod programs;
pub mod sanitize;
pub mod session;
pub mod shell;
pub mod signing;
pub mod successor;
pub mod testbed;
pub mod transcript;
pub mod translate;
pub mod waiting;
