//! Cryptography that HSMs and tools have in common.
//!
//! [`digest`] has the hash functions, and [`curve`] and [`ecdsa`] have the encodings for elliptic curves. [`key_wrap`]
//! wraps keys with AES. [`sealing`] encrypts what an HSM decrypts so that only one client can read it.

pub mod curve;
mod deprecated;
pub mod digest;
pub mod ecdsa;
pub mod key_wrap;
pub mod oid;
pub mod sealing;
