//! The requests of the Java side, which spells out the names of these variants and fields, and of the types in them.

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
    Call(u64, Box<ClusterOperation>),
    Close(u64),
}

#[derive(Deserialize)]
pub(crate) enum ConfigSource {
    File(PathBuf),
    Inline(Pkcs11Config),
}

/// A method of the Java class `Cluster`.
#[derive(Deserialize)]
pub(crate) enum ClusterOperation {
    LogIn {
        user: String,
        password: SecretBytes,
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

#[derive(Deserialize)]
pub(crate) enum Creation {
    GenerateKey { spec: KeySpec, template: JceTemplate },
    GenerateKeyPair { spec: KeySpec, public: JceTemplate, private: JceTemplate },
    Import { value: SecretBytes, template: JceTemplate },
    Unwrap { key: KeyRef, mechanism: WrapMechanism, wrapped: WrappedBytes, template: JceTemplate },
    Derive { key: KeyRef, derivation: Derivation, length: u32, template: JceTemplate },
}

#[derive(Deserialize)]
pub(crate) enum KeyOperation {
    Describe,
    /// Makes a session key a token key.
    Persist,
    Delete,
    Export,
    /// ECDH with the peer's point. Returns the shared secret of this length, or nothing if it may not leave the HSMs.
    Agree {
        public: Vec<u8>,
        length: u32,
    },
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

/// The signature algorithms that Java uses. It hashes by itself.
#[derive(Deserialize)]
#[serde(remote = "SignatureAlgorithm")]
enum SignatureAlgorithmDef {
    Prehashed(SignScheme, Hash),
    Raw(SignScheme),
    Mac(MacMechanism),
}

/// The ciphers that Java uses.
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
