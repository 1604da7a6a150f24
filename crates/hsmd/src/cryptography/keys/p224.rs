//! P-224 keys. These use the `p224` crate, because aws-lc-rs does not support the curve.

use aws_lc_rs::rand;
use der::asn1::{BitStringRef, OctetStringRef};
use der::{Decode, Encode};
use p224::ecdsa::signature::hazmat::{PrehashSigner, PrehashVerifier};
use p224::ecdsa::{Signature, SigningKey, VerifyingKey};
use p224::elliptic_curve::sec1::ToSec1Point;
use p224::{PublicKey, SecretKey};
use pkcs8::PrivateKeyInfoRef;
use pkcs8::spki::{AlgorithmIdentifierRef, SubjectPublicKeyInfoRef};
use sec1::EcPrivateKey;
use zeroize::Zeroizing;

use super::InvalidKeyError;
use crypto::ecdsa;
use protocol::key::Curve;

/// The length of a scalar or a coordinate in bytes.
pub(in crate::cryptography) const BYTES: usize = 28;

/// A P-224 private key.
pub(in crate::cryptography) struct Private(SecretKey);

/// A P-224 public key.
pub(in crate::cryptography) struct Public(PublicKey);

impl Private {
    pub(super) fn generate() -> Result<Self, InvalidKeyError> {
        let mut scalar = Zeroizing::new([0; BYTES]);
        rand::fill(scalar.as_mut_slice())?;
        // A random scalar exceeds the group order with a probability of only 2^-112, so a failure is not retried.
        SecretKey::from_slice(scalar.as_slice()).map(Self).map_err(|_| InvalidKeyError)
    }

    /// Parses a P-224 key in PKCS #8. If it embeds a curve or a public point, these must match the key.
    pub(in crate::cryptography) fn parse(pkcs8: &[u8]) -> Result<Self, InvalidKeyError> {
        let inner = EcPrivateKey::from_der(PrivateKeyInfoRef::from_der(pkcs8)?.private_key.as_bytes())?;
        // Some encoders omit the scalar's leading zeros, and others add a zero. Strip them all, and pad to `BYTES`.
        let digits = der::asn1::UintRef::new(inner.private_key)?.as_bytes();
        let zeros = vec![0; BYTES.checked_sub(digits.len()).ok_or(InvalidKeyError)?];
        let scalar = Zeroizing::new([&zeros, digits].concat());
        let key = SecretKey::from_slice(&scalar).map_err(|_| InvalidKeyError)?;
        let curve = inner.parameters.and_then(sec1::EcParameters::named_curve);
        let is_own_point = |point| PublicKey::from_sec1_bytes(point).ok() == Some(key.public_key());
        let is_consistent = curve.is_none_or(|curve| curve == crypto::curve::oid(Curve::P224))
            && inner.public_key.is_none_or(is_own_point);
        if is_consistent { Ok(Self(key)) } else { Err(InvalidKeyError) }
    }

    /// Returns PKCS #8 in the form that aws-lc-rs writes for the other curves.
    pub(super) fn pkcs8(&self) -> Result<Zeroizing<Vec<u8>>, InvalidKeyError> {
        let scalar = Zeroizing::new(self.0.to_bytes());
        let point = self.public().point();
        let inner = EcPrivateKey { private_key: &scalar, parameters: None, public_key: Some(&point) };
        let inner = Zeroizing::new(inner.to_der()?);
        let curve = crypto::curve::oid(Curve::P224);
        let algorithm = AlgorithmIdentifierRef { oid: crypto::oid::EC, parameters: Some((&curve).into()) };
        Ok(Zeroizing::new(PrivateKeyInfoRef::new(algorithm, OctetStringRef::new(&inner)?).to_der()?))
    }

    pub(super) fn public(&self) -> Public {
        Public(self.0.public_key())
    }

    /// Signs a hash of [`BYTES`] bytes, and returns the ECDSA signature in DER.
    pub(in crate::cryptography) fn sign(&self, hash: &[u8]) -> Option<Vec<u8>> {
        let signature: Signature = SigningKey::from(&self.0).sign_prehash(hash).ok()?;
        ecdsa::fixed_to_der(&signature.to_bytes())
    }

    /// Returns the ECDH shared secret.
    pub(in crate::cryptography) fn agree(&self, other: &Public) -> Zeroizing<Vec<u8>> {
        let scalar = Zeroizing::new(self.0.to_nonzero_scalar());
        Zeroizing::new(p224::ecdh::diffie_hellman(&*scalar, other.0.as_affine()).raw_secret_bytes().to_vec())
    }
}

impl Public {
    pub(in crate::cryptography) fn from_point(point: &[u8]) -> Result<Self, InvalidKeyError> {
        PublicKey::from_sec1_bytes(point).map(Self).map_err(|_| InvalidKeyError)
    }

    /// Parses a P-224 key in SubjectPublicKeyInfo form.
    pub(in crate::cryptography) fn parse(spki: &[u8]) -> Result<Self, InvalidKeyError> {
        Self::from_point(SubjectPublicKeyInfoRef::from_der(spki)?.subject_public_key.raw_bytes())
    }

    /// Returns the uncompressed point.
    pub(super) fn point(&self) -> Vec<u8> {
        self.0.to_sec1_point(false).as_bytes().to_vec()
    }

    pub(super) fn spki(&self) -> Result<Vec<u8>, InvalidKeyError> {
        let point = self.point();
        let curve = crypto::curve::oid(Curve::P224);
        let algorithm = AlgorithmIdentifierRef { oid: crypto::oid::EC, parameters: Some((&curve).into()) };
        Ok(SubjectPublicKeyInfoRef { algorithm, subject_public_key: BitStringRef::from_bytes(&point)? }
            .to_der()?)
    }

    /// Returns whether `signature`, in DER, is valid for a hash of [`BYTES`] bytes.
    pub(in crate::cryptography) fn verifies(&self, hash: &[u8], signature: &[u8]) -> bool {
        let r_and_s = ecdsa::der_to_fixed(signature, 2 * BYTES);
        let signature = r_and_s.and_then(|bytes| Signature::from_slice(&bytes).ok());
        signature
            .is_some_and(|signature| VerifyingKey::from(&self.0).verify_prehash(hash, &signature).is_ok())
    }
}
