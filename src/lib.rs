//! The CloudHSM management console, and the software HSM that it manages.
//!
//! # For programs of your own
//!
//! [`cluster`], [`config`] and [`protocol`] are offered to them, with what their signatures need: [`interrupt::Interrupt`],
//! [`wire::Limits`], and what a [`cluster::Dial`] and a [`cluster::Opened`] are made of. `examples/list_users.rs` is a whole
//! program. This part only grows: a name that is no longer the best one is deprecated, and stays. An enum of it may get
//! variants, and a struct that only this library makes may get fields.
//!
//! [`client`] is offered on the same terms. It treats a cluster as one HSM: it creates a key everywhere, copies, imports,
//! exports and deletes. `examples/make_key.rs` uses it.
//!
//! [`crypto`], [`files`], [`hsm`], [`hsmd`] and `service` keep their paths, and a module of theirs that is renamed leaves a
//! deprecated alias. Their items may change, and so may all other modules, which are those of the project's own programs.
//!
//! # Layout
//!
//! This crate has the consoles and the programs. Member crates, in the folder `crates`, have what they stand on. Cargo holds
//! the borders between them, and `tests/tidy` those within.
//!
//! ```text
//!  cloudhsm_mgmt_util ─ shell ─ cmu ─┬─ client ─┬─ wire ──┐
//!  key_mgmt_util ────────┤├──── kmu ─┤          ├─ crypto ┤
//!  cloudhsm-cli ─────────┘└──── cli ─┤          │         │
//!                            pkcs11 ─┘          │         ├─ protocol
//!                               hsmd ─┬─────────┘         │
//!                            service ─┘└──────── hsm ─────┘
//! ```
//!
//! | member crate | has |
//! | --- | --- |
//! | [`protocol`] | *operations*: what a client may ask an HSM, each tied by type to its one kind of reply |
//! | [`hsm`] | the HSM as a value: `decide` says, `apply` changes |
//! | [`wire`] | a *link*: one server's TLS connection with no call under way; and whom to trust on it |
//! | [`client`] | the configured servers, connected and asked all at once; and all of them as one HSM |
//! | `pkcs11` | the library by which applications use the HSMs |
//! | `openssl` | the OpenSSL engine and provider |
//! | `embedding` | what these libraries need in another program's process: a log, threads, and safety across `fork` |
//! | [`hsmd`] | an HSM that runs: it has a store, a clock and a network |
//! | `monitoring` | metrics of running HSMs, and notices for the service manager |
//! | `service` | the AWS account around HSMs: CloudHSM's control plane, which makes, runs and backs up real HSMs |
//! | [`files`] | files that people save, and the configuration files |
//! | [`key_file`] | keys in PEM and DER, and files that refer to keys in an HSM |
//! | [`crypto`] | cryptography that HSMs and clients have in common |
//!
//! Here, from the top down:
//!
//! * [`shell`] runs a console line by line. A *command* is one thing a person may type: one file each in the folder `commands`
//!   of [`cmu`], the management console, and of [`kmu`], the tool that makes keys.
//! * [`cli`] has the commands of `cloudhsm-cli`, which `clap` reads. [`translate`] writes old scripts in them, and
//!   [`successor`] names the successor of each old command.
//! * [`command`] is how the old tools read a line: what a command takes is declared once, and syntax, help, completion and redaction
//!   read that. `common` has parts that the commands of both share, and [`session`] what they work with.
//! * [`console`]: where lines come from and text goes. [`sanitize`] keeps text of others from controlling a terminal.
//! * [`signing`] is for officers, who sign outside the console. [`transcript`] plays and records sessions.
//! * [`dev`] runs HSMs inside the console, and [`testbed`] prepares them for a test. [`command_log`] is the input for
//!   translating programs. [`configure`] writes configuration files, and [`generate`] makes completions and
//!   manual pages.
//! * [`arguments`] reads the command line, and keeps its passwords out of the list of processes.
//! * Small words that several share: [`outcome`], how a command ended; [`waiting`], how long it takes; [`plural`], for one or
//!   more.

pub use ::{client, crypto, files, hsm, key_file, protocol, wire};
pub use client::{cluster, interrupt};
pub use deprecated::hsmd;
#[cfg(feature = "service")]
pub use deprecated::service;
pub use files::config;

pub mod arguments;
pub mod cli;
pub mod cmu;
pub mod command;
pub mod command_log;
mod common;
pub mod configure;
pub mod console;
mod deprecated;
pub mod dev;
pub mod generate;
pub mod kmu;
pub mod outcome;
pub mod plural;
pub mod sanitize;
pub mod session;
pub mod shell;
pub mod signing;
pub mod successor;
pub mod testbed;
pub mod transcript;
pub mod translate;
pub mod waiting;

pub use deprecated::foreign;
