//! Typed key operations: signatures, MACs, encryption, wrapping, derivation, import and random numbers.
//!
//! The operations are methods of [`Client`](crate::Client), and this module has their types. The operations do
//! everything between an application's data and an HSM's request: hashing, signature encodings, chaining and padding.
//! A front end, such as the PKCS #11 library, only maps its own names to
//! these types.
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
//! The methods of `Client` block the calling thread. [`Connection`](crate::Connection) has asynchronous forms of the
//! methods that `cloudhsm-cli` needs.
//!
//! # Examples
//!
//! Generating a key pair, signing with it, and verifying the signature:
//!
//! ```
//! use cloudhsm::client::ops::{EcdsaFormat, SignatureAlgorithm};
//! use cloudhsm::client::{Client, Settings};
//! use cloudhsm::protocol::flags::Flags;
//! use cloudhsm::protocol::key::{Curve, Hash, KeySpec, KeyTemplate, Lifetime, SignScheme};
//!
//! # fn main() -> Result<(), Box<dyn std::error::Error>> {
//! # use cloudhsm::internal::runner::{ClusterPlan, Runner, Tool};
//! # let runner = Runner::start(ClusterPlan { nodes: Some(2), ..Default::default() }, &Default::default())?;
//! # runner.set_up("createUser CU alice crypto12")?;
//! # let seeds = runner.dials(Tool::Cmu, None)?;
//! // The seeds are the addresses of one or more HSMs. `Settings::of` reads them from a configuration file.
//! let client = Client::new(Settings::new(seeds));
//! client.log_in("alice", "crypto12")?;
//!
//! let template = |flags| KeyTemplate {
//!     label: "releases".to_owned(),
//!     id: String::new(),
//!     flags,
//!     extractable: false,
//!     lifetime: Lifetime::Token,
//! };
//! let [public, private] = client.generate_key_pair(
//!     KeySpec::Ec(Curve::P256),
//!     template(Flags { verify: true, ..Flags::default() }).into(),
//!     template(Flags { sign: true, ..Flags::default() }).into(),
//! )?;
//!
//! let algorithm = SignatureAlgorithm::Hashed(SignScheme::Ecdsa, Hash::Sha256);
//! let signer = client.load_key(private)?.signer(algorithm)?.with_ecdsa_format(EcdsaFormat::Der);
//! let signature = client.sign(signer, b"release 1.0")?;
//!
//! let verifier = client.load_key(public)?.verifier(algorithm)?.with_ecdsa_format(EcdsaFormat::Der);
//! client.verify(verifier.clone(), b"release 1.0", &signature)?;
//! assert!(client.verify(verifier, b"release 1.1", &signature).is_err());
//! # Ok(())
//! # }
//! ```
//!
//! Importing an AES key for this login, and encrypting with it:
//!
//! ```
//! use cloudhsm::client::ops::{CipherAlgorithm, KeyValue};
//! use cloudhsm::protocol::flags::Flags;
//! use cloudhsm::protocol::key::{KeyTemplate, KeyType, Lifetime};
//! use cloudhsm::protocol::wrapping::Gcm;
//!
//! # fn main() -> Result<(), Box<dyn std::error::Error>> {
//! # use cloudhsm::internal::runner::{ClusterPlan, Runner, Tool};
//! # let runner = Runner::start(ClusterPlan { nodes: Some(2), ..Default::default() }, &Default::default())?;
//! # runner.set_up("createUser CU alice crypto12")?;
//! # let seeds = runner.dials(Tool::Cmu, None)?;
//! # let client = cloudhsm::client::Client::new(cloudhsm::client::Settings::new(seeds));
//! # client.log_in("alice", "crypto12")?;
//! let template = KeyTemplate {
//!     label: "records".to_owned(),
//!     id: String::new(),
//!     flags: Flags { encrypt: true, decrypt: true, ..Flags::default() },
//!     extractable: false,
//!     lifetime: Lifetime::Session,
//! };
//! let key = client.import_key(KeyValue::Secret(KeyType::Aes, &[7; 32]), template.into())?;
//! let key = client.load_key(key)?;
//!
//! let algorithm = CipherAlgorithm::AesGcmPrefixed(Gcm::default());
//! let ciphertext = client.encrypt(&key, algorithm.clone(), b"a record")?.bytes;
//! assert_eq!(client.decrypt(&key, algorithm, &ciphertext)?, b"a record");
//! # Ok(())
//! # }
//! ```

mod blocks;
mod cipher;
mod cipher_requests;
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
