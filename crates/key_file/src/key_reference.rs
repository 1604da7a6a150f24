//! Writes a file that refers to a private Ed25519 or ML-DSA key in the HSMs, as a fake PEM file does for RSA and EC.
//!
//! The file has the structure of PKCS #8 version 2, with a [`placeholder`] in place of the private key. Its PEM label
//! differs from that of PKCS #8, so that no program mistakes the file for a key.

use der::asn1::OctetStringRef;
use der::{Decode, Encode};
use pkcs8::spki::{AlgorithmIdentifierRef, SubjectPublicKeyInfoRef};
use pkcs8::{ObjectIdentifier, PrivateKeyInfoRef};
use zeroize::Zeroizing;

use super::fake_pem::placeholder;
use super::pem_text::encode as pem;
use protocol::attribute::Attributes;
use protocol::key::{KeyHandle, KeyType, ParameterSet};

/// Returns the file for a private key, or `None` if it is neither an Ed25519 nor an ML-DSA key.
///
/// `spki` is the public key, which the file includes to identify the key. If `spki` is `None`, the key's check value is
/// appended to the placeholder instead.
#[must_use]
pub fn encode(handle: KeyHandle, attributes: &Attributes, spki: Option<&[u8]>) -> Option<Zeroizing<String>> {
    let oid = match (attributes.key_type, ParameterSet::of_length(attributes.value_len)) {
        (KeyType::Ec, _) if attributes.is_ed25519() => "1.3.101.112",
        (KeyType::MlDsa, Some(ParameterSet::MlDsa44)) => "2.16.840.1.101.3.4.3.17",
        (KeyType::MlDsa, Some(ParameterSet::MlDsa65)) => "2.16.840.1.101.3.4.3.18",
        (KeyType::MlDsa, Some(ParameterSet::MlDsa87)) => "2.16.840.1.101.3.4.3.19",
        _ => return None,
    };
    let algorithm = AlgorithmIdentifierRef { oid: ObjectIdentifier::new(oid).ok()?, parameters: None };
    let public_key =
        spki.map(SubjectPublicKeyInfoRef::from_der).transpose().ok()?.map(|spki| spki.subject_public_key);
    let mut private = placeholder(handle);
    if public_key.is_none() {
        private.extend(attributes.kcv?);
    }
    let info = PrivateKeyInfoRef { algorithm, private_key: OctetStringRef::new(&private).ok()?, public_key };
    Some(pem("CLOUDHSM KEY REFERENCE", &info.to_der().ok()?))
}
