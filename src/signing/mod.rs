//! Offline signing by officers, and its files: tokens, approval files and authentication data.
//!
//! An *officer* is a user who signs with an RSA key that is kept outside the HSMs: to approve an operation that needs a
//! quorum, to register that key, or as a second factor. The signatures made here are identical to those of openssl, so
//! `cloudhsm_mgmt_util`, `key_mgmt_util` and `cloudhsm-cli` accept either.
//!
//! This module parses PEM with the `pem` crate, and not with rustls-pki-types like the rest of the project. The latter
//! supports neither encrypted private keys, nor their legacy headers, nor a block that was pasted as one line.

pub(crate) mod approval;
pub(crate) mod authdata;
pub(crate) mod cli_file;
mod cli_job;
mod legacy;
pub(crate) mod private_key;
pub(crate) mod public_key;
pub(crate) mod request;
pub(crate) mod sign;
pub(crate) mod signature_file;
pub(crate) mod throwaway;
pub(crate) mod token_file;
