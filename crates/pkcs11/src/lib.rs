//! `libcloudhsm_pkcs11.so`: programs that know PKCS #11 use the HSMs of a cluster.
//!
//! A program loads the library and finds the [`functions`] by its [`exports`]. What it hands over by pointers becomes slices
//! in [`abi`], and nothing below that is `unsafe`. From there on a call goes down:
//!
//! | | |
//! | --- | --- |
//! | `library` | the state between `C_Initialize` and `C_Finalize`, which no forked child may touch |
//! | `session` | an operation that several calls make together: a search, a digest, a signature |
//! | `slot` | one cluster, and the login to it |
//! | `objects` | the keys that the program knows by handles; `certificates` has the others |
//! | `pool` | the connections of one cluster; `idle` has those that no thread uses |
//!
//! No thread runs here but the caller's. So a program may fork, exit or unload the library at any time.

pub mod abi;
mod attributes;
mod blocks;
mod buffer;
mod carrier;
mod certificates;
mod cipher;
mod creating;
mod curve;
mod deriving;
mod digest;
mod encoding;
mod error;
pub mod exports;
pub mod functions;
mod idle;
mod info;
mod key_templates;
mod library;
mod log;
mod making;
mod mechanism;
mod objects;
mod pool;
mod session;
mod setup;
mod signing;
mod slot;
mod template;
mod wrapping;
