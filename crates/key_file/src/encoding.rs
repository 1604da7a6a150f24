//! Encodes the components of a key in the formats that HSMs import: SubjectPublicKeyInfo and PKCS #8.
//!
//! Numbers are big-endian and may have leading zeros. The HSM checks whether they form a valid key.

use der::asn1::{BitStringRef, Null, OctetStringRef, UintRef};
use der::{AnyRef, Decode, Encode};
use pkcs1::{RsaPrivateKeyRef, RsaPublicKeyRef};
use pkcs8::spki::{AlgorithmIdentifierRef, SubjectPublicKeyInfoRef};
use pkcs8::{EncodePrivateKey, ObjectIdentifier, PrivateKeyInfoRef};
use rsa::BoxedUint;
use sec1::EcPrivateKey;
use zeroize::Zeroizing;

use crypto::oid::{EC, RSA};
use protocol::attribute::Attributes;
use protocol::key::{Curve, KeyType};

/// The size of the largest RSA modulus, in bytes. Longer numbers are refused, to limit the time that it takes to
/// recover the primes from n, e and d.
const MAX_MODULUS: usize = 512;

/// The components of a private RSA key.
#[derive(Clone, Copy)]
pub struct RsaComponents<'a> {
    /// The modulus n.
    pub modulus: &'a [u8],
    /// The public exponent e.
    pub public_exponent: &'a [u8],
    /// The private exponent d.
    pub private_exponent: &'a [u8],
    /// The values p, q, dP, dQ and qInv of RFC 8017. If they are missing, they are computed from n, e and d.
    pub crt: Option<[&'a [u8]; 5]>,
}

/// The components of a key cannot be encoded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum EncodingError {
    /// A component is too long for DER.
    #[error("a component of the key cannot be encoded")]
    Component,
    /// The EC parameters are not one DER value.
    #[error("the EC parameters are not in DER")]
    Curve,
    /// The modulus is empty or has more than 4096 bits.
    #[error("the modulus must have 1 to 512 bytes")]
    Modulus,
    /// The public exponent is empty or has more than 4096 bits.
    #[error("the public exponent must have 1 to 512 bytes")]
    PublicExponent,
    /// The primes cannot be recovered with this private exponent.
    #[error("the private exponent does not match the modulus and the public exponent")]
    PrivateExponent,
}

impl From<der::Error> for EncodingError {
    fn from(_: der::Error) -> Self {
        Self::Component
    }
}

/// Returns the SubjectPublicKeyInfo of an RSA key.
///
/// # Errors
///
/// Fails if a number cannot be encoded.
pub fn rsa_public_key(modulus: &[u8], exponent: &[u8]) -> Result<Vec<u8>, EncodingError> {
    let key = RsaPublicKeyRef { modulus: UintRef::new(modulus)?, public_exponent: UintRef::new(exponent)? };
    Ok(spki(RSA, Some(Null.into()), &key.to_der()?)?)
}

/// Returns the SubjectPublicKeyInfo of an EC key. `curve` is the DER of its parameters, and `point` is not wrapped in an
/// OCTET STRING.
///
/// # Errors
///
/// Fails if the parameters are not in DER.
pub fn ec_public_key(curve: &[u8], point: &[u8]) -> Result<Vec<u8>, EncodingError> {
    Ok(spki(EC, Some(ec_parameters(curve)?), point)?)
}

/// Returns the SubjectPublicKeyInfo of an RSA, EC or Ed25519 key pair, from the attributes of either of its keys.
#[must_use]
pub fn public_key_of(attributes: &Attributes) -> Option<Vec<u8>> {
    // For an EC key, the field `modulus` has the point.
    let public = attributes.modulus.as_deref()?;
    if attributes.key_type == KeyType::Rsa {
        return rsa_public_key(public, attributes.public_exponent.as_deref()?).ok();
    }
    let curve = attributes.curve()?;
    let oid = crypto::curve::oid(curve);
    if curve == Curve::Ed25519 {
        // RFC 8410 uses the curve's OID as the algorithm, without parameters.
        spki(oid, None, public).ok()
    } else {
        spki(EC, Some((&oid).into()), public).ok()
    }
}

/// Returns a private RSA key in PKCS #8.
///
/// # Errors
///
/// Fails if a number cannot be encoded, or if the primes are missing and cannot be recovered.
pub fn rsa_private_key(key: &RsaComponents<'_>) -> Result<Zeroizing<Vec<u8>>, EncodingError> {
    let Some([prime1, prime2, exponent1, exponent2, coefficient]) = key.crt else {
        return with_recovered_primes(key);
    };
    let key = RsaPrivateKeyRef {
        modulus: UintRef::new(key.modulus)?,
        public_exponent: UintRef::new(key.public_exponent)?,
        private_exponent: UintRef::new(key.private_exponent)?,
        prime1: UintRef::new(prime1)?,
        prime2: UintRef::new(prime2)?,
        exponent1: UintRef::new(exponent1)?,
        exponent2: UintRef::new(exponent2)?,
        coefficient: UintRef::new(coefficient)?,
        other_prime_infos: None,
    };
    Ok(pkcs8(RSA, Some(Null.into()), &Zeroizing::new(key.to_der()?))?)
}

/// Returns a private EC key in PKCS #8. `curve` is the DER of its parameters.
///
/// # Errors
///
/// Fails if the parameters are not in DER.
pub fn ec_private_key(curve: &[u8], scalar: &[u8]) -> Result<Zeroizing<Vec<u8>>, EncodingError> {
    let key = EcPrivateKey { private_key: scalar, parameters: None, public_key: None };
    Ok(pkcs8(EC, Some(ec_parameters(curve)?), &Zeroizing::new(key.to_der()?))?)
}

pub(crate) fn spki(
    oid: ObjectIdentifier,
    parameters: Option<AnyRef<'_>>,
    key: &[u8],
) -> der::Result<Vec<u8>> {
    let algorithm = AlgorithmIdentifierRef { oid, parameters };
    SubjectPublicKeyInfoRef { algorithm, subject_public_key: BitStringRef::from_bytes(key)? }.to_der()
}

pub(crate) fn pkcs8(
    oid: ObjectIdentifier,
    parameters: Option<AnyRef<'_>>,
    key: &[u8],
) -> der::Result<Zeroizing<Vec<u8>>> {
    let algorithm = AlgorithmIdentifierRef { oid, parameters };
    PrivateKeyInfoRef::new(algorithm, OctetStringRef::new(key)?).to_der().map(Zeroizing::new)
}

fn ec_parameters(curve: &[u8]) -> Result<AnyRef<'_>, EncodingError> {
    AnyRef::from_der(curve).map_err(|_| EncodingError::Curve)
}

/// Returns a private RSA key in PKCS #8, after computing its primes from n, e and d.
fn with_recovered_primes(key: &RsaComponents<'_>) -> Result<Zeroizing<Vec<u8>>, EncodingError> {
    let n = number(key.modulus).ok_or(EncodingError::Modulus)?;
    let e = number(key.public_exponent).ok_or(EncodingError::PublicExponent)?;
    let d = number(key.private_exponent).ok_or(EncodingError::PrivateExponent)?;
    let key = rsa::PrivateKey::from_components(n, e, d, Vec::new()).ok();
    let der = key.and_then(|key| key.to_pkcs8_der().ok()).ok_or(EncodingError::PrivateExponent)?;
    Ok(der.to_bytes())
}

/// Parses a big-endian number. Returns `None` if it is empty, or longer than the largest modulus.
fn number(bytes: &[u8]) -> Option<BoxedUint> {
    let digits = UintRef::new(bytes).ok()?.as_bytes();
    (1..=MAX_MODULUS).contains(&digits.len()).then(|| BoxedUint::from_be_slice_vartime(digits))
}
