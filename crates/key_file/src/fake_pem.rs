//! Fake PEM: a file that looks like a private key, and holds the handle of one that never leaves the HSM.
//!
//! Programs want a file with a private key. In its public numbers it is a real one, so that they find the certificate
//! that belongs to it; where the private number would be, it has a mark and the handle.

use der::asn1::UintRef;
use der::{Decode, Encode};
use pkcs1::{RsaPrivateKey, RsaPrivateKeyRef};
use sec1::{EcParameters, EcPrivateKey};
use zeroize::Zeroizing;

use super::pem_text::encode as pem;
use protocol::attribute::Attributes;
use protocol::key::{Curve, KeyHandle, KeyType};

/// The digit is the version of the layout; four bytes follow, the handle.
pub const MARK: &[u8] = b"CHSMKEY1";

/// The file for a private key with these attributes; `None` if it is neither an RSA nor an EC key for ECDSA.
#[must_use]
pub fn encode(handle: KeyHandle, attributes: &Attributes) -> Option<Zeroizing<String>> {
    let private = [MARK, &handle.0.to_be_bytes()].concat();
    let public = attributes.modulus.as_deref()?;
    match attributes.key_type {
        KeyType::Rsa => {
            let der = rsa(public, attributes.public_exponent.as_deref()?, &private).ok()?;
            Some(pem("RSA PRIVATE KEY", &der))
        }
        KeyType::Ec if attributes.is_ed25519() => None,
        KeyType::Ec => Some(pem("EC PRIVATE KEY", &ec(attributes.curve()?, public, &private)?)),
        KeyType::GenericSecret | KeyType::TripleDes | KeyType::Aes | KeyType::Dsa | KeyType::MlDsa => None,
    }
}

/// The handle in a key that [`encode`] made; `None` if it is another key.
#[must_use]
pub fn handle(key_type: KeyType, der: &[u8]) -> Option<KeyHandle> {
    let private = match key_type {
        KeyType::Rsa => RsaPrivateKeyRef::from_der(der).ok()?.private_exponent.as_bytes(),
        KeyType::Ec => EcPrivateKey::from_der(der).ok()?.private_key,
        KeyType::GenericSecret | KeyType::TripleDes | KeyType::Aes | KeyType::Dsa | KeyType::MlDsa => {
            return None;
        }
    };
    let (rest, handle) = private.split_last_chunk::<4>()?;
    let padding = rest.strip_suffix(MARK)?;
    padding.iter().all(|byte| *byte == 0).then(|| KeyHandle(u32::from_be_bytes(*handle)))
}

fn rsa(modulus: &[u8], exponent: &[u8], private: &[u8]) -> der::Result<Vec<u8>> {
    // Placeholders, with which nobody computes.
    let one = UintRef::new(&[1])?;
    let key = RsaPrivateKey {
        modulus: UintRef::new(modulus)?,
        public_exponent: UintRef::new(exponent)?,
        private_exponent: UintRef::new(private)?,
        prime1: one,
        prime2: one,
        exponent1: one,
        exponent2: one,
        coefficient: one,
        other_prime_infos: None,
    };
    key.to_der()
}

fn ec(curve: Curve, point: &[u8], private: &[u8]) -> Option<Vec<u8>> {
    let length = usize::try_from(curve.bits().div_ceil(8)).ok()?;
    let mut padded = vec![0; length.checked_sub(private.len())?];
    padded.extend_from_slice(private);
    let key = EcPrivateKey {
        private_key: &padded,
        parameters: Some(EcParameters::NamedCurve(crypto::curve::oid(curve))),
        public_key: Some(point),
    };
    key.to_der().ok()
}
