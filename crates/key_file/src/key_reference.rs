//! References to private keys that no program takes for an RSA or EC key: the handle, in a frame that names the algorithm.

use der::Encode;
use der::asn1::OctetStringRef;
use pkcs8::spki::AlgorithmIdentifierRef;
use pkcs8::{ObjectIdentifier, PrivateKeyInfoRef};
use zeroize::Zeroizing;

use super::fake_pem::MARK;
use super::pem_text::encode as pem;
use protocol::attribute::Attributes;
use protocol::key::{KeyHandle, KeyType, ParameterSet};

/// The file for a private key with these attributes; `None` if it is neither an Ed25519 nor an ML-DSA key.
#[must_use]
pub fn encode(handle: KeyHandle, attributes: &Attributes) -> Option<Zeroizing<String>> {
    let algorithm = match (attributes.key_type, ParameterSet::of_length(attributes.value_len)) {
        (KeyType::Ec, _) if attributes.is_ed25519() => "1.3.101.112",
        (KeyType::MlDsa, Some(ParameterSet::MlDsa44)) => "2.16.840.1.101.3.4.3.17",
        (KeyType::MlDsa, Some(ParameterSet::MlDsa65)) => "2.16.840.1.101.3.4.3.18",
        (KeyType::MlDsa, Some(ParameterSet::MlDsa87)) => "2.16.840.1.101.3.4.3.19",
        _ => return None,
    };
    let algorithm = AlgorithmIdentifierRef { oid: ObjectIdentifier::new(algorithm).ok()?, parameters: None };
    let reference = [MARK, &handle.0.to_be_bytes()].concat();
    let info = PrivateKeyInfoRef::new(algorithm, OctetStringRef::new(&reference).ok()?);
    Some(pem("CLOUDHSM KEY REFERENCE", &info.to_der().ok()?))
}
