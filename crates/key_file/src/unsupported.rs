//! Detects keys that HSMs do not support. An HSM would refuse them without naming the reason.

use crypto::oid::{DSA, EC, RSA};
use der::asn1::UintRef;
use der::{AnyRef, Decode, Reader};
use pkcs1::{RsaPrivateKeyRef, RsaPublicKeyRef};
use pkcs8::PrivateKeyInfoRef;
use pkcs8::spki::{AlgorithmIdentifierRef, SubjectPublicKeyInfoRef};

/// The reason why HSMs do not support a key. If `openssl` can convert the key, the message says how.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[expect(missing_docs, reason = "the messages say it")]
pub enum UnsupportedKeyError {
    #[error("an RSA key of {0} bits; HSMs take 2048 to 4096")]
    RsaBits(usize),
    #[error("an RSA key whose public exponent HSMs do not take: they take odd ones from 65537 to 2147483647")]
    RsaExponent,
    #[error("a DSA key of {0} bits; HSMs take 2048 and 3072")]
    DsaBits(usize),
    #[error(
        "an EC key whose curve has no name; openssl ec -in KEY -param_enc named_curve -out NEW names it \
         (with -pubin for a public key)"
    )]
    NamelessCurve,
    #[error("an EC key on another curve than P-224, P-256, P-384, P-521 and secp256k1")]
    OtherCurve,
    #[error(
        "an EC key in compressed form; openssl ec -pubin -in KEY -conv_form uncompressed -out NEW expands it"
    )]
    Compressed,
    #[error("not an RSA, EC or DSA key")]
    OtherKind,
}

impl UnsupportedKeyError {
    /// Returns why HSMs do not support a private key in PKCS #8, if that is known.
    #[must_use]
    pub fn of_private_key(pkcs8: &[u8]) -> Option<Self> {
        let key = PrivateKeyInfoRef::from_der(pkcs8).ok()?;
        match key.algorithm.oid {
            RSA => {
                let numbers = RsaPrivateKeyRef::from_der(key.private_key.as_bytes()).ok()?;
                Self::of_rsa(numbers.modulus, numbers.public_exponent)
            }
            // The public point in a private key may be compressed, because the HSM recomputes the point.
            EC => Self::of_curve(&key.algorithm),
            DSA => Self::of_dsa(&key.algorithm),
            _ => Some(Self::OtherKind),
        }
    }

    /// Returns why HSMs do not support a SubjectPublicKeyInfo, if that is known.
    #[must_use]
    pub fn of_public_key(spki: &[u8]) -> Option<Self> {
        let key = SubjectPublicKeyInfoRef::from_der(spki).ok()?;
        let bytes = key.subject_public_key.as_bytes()?;
        match key.algorithm.oid {
            RSA => {
                let numbers = RsaPublicKeyRef::from_der(bytes).ok()?;
                Self::of_rsa(numbers.modulus, numbers.public_exponent)
            }
            EC => Self::of_curve(&key.algorithm).or_else(|| is_compressed(bytes).then_some(Self::Compressed)),
            DSA => Self::of_dsa(&key.algorithm),
            _ => Some(Self::OtherKind),
        }
    }

    fn of_rsa(modulus: UintRef<'_>, exponent: UintRef<'_>) -> Option<Self> {
        let modulus_bits = bit_length(modulus);
        // The odd numbers of 17 to 31 bits are those from 65537 to 2147483647.
        let is_odd = exponent.as_bytes().last().is_some_and(|last| last % 2 == 1);
        if !(2048..=4096).contains(&modulus_bits) {
            Some(Self::RsaBits(modulus_bits))
        } else if !(17..=31).contains(&bit_length(exponent)) || !is_odd {
            Some(Self::RsaExponent)
        } else {
            None
        }
    }

    fn of_curve(algorithm: &AlgorithmIdentifierRef<'_>) -> Option<Self> {
        match algorithm.parameters_oid() {
            Ok(curve) if crypto::curve::named(curve).is_some() => None,
            Ok(_) => Some(Self::OtherCurve),
            Err(_) => Some(Self::NamelessCurve),
        }
    }

    fn of_dsa(algorithm: &AlgorithmIdentifierRef<'_>) -> Option<Self> {
        let prime_bits = |parameters: AnyRef<'_>| {
            parameters.sequence(|reader| -> der::Result<usize> {
                // The parameters are p, q and g. The size of the key is that of p, so the rest is skipped.
                let bits = bit_length(reader.decode()?);
                reader.read_slice(reader.remaining_len())?;
                Ok(bits)
            })
        };
        let bits = prime_bits(algorithm.parameters?).ok()?;
        if [2048, 3072].contains(&bits) { None } else { Some(Self::DsaBits(bits)) }
    }
}

fn is_compressed(point: &[u8]) -> bool {
    matches!(point, [2 | 3, ..])
}

fn bit_length(number: UintRef<'_>) -> usize {
    let zeros = number.as_bytes().first().map_or(0, |first| first.leading_zeros() as usize);
    number.as_bytes().len().saturating_mul(8).saturating_sub(zeros)
}
