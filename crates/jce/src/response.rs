//! The responses that Java gets for its requests, and their encoding in CBOR.

use bytes::Bytes;
use serde::Serialize;
use zeroize::Zeroizing;

use crate::error::{JceError, JceErrorKind};
use protocol::attribute::Attributes;
use protocol::flags::Flags;
use protocol::key::{Curve, KeyClass, KeyType, ParameterSet};
use protocol::search::KeyRef;
use protocol::{SecretBytes, key_id};

/// The result of a request. Java knows which variant to expect, so there is no tag.
#[derive(Serialize)]
#[serde(untagged)]
pub(crate) enum JceResponse {
    None,
    Bool(bool),
    Bytes(SecretBytes),
    Ciphertext { bytes: Bytes, iv: Bytes },
    Keys(Vec<KeyInfo>),
    Opened { cluster: u64, allows_clear_extraction: bool, allows_ecdh_without_kdf: bool },
}

/// The fields of the Java class `KeyInfo`.
#[derive(Serialize)]
pub(crate) struct KeyInfo {
    /// The name by which Java's requests refer to the key.
    reference: KeyRef,
    class: KeyClass,
    key_type: KeyType,
    label: String,
    id: Bytes,
    token: bool,
    extractable: bool,
    local: bool,
    flags: Flags,
    /// The key's size: `CKA_MODULUS_BITS` if the key has that attribute, and otherwise `CKA_VALUE_LEN` in bits.
    bits: u32,
    /// The modulus of an RSA key, or the point of an EC key.
    modulus: Option<Bytes>,
    public_exponent: Option<Bytes>,
    curve: Option<Curve>,
    parameter_set: Option<ParameterSet>,
    /// The SubjectPublicKeyInfo of a public key, or of the public key that belongs to a private key.
    public_key: Option<Bytes>,
}

#[derive(Serialize)]
struct ErrorResponse {
    kind: JceErrorKind,
    message: String,
}

/// Encodes a result as a map with the single key `Ok` or `Err`.
pub(crate) fn encode(result: Result<JceResponse, JceError>) -> Zeroizing<Vec<u8>> {
    let result = result.map_err(|error| ErrorResponse { kind: error.kind(), message: error.to_string() });
    let mut encoded = Zeroizing::new(Vec::new());
    // Writing these types to a vector cannot fail.
    let _ = ciborium::into_writer(&result, &mut *encoded);
    encoded
}

impl JceResponse {
    pub(crate) fn bytes(bytes: impl Into<Zeroizing<Vec<u8>>>) -> Self {
        Self::Bytes(SecretBytes::new(bytes.into()))
    }
}

impl KeyInfo {
    pub(crate) fn new(reference: KeyRef, attributes: &Attributes, public_key: Option<Vec<u8>>) -> Self {
        let is_ml_dsa = attributes.key_type == KeyType::MlDsa;
        Self {
            reference,
            class: attributes.class,
            key_type: attributes.key_type,
            label: attributes.label.clone(),
            id: key_id::bytes(&attributes.id).into(),
            token: attributes.token,
            extractable: attributes.extractable,
            local: attributes.local,
            flags: Flags::of(attributes),
            bits: attributes.modulus_bits.unwrap_or(attributes.value_len.saturating_mul(8)),
            modulus: attributes.modulus.clone().map(Bytes::from),
            public_exponent: attributes.public_exponent.clone().map(Bytes::from),
            curve: attributes.curve(),
            parameter_set: ParameterSet::of_length(attributes.value_len).filter(|_| is_ml_dsa),
            public_key: public_key.map(Bytes::from),
        }
    }
}
