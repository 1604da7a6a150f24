//! The requests that Java sends.
//!
//! The Java code builds them in CBOR, with the names of these variants and fields as strings. That includes the types
//! from other crates that they contain. So a rename here or in those types needs the same change in Java.

use std::path::PathBuf;

use serde::Deserialize;

use crate::key_table::SearchCriteria;
use crate::template::JceTemplate;
use client::ops::{CipherAlgorithm, GCM_IV_LEN, Padding, SignatureAlgorithm};
use files::config::Pkcs11Config;
use protocol::SecretBytes;
use protocol::cipher::MacMechanism;
use protocol::derivation::Derivation;
use protocol::key::{Hash, KeySpec, SignScheme};
use protocol::search::KeyRef;
use protocol::wrap::WrappedBytes;
use protocol::wrapping::{Gcm, WrapMechanism};

/// The argument of `NativeLibrary.call`.
#[derive(Deserialize)]
pub(crate) enum JceRequest {
    /// Connects to a cluster, and returns its number.
    Open(ConfigSource),
    /// Runs an operation on the cluster with this number.
    Call(u64, Box<ClusterOperation>),
    /// Closes the cluster with this number.
    Close(u64),
}

/// The configuration of a cluster to open: the path of a file, or the configuration itself.
#[derive(Deserialize)]
pub(crate) enum ConfigSource {
    File(PathBuf),
    Inline(Pkcs11Config),
}

/// An operation on an open cluster, which a method of the Java class `Cluster` requests.
#[derive(Deserialize)]
pub(crate) enum ClusterOperation {
    LogIn {
        user: String,
        password: SecretBytes,
        /// The variables or properties that have the credentials. It is empty if the application has supplied them.
        #[serde(default)]
        source: String,
    },
    LogOut,
    IsLoggedIn,
    Random {
        length: u32,
    },
    Find(SearchCriteria),
    Create(Creation),
    /// An operation with an existing key.
    Use(KeyRef, KeyOperation),
}

/// A way to create a key. In `Unwrap`, `key` is the unwrapping key, and in `Derive` it is the base key.
#[derive(Deserialize)]
pub(crate) enum Creation {
    GenerateKey { spec: KeySpec, template: JceTemplate },
    GenerateKeyPair { spec: KeySpec, public: JceTemplate, private: JceTemplate },
    Import { value: SecretBytes, template: JceTemplate },
    Unwrap { key: KeyRef, mechanism: WrapMechanism, wrapped: WrappedBytes, template: JceTemplate },
    Derive { key: KeyRef, derivation: Derivation, length: u32, template: JceTemplate },
}

/// An operation with the key that [`ClusterOperation::Use`] names.
#[derive(Deserialize)]
pub(crate) enum KeyOperation {
    /// Reads the key's current attributes.
    Describe,
    /// Makes a session key a token key.
    Persist,
    Delete,
    /// Returns the key's value, or nothing if it may not leave the HSMs.
    Export,
    /// ECDH with the peer's point. Returns the shared secret of this length, or nothing if it may not leave the HSMs.
    Agree {
        public: Vec<u8>,
        length: u32,
    },
    /// Wraps the key `target` with this key.
    Wrap {
        mechanism: WrapMechanism,
        target: KeyRef,
    },
    Sign {
        #[serde(with = "SignatureAlgorithmDef")]
        algorithm: SignatureAlgorithm,
        data: SecretBytes,
    },
    Verify {
        #[serde(with = "SignatureAlgorithmDef")]
        algorithm: SignatureAlgorithm,
        data: SecretBytes,
        signature: Vec<u8>,
    },
    Encrypt {
        #[serde(with = "CipherAlgorithmDef")]
        algorithm: CipherAlgorithm,
        data: SecretBytes,
    },
    Decrypt {
        #[serde(with = "CipherAlgorithmDef")]
        algorithm: CipherAlgorithm,
        data: SecretBytes,
    },
}

/// The variants of [`SignatureAlgorithm`] that Java uses, repeated here so that serde can deserialize that type.
/// `Hashed` is missing because Java hashes the data itself.
#[derive(Deserialize)]
#[serde(remote = "SignatureAlgorithm")]
enum SignatureAlgorithmDef {
    Prehashed(SignScheme, Hash),
    Raw(SignScheme),
    Mac(MacMechanism),
}

/// The variants of [`CipherAlgorithm`] that Java uses, repeated here so that serde can deserialize that type.
#[derive(Deserialize)]
#[serde(remote = "CipherAlgorithm")]
enum CipherAlgorithmDef {
    AesEcb(#[serde(with = "PaddingDef")] Padding),
    AesCbc([u8; 16], #[serde(with = "PaddingDef")] Padding),
    TripleDesEcb(#[serde(with = "PaddingDef")] Padding),
    TripleDesCbc([u8; 8], #[serde(with = "PaddingDef")] Padding),
    AesCtr { counter: [u8; 16], counter_bits: u8 },
    AesGcm { gcm: Gcm, iv: Option<[u8; GCM_IV_LEN]> },
    RsaRaw,
    RsaPkcs,
    RsaOaep(Hash),
}

#[derive(Deserialize)]
#[serde(remote = "Padding")]
enum PaddingDef {
    None,
    Pkcs7,
}
