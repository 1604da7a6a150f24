//! Offline signing by officers, and its files: tokens, approval files and authentication data.
//!
//! The three tools accept signatures made here or by openssl, which are identical.
//!
//! This module parses PEM with the `pem` crate, and not with rustls-pki-types like the rest of the project. The latter
//! supports neither encrypted private keys, nor their legacy headers, nor a block that was pasted as one line.

pub mod approval;
pub mod authdata;
pub(crate) mod cli_file;
mod cli_job;
mod legacy;
pub mod private_key;
pub mod public_key;
pub(crate) mod request;
pub mod sign;
pub mod signature_file;
pub(crate) mod throwaway;
pub mod token_file;
