//! Cryptography that HSMs and tools have in common.
//!
//! [`digest`] has the hash functions, [`curve`] and [`ecdsa`] know elliptic curves; [`key_wrap`] encrypts keys under AES keys; [`sealing`] keeps what an HSM decrypts for
//! one client from everybody else.

pub mod curve;
pub mod digest;
pub mod ecdsa;
pub mod key_wrap;
pub mod oid;
pub mod sealing;
