//! Typed key operations: signatures, MACs, encryption, wrapping, derivation, import and random numbers.
//!
//! The operations are methods of [`Client`](crate::Client), and this module has their types. They do everything between an
//! application's data and an HSM's request: hashing, signature encodings, chaining, padding, and the fallbacks for HSMs
//! of earlier releases. A front end only maps its own names to these types.
//!
//! | to | call |
//! | --- | --- |
//! | prepare a key for use | [`load_key`](crate::Client::load_key) |
//! | sign, or compute a MAC | [`LoadedKey::signer`], then [`sign`](crate::Client::sign) |
//! | verify a signature or a MAC | [`LoadedKey::verifier`], then [`verify`](crate::Client::verify) |
//! | encrypt or decrypt | [`encrypt`](crate::Client::encrypt), [`decrypt`](crate::Client::decrypt); in parts, [`LoadedKey::cipher`] |
//! | create a key | [`generate_key`](crate::Client::generate_key), [`import_key`](crate::Client::import_key), [`unwrap_key`](crate::Client::unwrap_key), [`derive_key`](crate::Client::derive_key) |
//! | take a key out | [`wrap_key`](crate::Client::wrap_key), [`export_key`](crate::Client::export_key) |
//!
//! The methods of `Client` block. [`Connection`](crate::Connection) has asynchronous forms of those that `cloudhsm-cli`
//! needs.

mod blocks;
mod cipher;
mod creation;
mod import;
mod keys;
mod message;
mod signature;

pub use crate::input_error::{Direction, InputError};
pub use crate::usage::Usage;
pub use blocks::Padding;
pub use cipher::{Cipher, CipherAlgorithm, CipherOutput, GCM_IV_LEN, MAX_AAD};
pub use creation::{NewKey, WrappedKey};
pub use import::KeyValue;
pub use keys::LoadedKey;
pub use message::SignatureAlgorithm;
pub use signature::{EcdsaFormat, Signer, Verifier};
