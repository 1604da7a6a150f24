//! Cryptographic operations on plaintext keys.
//!
//! These are pure functions on bytes: they know nothing of handles, permissions, the store or the network.
//! They use aws-lc-rs. Where it lacks an algorithm, a RustCrypto crate is used, and the file says why.
//!
//! * [`keys`]: key generation and import.
//! * [`signing`]: signing and verification.
//! * [`wrapping`]: key wrapping and unwrapping.
//! * [`derivation`]: key derivation.
//! * [`data`]: encryption and MACs of application data.

pub mod data;
pub mod derivation;
pub mod keys;
mod random;
pub mod signing;
pub mod wrapping;
