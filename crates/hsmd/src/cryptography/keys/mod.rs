//! Key generation and import, with one file for each key type.
//!
//! [`generate`](fn@generate) generates keys; [`secret`], [`private`] and [`public`] import them. All return a
//! [`PlaintextKey`]: the value in the canonical form that [`signing`](super::signing) and
//! [`wrapping`](super::wrapping) expect, with the attributes that follow from its type and value.

mod dsa;
mod dsa_domain;
pub(super) mod ec;
pub(super) mod ed25519;
mod encoding;
mod generate;
mod import;
mod ml_dsa;
pub(super) mod p224;
mod plaintext;
mod rsa;
pub(super) mod symmetric;

pub use generate::{GenerateError, generate};
pub(crate) use import::of_class;
pub use import::{InvalidKeyError, private, public, secret};
pub use plaintext::PlaintextKey;
