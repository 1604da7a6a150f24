//! `libcloudhsm_pkcs11.so`: programs that know PKCS #11 use the HSMs of a cluster.
//!
//! A program loads the library and finds the [`functions`] by name or by its [`exports`]. What it hands over by pointers becomes slices
//! in [`abi`], and nothing below that is `unsafe`. From there on a call goes down:
//!
//! | | |
//! | --- | --- |
//! | `library` | the state between `C_Initialize` and `C_Finalize`, which no forked child may touch |
//! | `session` | an operation that several calls make together: a search, a digest, a signature |
//! | `mechanism` | the table that lists the mechanisms, parses their parameters and selects their algorithms |
//! | `slot` | one cluster, and the login to it |
//! | `objects` | the keys and certificates that the program knows by handles |
//!
//! Members, connections, failover and all else about a cluster are [`client::Client`]'s. No thread outlives a call, except
//! a resolver's if the configuration has host names. So a program may fork or exit at any time.

pub mod abi;
mod attributes;
mod buffer;
mod certificates;
mod cipher;
mod counter_kdf;
mod creating;
mod deriving;
mod error;
pub mod exports;
pub mod functions;
mod info;
mod key_templates;
mod library;
mod log;
mod making;
mod mechanism;
mod names;
mod objects;
mod parameters;
mod session;
mod setup;
mod signing;
mod slot;
mod template;
mod vendor;
mod wrapping;
