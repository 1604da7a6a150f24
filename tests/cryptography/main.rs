//! The HSM's cryptography against openssl: what goes out is read there, and what openssl made comes in.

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
