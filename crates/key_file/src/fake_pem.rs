//! Fake PEM: a file in the format of an RSA or EC private key, which refers to a key in the HSMs.
//!
//! The file's public numbers are real, so that programs can match the file with a certificate. In place of the private
//! exponent or scalar, the file has a *placeholder*: a fixed marker, followed by the key's handle.

use der::asn1::UintRef;
use der::{Decode, Encode};
use pkcs1::{RsaPrivateKey, RsaPrivateKeyRef};
use sec1::{EcParameters, EcPrivateKey};
use zeroize::Zeroizing;

use super::pem_text::encode as pem;
use protocol::attribute::Attributes;
use protocol::key::{Curve, KeyHandle, KeyType};

/// The beginning of a placeholder. The digit is the version of the layout.
const MARKER: &[u8] = b"CHSMKEY1";

/// The byte with which the placeholder of an EC key is made too long for its curve. See `encode_ec`.
const OVERFLOW: u8 = 1;

/// The lengths that a placeholder can have as a number, in bytes: alone, or made too long for one of the curves.
pub const PLACEHOLDER_LENGTHS: [usize; 4] = [MARKER.len() + size_of::<u32>(), 33, 49, 73];

/// The content of a fake PEM file.
///
/// The handle alone does not identify the key, because another cluster uses the same handles for other keys. Only the
/// public numbers do.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Reference {
    /// The handle that the key had when the file was written.
    pub handle: KeyHandle,
    /// The RSA modulus or the EC point, as in [`Attributes::modulus`].
    pub public: Vec<u8>,
    /// The public exponent of an RSA key, or `None` for an EC key.
    exponent: Option<Vec<u8>>,
}

impl Reference {
    /// Creates a reference to an RSA key from big-endian numbers without leading zeros.
    #[must_use]
    pub fn rsa(handle: KeyHandle, modulus: &[u8], exponent: &[u8]) -> Self {
        Self { handle, public: modulus.to_vec(), exponent: Some(exponent.to_vec()) }
    }

    /// Creates a reference to an EC key from its point in SEC 1 encoding.
    #[must_use]
    pub fn ec(handle: KeyHandle, point: &[u8]) -> Self {
        Self { handle, public: point.to_vec(), exponent: None }
    }

    /// Returns a reference to a key, or `None` if it is neither an RSA key nor an EC key for ECDSA.
    #[must_use]
    pub fn of(handle: KeyHandle, attributes: &Attributes) -> Option<Self> {
        // For an EC key, the field `modulus` has the point.
        let public = attributes.modulus.as_deref()?;
        match attributes.key_type {
            KeyType::Rsa => Some(Self::rsa(handle, public, attributes.public_exponent.as_deref()?)),
            KeyType::Ec => (!attributes.is_ed25519()).then(|| Self::ec(handle, public)),
            KeyType::GenericSecret | KeyType::TripleDes | KeyType::Aes | KeyType::Dsa | KeyType::MlDsa => {
                None
            }
        }
    }

    /// Returns whether a key has this reference's public numbers.
    #[must_use]
    pub fn matches(&self, attributes: &Attributes) -> bool {
        let Some(Self { public, exponent, .. }) = Self::of(self.handle, attributes) else { return false };
        // openssl may have rewritten the file with a compressed point.
        let is_compressed_form = || exponent.is_none() && compress(&public).as_ref() == Some(&self.public);
        exponent == self.exponent && (public == self.public || is_compressed_form())
    }

    /// Parses a key in PKCS #1 or SEC 1. Returns `None` if it is a real key.
    pub(super) fn parse(key_type: KeyType, der: &[u8]) -> Option<Self> {
        match key_type {
            KeyType::Rsa => {
                let key = RsaPrivateKeyRef::from_der(der).ok()?;
                let handle = placeholder_handle(key.private_exponent.as_bytes())?;
                Some(Self::rsa(handle, key.modulus.as_bytes(), key.public_exponent.as_bytes()))
            }
            KeyType::Ec => {
                let key = EcPrivateKey::from_der(der).ok()?;
                Some(Self::ec(placeholder_handle(key.private_key)?, key.public_key.unwrap_or_default()))
            }
            KeyType::GenericSecret | KeyType::TripleDes | KeyType::Aes | KeyType::Dsa | KeyType::MlDsa => {
                None
            }
        }
    }
}

/// Returns the file for a private key, or `None` if it is neither an RSA key nor an EC key for ECDSA.
#[must_use]
pub fn encode(handle: KeyHandle, attributes: &Attributes) -> Option<Zeroizing<String>> {
    let Reference { public, exponent, .. } = Reference::of(handle, attributes)?;
    let private = placeholder(handle);
    Some(match exponent {
        Some(exponent) => pem("RSA PRIVATE KEY", &encode_rsa(&public, &exponent, &private).ok()?),
        None => pem("EC PRIVATE KEY", &encode_ec(attributes.curve()?, &public, &private)?),
    })
}

/// Returns the big-endian number that a reference has in place of the private key.
#[must_use]
pub fn placeholder(handle: KeyHandle) -> Vec<u8> {
    [MARKER, &handle.0.to_be_bytes()].concat()
}

/// Returns the handle in a [`placeholder`], or `None` for any other number. The padding before it is ignored.
#[must_use]
pub fn placeholder_handle(private: &[u8]) -> Option<KeyHandle> {
    let (rest, handle) = private.split_last_chunk()?;
    let padding = rest.strip_suffix(MARKER)?;
    padding
        .strip_prefix(&[OVERFLOW])
        .unwrap_or(padding)
        .iter()
        .all(|byte| *byte == 0)
        .then(|| KeyHandle(u32::from_be_bytes(*handle)))
}

fn encode_rsa(modulus: &[u8], exponent: &[u8], private: &[u8]) -> der::Result<Vec<u8>> {
    // The primes and the other CRT values are 0, so that OpenSSL fails if it tries to sign with the file in software.
    // If they were 1, OpenSSL would make a wrong signature instead.
    let zero = UintRef::new(&[0])?;
    let key = RsaPrivateKey {
        modulus: UintRef::new(modulus)?,
        public_exponent: UintRef::new(exponent)?,
        private_exponent: UintRef::new(private)?,
        prime1: zero,
        prime2: zero,
        exponent1: zero,
        exponent2: zero,
        coefficient: zero,
        other_prime_infos: None,
    };
    key.to_der()
}

fn encode_ec(curve: Curve, point: &[u8], private: &[u8]) -> Option<Vec<u8>> {
    // Without the engine, OpenSSL would sign with the placeholder, and the signature would be invalid. It fails instead
    // if the number has more 64-bit words than the curve's order. So the placeholder is padded to that many words, and
    // gets one more byte.
    let length = usize::try_from(curve.bits().div_ceil(64).checked_mul(8)?).ok()?;
    let padded = [&[OVERFLOW], &*vec![0; length.checked_sub(private.len())?], private].concat();
    let key = EcPrivateKey {
        private_key: &padded,
        parameters: Some(EcParameters::NamedCurve(crypto::curve::oid(curve))),
        public_key: Some(point),
    };
    key.to_der().ok()
}

/// Compresses a point. The uncompressed form is the byte 4, x and y. The compressed form is the byte 2 if y is even or
/// 3 if y is odd, and then x.
fn compress(point: &[u8]) -> Option<Vec<u8>> {
    let coordinates = point.strip_prefix(&[4])?;
    let (x, y) = coordinates.split_at(coordinates.len() / 2);
    Some([&[2 | (y.last()? & 1)], x].concat())
}
