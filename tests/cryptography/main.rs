//! The HSM's cryptography interoperates with openssl in both directions.

#![allow(clippy::unwrap_used, clippy::indexing_slicing, clippy::panic, reason = "a test fails by panicking")]

mod data;
mod derivation;
mod eddsa_and_ml_dsa;
mod keys;
mod malformed;
mod openssl;
mod signatures;
mod vault;
mod wrapping;
