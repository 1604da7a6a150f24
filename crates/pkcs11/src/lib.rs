//! `libcloudhsm_pkcs11.so`, the PKCS #11 library for the HSMs of a cluster.
//!
//! An application loads the library and finds the [`functions`] by name or through its [`exports`]. [`abi`] converts
//! the application's pointers to slices, so that the modules that do the work need no `unsafe` code. From there a call
//! passes through these modules:
//!
//! | | |
//! | --- | --- |
//! | `library` | the state between `C_Initialize` and `C_Finalize`, which no forked child may touch |
//! | `session` | the operations that span several calls, such as a search, a digest or a signature |
//! | `mechanism` | the table that lists the mechanisms, parses their parameters and selects their algorithms |
//! | `slot` | one cluster, and the login to it |
//! | `objects` | the keys and certificates that the program knows by handles |
//!
//! [`client::Client`] discovers the cluster's HSMs, connects to them, fails over between them, and runs the key
//! operations. No thread outlives a call, except the thread that resolves host names, if the configuration has any. So
//! an application may fork or exit at any time.

pub mod abi;
mod attributes;
mod buffer;
mod certificates;
mod cipher;
mod counter_kdf;
mod derive;
mod error;
pub mod exports;
pub mod functions;
mod generate;
mod import;
mod info;
mod key_templates;
mod length_query;
mod library;
mod log;
mod mechanism;
mod names;
mod objects;
mod parameters;
mod session;
mod setup;
mod sign;
mod slot;
mod template;
mod vendor;
mod wrap;
