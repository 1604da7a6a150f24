//! Turns the data of a signature or MAC into the bytes that an HSM takes.

use aws_lc_rs::digest::Context;
use zeroize::Zeroizing;

use crate::input_error::InputError;
use protocol::SecretBytes;
use protocol::cipher::{MAX_DATA, MacMechanism};
use protocol::key::{Hash, MAX_MESSAGE, SignMechanism, SignScheme};

/// The fewest bytes that PKCS #1 v1.5 adds to what it signs or encrypts.
pub(super) const PKCS1_PADDING: usize = 11;

/// The DigestInfo prefix that PKCS #1 v1.5 puts in front of each hash (RFC 8017, section 9.2).
const DIGEST_INFO_PREFIXES: [(Hash, &[u8]); 5] = [
    (Hash::Sha1, b"\x30\x21\x30\x09\x06\x05\x2b\x0e\x03\x02\x1a\x05\x00\x04\x14"),
    (Hash::Sha224, b"\x30\x2d\x30\x0d\x06\x09\x60\x86\x48\x01\x65\x03\x04\x02\x04\x05\x00\x04\x1c"),
    (Hash::Sha256, b"\x30\x31\x30\x0d\x06\x09\x60\x86\x48\x01\x65\x03\x04\x02\x01\x05\x00\x04\x20"),
    (Hash::Sha384, b"\x30\x41\x30\x0d\x06\x09\x60\x86\x48\x01\x65\x03\x04\x02\x02\x05\x00\x04\x30"),
    (Hash::Sha512, b"\x30\x51\x30\x0d\x06\x09\x60\x86\x48\x01\x65\x03\x04\x02\x03\x05\x00\x04\x40"),
];

/// The algorithm of a signature or MAC, and the form of its data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SignatureAlgorithm {
    /// The client hashes the data, which may have any length and any number of parts. An HSM signs the digest.
    Hashed(SignScheme, Hash),
    /// The data is a digest that the caller has computed with this function.
    Prehashed(SignScheme, Hash),
    /// The data is signed as it is: a DigestInfo or other bytes for PKCS #1 v1.5, a number for raw RSA, a digest of any
    /// length for ECDSA (at most 64 bytes with P-521), the message for Ed25519 and ML-DSA, or the 64-byte message
    /// representative µ of ML-DSA (FIPS 204).
    Raw(SignScheme),
    /// A MAC over at most 16 KiB of data, in any number of parts.
    Mac(MacMechanism),
}

/// The data that an operation has received so far.
#[derive(Clone)]
pub(super) enum Message {
    Hashing(SignMechanism, Box<Context>),
    Prehashed(SignMechanism),
    Raw(SignScheme),
    Mac(MacMechanism, Zeroizing<Vec<u8>>),
}

/// The complete input of an HSM's operation.
pub(super) enum Payload {
    Signature(SignMechanism, Vec<u8>),
    Mac(MacMechanism, SecretBytes),
}

impl Message {
    pub(super) fn new(algorithm: SignatureAlgorithm) -> Self {
        match algorithm {
            SignatureAlgorithm::Hashed(scheme, hash) => {
                let context = Context::new(crypto::digest::algorithm(hash));
                Self::Hashing(SignMechanism { scheme, hash }, Box::new(context))
            }
            SignatureAlgorithm::Prehashed(scheme, hash) => Self::Prehashed(SignMechanism { scheme, hash }),
            SignatureAlgorithm::Raw(scheme) => Self::Raw(scheme),
            SignatureAlgorithm::Mac(mechanism) => Self::Mac(mechanism, Zeroizing::default()),
        }
    }

    pub(super) fn update(&mut self, part: &[u8]) -> Result<(), InputError> {
        match self {
            Self::Hashing(_, context) => context.update(part),
            Self::Mac(_, data) => append(data, part)?,
            Self::Prehashed(_) | Self::Raw(_) => return Err(InputError::SinglePartOnly),
        }
        Ok(())
    }

    /// Adds the last part, and returns the input for the HSM. `signature_len` is the length of the key's signatures,
    /// from which the size of an RSA modulus or of a curve's order follows.
    pub(super) fn finish(self, last: &[u8], signature_len: usize) -> Result<Payload, InputError> {
        match self {
            Self::Hashing(mechanism, mut context) => {
                context.update(last);
                Ok(Payload::Signature(mechanism, context.finish().as_ref().to_vec()))
            }
            Self::Prehashed(mechanism) if last.len() == mechanism.hash.bytes() => {
                Ok(Payload::Signature(mechanism, last.to_vec()))
            }
            Self::Prehashed(_) => Err(InputError::DataLength),
            Self::Raw(scheme) => raw_payload(scheme, last, signature_len),
            Self::Mac(mechanism, mut data) => {
                append(&mut data, last)?;
                Ok(Payload::Mac(mechanism, SecretBytes::new(data)))
            }
        }
    }
}

/// Returns a big-endian number with leading zeros up to `length`, or `None` if it is longer.
pub(super) fn left_pad(number: &[u8], length: usize) -> Option<Vec<u8>> {
    Some([&vec![0; length.checked_sub(number.len())?], number].concat())
}

fn append(data: &mut Vec<u8>, part: &[u8]) -> Result<(), InputError> {
    if data.len().saturating_add(part.len()) > MAX_DATA {
        return Err(InputError::DataLength);
    }
    data.extend_from_slice(part);
    Ok(())
}

/// Returns the input for [`SignatureAlgorithm::Raw`].
///
/// The caller has named no hash function, but every request must name one. If the scheme takes no digest, the HSM
/// ignores the hash function, so the choice here is arbitrary. Only Ed25519ph requires SHA-512.
fn raw_payload(scheme: SignScheme, data: &[u8], signature_len: usize) -> Result<Payload, InputError> {
    let with_hash = |hash, data| Payload::Signature(SignMechanism { scheme, hash }, data);
    let payload = match scheme {
        SignScheme::Ecdsa => ecdsa_digest(data, signature_len / 2),
        SignScheme::RsaPkcs | SignScheme::RsaPkcsAny => {
            (data.len().saturating_add(PKCS1_PADDING) <= signature_len).then(|| pkcs1_payload(data))
        }
        SignScheme::RsaRaw => left_pad(data, signature_len).map(|number| with_hash(Hash::Sha256, number)),
        SignScheme::Ed25519 | SignScheme::MlDsa => {
            (data.len() <= MAX_MESSAGE).then(|| with_hash(Hash::Sha512, data.to_vec()))
        }
        SignScheme::MlDsaMu | SignScheme::Ed25519ph => {
            (data.len() == Hash::Sha512.bytes()).then(|| with_hash(Hash::Sha512, data.to_vec()))
        }
        SignScheme::RsaPss | SignScheme::RsaPssWithSalt(_) | SignScheme::Dsa => {
            return Err(InputError::Parameter("this signature scheme needs a hash function"));
        }
    };
    payload.ok_or(InputError::DataLength)
}

/// Converts a digest of any length to the length of a hash function that HSMs know. Returns `None` if the digest is
/// empty, or if no hash function fits. `order_len` is the length of the curve's order in bytes.
///
/// ECDSA takes the leftmost bits of the digest, as many as the curve's order has, and reads them as a number. So
/// neither leading zeros nor truncation to the order's length change the signature. For P-256, a digest of 48 bytes is
/// cut to 32 and labelled SHA-256, and a digest of 16 bytes is padded to 20 and labelled SHA-1.
fn ecdsa_digest(digest: &[u8], order_len: usize) -> Option<Payload> {
    let number = digest.get(..order_len).unwrap_or(digest);
    // The table is ordered by length, so this finds the shortest hash that holds the number and fits in the order.
    let mut hashes = DIGEST_INFO_PREFIXES.iter().map(|(hash, _)| *hash);
    let hash = hashes.find(|hash| (number.len()..=order_len).contains(&hash.bytes()))?;
    let padded = left_pad(number, hash.bytes()).filter(|_| !digest.is_empty())?;
    Some(Payload::Signature(SignMechanism { scheme: SignScheme::Ecdsa, hash }, padded))
}

/// Returns the input for a PKCS #1 v1.5 signature of `data`. If `data` is a DigestInfo, only its digest is sent. Other
/// data is sent whole, with the scheme `RsaPkcsAny`, which HSMs sign more slowly.
fn pkcs1_payload(data: &[u8]) -> Payload {
    let extract = |(hash, prefix): &(Hash, &[u8])| {
        let digest = data.strip_prefix(*prefix).filter(|digest| digest.len() == hash.bytes())?;
        Some(Payload::Signature(SignMechanism { scheme: SignScheme::RsaPkcs, hash: *hash }, digest.to_vec()))
    };
    let any = SignMechanism { scheme: SignScheme::RsaPkcsAny, hash: Hash::Sha256 };
    DIGEST_INFO_PREFIXES.iter().find_map(extract).unwrap_or_else(|| Payload::Signature(any, data.to_vec()))
}
