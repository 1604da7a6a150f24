//! `libcloudhsm_pkcs11.so`, the PKCS #11 library for the HSMs of a cluster.
//!
//! An application loads the library and finds the [`functions`] by name or through its [`exports`]. [`abi`] converts
//! the application's pointers to slices, and no code below it is `unsafe`. From there a call passes through:
//!
//! | | |
//! | --- | --- |
//! | `library` | the state between `C_Initialize` and `C_Finalize`, which no forked child may touch |
//! | `session` | an operation that several calls make together: a search, a digest, a signature |
//! | `mechanism` | the table that lists the mechanisms, parses their parameters and selects their algorithms |
//! | `slot` | one cluster, and the login to it |
//! | `objects` | the keys and certificates that the program knows by handles |
//!
//! Membership, connections, failover and the key operations belong to [`client::Client`]. No thread outlives a call,
//! except a resolver's if the configuration has host names. So an application may fork or exit at any time.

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
