//! The cryptography that both the HSMs and their clients use.
//!
//! [`digest`] has the hash functions, [`oid`] has the identifiers of key algorithms, and [`curve`] and [`ecdsa`] have
//! the encodings for elliptic curves. [`key_wrap`] wraps keys with AES. [`sealing`] encrypts the plaintext in an HSM's
//! response, so that only the client that asked for it can read it.

pub mod curve;
pub mod digest;
pub mod ecdsa;
pub mod key_wrap;
pub mod oid;
pub mod sealing;
