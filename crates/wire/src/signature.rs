//! Verifies the signatures on certificates. Every algorithm that AWS allows for a trusted CA's certificate is
//! supported, and so is Ed25519.

use aws_lc_rs::digest::{self, Algorithm, Digest, SHA224, SHA256, SHA384, SHA512};
use aws_lc_rs::signature::{
    ECDSA_P256_SHA256_ASN1, ECDSA_P384_SHA384_ASN1, ECDSA_P521_SHA512_ASN1, ED25519,
    RSA_PKCS1_2048_8192_SHA256, RSA_PKCS1_2048_8192_SHA384, RSA_PKCS1_2048_8192_SHA512, UnparsedPublicKey,
    VerificationAlgorithm,
};
use rsa::pkcs1::DecodeRsaPublicKey;
use rsa::sha2::{Sha224, Sha256, Sha384, Sha512};
use rsa::traits::SignatureScheme;
use rsa::{Pkcs1v15Sign, Pss};
use x509_parser::asn1_rs::Tag;
use x509_parser::certificate::X509Certificate;
use x509_parser::prelude::FromDer;
use x509_parser::public_key::RSAPublicKey;
use x509_parser::signature_algorithm::RsaSsaPssParams;
use x509_parser::x509::{AlgorithmIdentifier, SubjectPublicKeyInfo};

use super::trust_error::TrustError;

/// The type of a certificate's public key.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[expect(missing_docs, reason = "the error messages describe the variants")]
pub enum KeyAlgorithm {
    /// An RSA key, with the modulus size in bits.
    #[error("RSA-{0}")]
    Rsa(usize),
    #[error("P-256")]
    P256,
    #[error("P-384")]
    P384,
    #[error("P-521")]
    P521,
    #[error("Ed25519")]
    Ed25519,
    /// Any other key, with the OID of its curve or algorithm.
    #[error("of type {0}")]
    Other(String),
}

#[derive(Clone, Copy)]
enum Hash {
    Sha224,
    Sha256,
    Sha384,
    Sha512,
}

/// The signature algorithm that a certificate names.
enum Scheme {
    Pkcs1(Hash),
    /// RSASSA-PSS, with the salt length.
    Pss(Hash, usize),
    Ecdsa(Hash),
    Ed25519,
}

// The OIDs of algorithms.
const RSA: &str = "1.2.840.113549.1.1.1";
const RSA_PSS: &str = "1.2.840.113549.1.1.10";
const MGF1: &str = "1.2.840.113549.1.1.8";
const EC: &str = "1.2.840.10045.2.1";
const EDWARDS_25519: &str = "1.3.101.112";

impl KeyAlgorithm {
    /// Returns the type of a key.
    #[must_use]
    pub fn of(key: &SubjectPublicKeyInfo<'_>) -> Self {
        let algorithm = key.algorithm.algorithm.to_id_string();
        // The parameters of an EC key are the OID of its curve, but those of an RSA key are NULL. The tag is checked
        // first, because `as_oid` ignores it.
        let parameters = key.algorithm.parameters.as_ref().filter(|parameters| parameters.tag() == Tag::Oid);
        let curve = parameters.and_then(|parameters| Some(parameters.as_oid().ok()?.to_id_string()));
        match (algorithm.as_str(), curve.as_deref()) {
            (RSA | RSA_PSS, None) => Self::Rsa(modulus_bits(&key.subject_public_key.data)),
            (EC, Some("1.2.840.10045.3.1.7")) => Self::P256,
            (EC, Some("1.3.132.0.34")) => Self::P384,
            (EC, Some("1.3.132.0.35")) => Self::P521,
            (EDWARDS_25519, None) => Self::Ed25519,
            _ => Self::Other(curve.unwrap_or(algorithm)),
        }
    }
}

/// Verifies the signature on a certificate with the issuer's public key.
///
/// # Errors
///
/// Returns [`TrustError::Signature`] or [`TrustError::Algorithm`].
pub fn check_signature(
    key: &SubjectPublicKeyInfo<'_>,
    certificate: &X509Certificate<'_>,
) -> Result<(), TrustError> {
    let identifier = &certificate.signature_algorithm;
    let unsupported = || TrustError::Algorithm(identifier.algorithm.to_id_string());
    let signed = SignedMessage {
        key: &key.subject_public_key.data,
        message: certificate.tbs_certificate.as_ref(),
        signature: &certificate.signature_value.data,
    };

    let is_valid = match (scheme(identifier).ok_or_else(unsupported)?, KeyAlgorithm::of(key)) {
        (Scheme::Pkcs1(hash), KeyAlgorithm::Rsa(2048..=8192)) => signed.verify_pkcs1(hash),
        (Scheme::Pss(hash, salt), KeyAlgorithm::Rsa(2048..=8192)) => signed.verify_pss(hash, salt),
        (Scheme::Ecdsa(hash), KeyAlgorithm::P256) => {
            signed.verify_ecdsa(hash, &ECDSA_P256_SHA256_ASN1, &SHA256)
        }
        (Scheme::Ecdsa(hash), KeyAlgorithm::P384) => {
            signed.verify_ecdsa(hash, &ECDSA_P384_SHA384_ASN1, &SHA384)
        }
        (Scheme::Ecdsa(hash), KeyAlgorithm::P521) => {
            signed.verify_ecdsa(hash, &ECDSA_P521_SHA512_ASN1, &SHA512)
        }
        (Scheme::Ed25519, KeyAlgorithm::Ed25519) => signed.verify_with(&ED25519),
        // The key is too weak, or cannot have made such a signature.
        _ => false,
    };
    if is_valid { Ok(()) } else { Err(TrustError::Signature) }
}

/// Returns the scheme that an algorithm identifier names, or `None` if it is not supported.
fn scheme(identifier: &AlgorithmIdentifier<'_>) -> Option<Scheme> {
    Some(match identifier.algorithm.to_id_string().as_str() {
        "1.2.840.113549.1.1.14" => Scheme::Pkcs1(Hash::Sha224),
        "1.2.840.113549.1.1.11" => Scheme::Pkcs1(Hash::Sha256),
        "1.2.840.113549.1.1.12" => Scheme::Pkcs1(Hash::Sha384),
        "1.2.840.113549.1.1.13" => Scheme::Pkcs1(Hash::Sha512),
        "1.2.840.10045.4.3.1" => Scheme::Ecdsa(Hash::Sha224),
        "1.2.840.10045.4.3.2" => Scheme::Ecdsa(Hash::Sha256),
        "1.2.840.10045.4.3.3" => Scheme::Ecdsa(Hash::Sha384),
        "1.2.840.10045.4.3.4" => Scheme::Ecdsa(Hash::Sha512),
        RSA_PSS => pss(&RsaSsaPssParams::try_from(identifier.parameters.as_ref()?).ok()?)?,
        EDWARDS_25519 => Scheme::Ed25519,
        _ => return None,
    })
}

/// Parses PSS parameters. The mask function must be MGF1 with the message's hash, as RFC 4055 recommends.
fn pss(parameters: &RsaSsaPssParams<'_>) -> Option<Scheme> {
    let hash = match parameters.hash_algorithm_oid().to_id_string().as_str() {
        "2.16.840.1.101.3.4.2.4" => Hash::Sha224,
        "2.16.840.1.101.3.4.2.1" => Hash::Sha256,
        "2.16.840.1.101.3.4.2.2" => Hash::Sha384,
        "2.16.840.1.101.3.4.2.3" => Hash::Sha512,
        _ => return None,
    };
    let mask = parameters.mask_gen_algorithm().ok()?;
    let is_mgf1_with_same_hash =
        mask.mgf.to_id_string() == MGF1 && mask.hash == *parameters.hash_algorithm_oid();
    let salt = u16::try_from(parameters.salt_length()).ok()?;
    // RFC 4055 allows only the value 1 in the trailer field.
    (is_mgf1_with_same_hash && parameters.trailer_field() == 1).then_some(Scheme::Pss(hash, salt.into()))
}

/// Returns the size of the modulus of a PKCS #1 public key, or 0 if the key cannot be parsed.
fn modulus_bits(key: &[u8]) -> usize {
    let Ok((_, key)) = RSAPublicKey::from_der(key) else { return 0 };
    let mut significant_bytes = key.modulus.iter().copied().skip_while(|byte| *byte == 0);
    let first = significant_bytes.next().unwrap_or_default();
    let bits_of_first = usize::try_from(u8::BITS.saturating_sub(first.leading_zeros())).unwrap_or_default();
    significant_bytes.count().saturating_mul(8).saturating_add(bits_of_first)
}

/// A signature to verify, with its message and the signer's public key.
///
/// AWS-LC verifies most signatures. The `rsa` crate verifies RSA with SHA-224, which AWS-LC lacks, and all PSS
/// signatures, because AWS-LC does not accept OpenSSL's default salt length.
struct SignedMessage<'a> {
    key: &'a [u8],
    message: &'a [u8],
    signature: &'a [u8],
}

impl SignedMessage<'_> {
    fn verify_pkcs1(&self, hash: Hash) -> bool {
        match hash {
            Hash::Sha224 => self.verify_with_rsa_crate(hash, Pkcs1v15Sign::new::<Sha224>()),
            Hash::Sha256 => self.verify_with(&RSA_PKCS1_2048_8192_SHA256),
            Hash::Sha384 => self.verify_with(&RSA_PKCS1_2048_8192_SHA384),
            Hash::Sha512 => self.verify_with(&RSA_PKCS1_2048_8192_SHA512),
        }
    }

    fn verify_pss(&self, hash: Hash, salt: usize) -> bool {
        match hash {
            Hash::Sha224 => self.verify_with_rsa_crate(hash, Pss::<Sha224>::new_with_salt(salt)),
            Hash::Sha256 => self.verify_with_rsa_crate(hash, Pss::<Sha256>::new_with_salt(salt)),
            Hash::Sha384 => self.verify_with_rsa_crate(hash, Pss::<Sha384>::new_with_salt(salt)),
            Hash::Sha512 => self.verify_with_rsa_crate(hash, Pss::<Sha512>::new_with_salt(salt)),
        }
    }

    /// Verifies an ECDSA signature with any hash.
    ///
    /// AWS-LC pairs each curve with only some hashes, and `curve_hash` is the hash that belongs to `curve`. The digest
    /// is therefore resized and passed off as a digest of `curve_hash`. This does not change the result, because ECDSA
    /// treats a digest as an integer, truncated to the curve's size. For P-384, a SHA-256 digest gets 16 leading zero
    /// bytes, and a SHA-512 digest loses its last 16 bytes.
    fn verify_ecdsa(
        &self,
        hash: Hash,
        curve: &'static dyn VerificationAlgorithm,
        curve_hash: &'static Algorithm,
    ) -> bool {
        let digest = self.digest(hash);
        let mut resized = vec![0; curve_hash.output_len().saturating_sub(digest.as_ref().len())];
        resized.extend(digest.as_ref().iter().take(curve_hash.output_len()));
        let key = UnparsedPublicKey::new(curve, self.key);
        Digest::import_less_safe(&resized, curve_hash)
            .and_then(|digest| key.verify_digest(&digest, self.signature))
            .is_ok()
    }

    fn verify_with(&self, algorithm: &'static dyn VerificationAlgorithm) -> bool {
        UnparsedPublicKey::new(algorithm, self.key).verify(self.message, self.signature).is_ok()
    }

    fn verify_with_rsa_crate(&self, hash: Hash, scheme: impl SignatureScheme) -> bool {
        let key = rsa::PublicKey::from_pkcs1_der(self.key);
        key.is_ok_and(|key| key.verify(scheme, self.digest(hash).as_ref(), self.signature).is_ok())
    }

    fn digest(&self, hash: Hash) -> Digest {
        let algorithm = match hash {
            Hash::Sha224 => &SHA224,
            Hash::Sha256 => &SHA256,
            Hash::Sha384 => &SHA384,
            Hash::Sha512 => &SHA512,
        };
        digest::digest(algorithm, self.message)
    }
}
