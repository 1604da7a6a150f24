//! Signatures and authentication codes. What is signed is hashed here, and an HSM signs the hash.

use aws_lc_rs::digest::Context;
use cryptoki_sys::{
    CK_MECHANISM_TYPE, CK_RSA_PKCS_PSS_PARAMS, CKA_SIGN, CKA_VERIFY, CKM_AES_CMAC, CKM_ECDSA, CKM_ECDSA_SHA1,
    CKM_ECDSA_SHA224, CKM_ECDSA_SHA256, CKM_ECDSA_SHA384, CKM_ECDSA_SHA512, CKM_RSA_PKCS, CKM_RSA_PKCS_PSS,
    CKM_RSA_X_509, CKM_SHA_1_HMAC, CKM_SHA1_RSA_PKCS, CKM_SHA1_RSA_PKCS_PSS, CKM_SHA224_HMAC,
    CKM_SHA224_RSA_PKCS, CKM_SHA224_RSA_PKCS_PSS, CKM_SHA256_HMAC, CKM_SHA256_RSA_PKCS,
    CKM_SHA256_RSA_PKCS_PSS, CKM_SHA384_HMAC, CKM_SHA384_RSA_PKCS, CKM_SHA384_RSA_PKCS_PSS, CKM_SHA512_HMAC,
    CKM_SHA512_RSA_PKCS, CKM_SHA512_RSA_PKCS_PSS,
};

use zeroize::Zeroizing;

use client::Key;
use crypto::ecdsa;
use protocol::SecretBytes;
use protocol::attribute::Attributes;
use protocol::cipher::{Authenticate, MAX_DATA, MacMechanism, VerifyCode};
use protocol::key::{
    Hash, KeyClass, KeyType, MAX_MESSAGE, ParameterSet, Sign, SignMechanism, SignScheme, Signature, Verify,
};

use crate::abi::RawMechanism;
use crate::buffer::count;
use crate::digest;
use crate::error::Error;
use crate::mechanism::{PKCS1_PADDING, mask};
use crate::slot::Slot;
use crate::vendor::{CKM_CLOUDHSM_EDDSA, CKM_CLOUDHSM_EXT_MU_ML_DSA, CKM_CLOUDHSM_ML_DSA};

/// A signature or an authentication code that a session makes or checks.
pub(crate) struct Signing {
    key: Key,
    input: Input,
    /// The length of the signature.
    length: usize,
}

/// The use of a signature that is begun.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    Sign,
    Verify,
}

/// The caller's data.
enum Input {
    /// Data, of any length and in any number of parts. Only its hash goes to an HSM.
    Data(SignMechanism, Box<Context>),
    /// Bytes that the HSM signs as they are, all at once: a hash for the most part.
    Whole(SignScheme, Option<Hash>),
    /// Data that goes to an HSM, which authenticates it.
    Code(MacMechanism, Zeroizing<Vec<u8>>),
}

impl Signing {
    pub(crate) fn begin(
        mechanism: &RawMechanism,
        (object, key): (Key, &Attributes),
        purpose: Purpose,
    ) -> Result<Self, Error> {
        let input = Input::of(mechanism, purpose)?;
        let (key_type, class) = match (&input, purpose) {
            (Input::Code(code, _), _) => (code.key_type(), KeyClass::Secret),
            (Input::Data(SignMechanism { scheme, .. }, _) | Input::Whole(scheme, _), Purpose::Sign) => {
                (scheme.key_type(), KeyClass::Private)
            }
            (Input::Data(SignMechanism { scheme, .. }, _) | Input::Whole(scheme, _), Purpose::Verify) => {
                (scheme.key_type(), KeyClass::Public)
            }
        };
        let is_edwards = matches!(&input, Input::Whole(scheme, _) if scheme.is_ed25519());
        if key.key_type != key_type || key.is_ed25519() != is_edwards {
            return Err(Error::KeyType);
        }
        let (is_allowed, usage) =
            if purpose == Purpose::Sign { (key.sign, CKA_SIGN) } else { (key.verify, CKA_VERIFY) };
        if key.class != class || !is_allowed {
            return Err(Error::NotPermitted.at(usage));
        }
        let length = if let Input::Code(code, _) = &input { code.bytes() } else { length(key)? };
        Ok(Self { key: object, input, length })
    }

    pub(crate) fn length(&self) -> usize {
        self.length
    }

    /// Takes a part of the data.
    pub(crate) fn update(&mut self, part: &[u8]) -> Result<(), Error> {
        match &mut self.input {
            Input::Data(_, hashing) => hashing.update(part),
            Input::Code(_, data) if data.len().saturating_add(part.len()) > MAX_DATA => {
                return Err(Error::DataLength);
            }
            Input::Code(_, data) => data.extend_from_slice(part),
            Input::Whole(..) => return Err(Error::SinglePartOnly),
        }
        Ok(())
    }

    /// Signs all of the data, of which this is the last part.
    pub(crate) fn sign(mut self, slot: &Slot, last: &[u8]) -> Result<Vec<u8>, Error> {
        if let Input::Code(..) = &self.input {
            self.update(last)?;
        }
        let Self { key, input, length } = self;
        let is_raw = matches!(input, Input::Whole(_, None)) || slot.client.settings().allows_weak_ecdsa;
        let (mechanism, hash) = match input {
            Input::Code(mechanism, data) => {
                let data = SecretBytes::new(data);
                return Ok(slot.ask(&[&key], Authenticate { key: key.handle, mechanism, data })?.0);
            }
            input => hashed(input, last, length)?,
        };
        let sign = Sign { handle: key.handle, mechanism, hash };
        let Signature(signature) =
            slot.ask(&[&key], if is_raw { sign.into_raw_ecdsa(length / 2) } else { sign })?;
        let is_der = mechanism.scheme == SignScheme::Ecdsa;
        if is_der { ecdsa::numbers(&signature, length).ok_or(Error::BadReply) } else { Ok(signature) }
    }

    /// Checks a signature of all of the data, of which this is the last part.
    pub(crate) fn verify(mut self, slot: &Slot, last: &[u8], signature: &[u8]) -> Result<(), Error> {
        if signature.len() != self.length {
            return Err(Error::SignatureLength);
        }
        if let Input::Code(..) = &self.input {
            self.update(last)?;
        }
        let Self { key, input, length } = self;
        let (mechanism, hash) = match input {
            Input::Code(mechanism, data) => {
                let (data, code) = (SecretBytes::new(data), signature.to_vec());
                return slot.ask(&[&key], VerifyCode { key: key.handle, mechanism, data, code });
            }
            input => hashed(input, last, length)?,
        };
        let is_der = mechanism.scheme == SignScheme::Ecdsa;
        let signature = if is_der {
            ecdsa::sequence(signature).ok_or(Error::SignatureLength)?
        } else {
            signature.to_vec()
        };
        slot.ask(&[&key], Verify { handle: key.handle, mechanism, hash, signature })
    }
}

impl Input {
    fn of(mechanism: &RawMechanism, purpose: Purpose) -> Result<Self, Error> {
        if let Some(code) = code(mechanism.kind()) {
            return Ok(Self::Code(code, Zeroizing::default()));
        }
        let (scheme, hash) = scheme(mechanism.kind()).ok_or(Error::MechanismInvalid)?;
        if scheme.key_type() == KeyType::MlDsa && mechanism.has_parameter() {
            return Err(Error::parameter("pParameter must be NULL, because a context is not supported"));
        }
        let (scheme, salted) =
            if scheme == SignScheme::RsaPss { pss(mechanism, hash, purpose)? } else { (scheme, None) };
        Ok(match hash {
            Some(hash) => Self::Data(SignMechanism { scheme, hash }, Box::new(digest::begin(hash))),
            None => Self::Whole(scheme, salted),
        })
    }
}

/// The authentication code of a mechanism.
pub(crate) fn code(mechanism: CK_MECHANISM_TYPE) -> Option<MacMechanism> {
    match mechanism {
        CKM_SHA_1_HMAC => Some(MacMechanism::Hmac(Hash::Sha1)),
        CKM_SHA224_HMAC => Some(MacMechanism::Hmac(Hash::Sha224)),
        CKM_SHA256_HMAC => Some(MacMechanism::Hmac(Hash::Sha256)),
        CKM_SHA384_HMAC => Some(MacMechanism::Hmac(Hash::Sha384)),
        CKM_SHA512_HMAC => Some(MacMechanism::Hmac(Hash::Sha512)),
        CKM_AES_CMAC => Some(MacMechanism::AesCmac),
        _ => None,
    }
}

/// The scheme of a mechanism, and its hash, if the library hashes.
fn scheme(mechanism: CK_MECHANISM_TYPE) -> Option<(SignScheme, Option<Hash>)> {
    Some(match mechanism {
        CKM_RSA_X_509 => (SignScheme::RsaRaw, None),
        CKM_RSA_PKCS => (SignScheme::RsaPkcs, None),
        CKM_SHA1_RSA_PKCS => (SignScheme::RsaPkcs, Some(Hash::Sha1)),
        CKM_SHA224_RSA_PKCS => (SignScheme::RsaPkcs, Some(Hash::Sha224)),
        CKM_SHA256_RSA_PKCS => (SignScheme::RsaPkcs, Some(Hash::Sha256)),
        CKM_SHA384_RSA_PKCS => (SignScheme::RsaPkcs, Some(Hash::Sha384)),
        CKM_SHA512_RSA_PKCS => (SignScheme::RsaPkcs, Some(Hash::Sha512)),
        CKM_RSA_PKCS_PSS => (SignScheme::RsaPss, None),
        CKM_SHA1_RSA_PKCS_PSS => (SignScheme::RsaPss, Some(Hash::Sha1)),
        CKM_SHA224_RSA_PKCS_PSS => (SignScheme::RsaPss, Some(Hash::Sha224)),
        CKM_SHA256_RSA_PKCS_PSS => (SignScheme::RsaPss, Some(Hash::Sha256)),
        CKM_SHA384_RSA_PKCS_PSS => (SignScheme::RsaPss, Some(Hash::Sha384)),
        CKM_SHA512_RSA_PKCS_PSS => (SignScheme::RsaPss, Some(Hash::Sha512)),
        CKM_ECDSA => (SignScheme::Ecdsa, None),
        CKM_ECDSA_SHA1 => (SignScheme::Ecdsa, Some(Hash::Sha1)),
        CKM_ECDSA_SHA224 => (SignScheme::Ecdsa, Some(Hash::Sha224)),
        CKM_ECDSA_SHA256 => (SignScheme::Ecdsa, Some(Hash::Sha256)),
        CKM_ECDSA_SHA384 => (SignScheme::Ecdsa, Some(Hash::Sha384)),
        CKM_ECDSA_SHA512 => (SignScheme::Ecdsa, Some(Hash::Sha512)),
        CKM_CLOUDHSM_EDDSA => (SignScheme::Ed25519, None),
        CKM_CLOUDHSM_ML_DSA => (SignScheme::MlDsa, None),
        CKM_CLOUDHSM_EXT_MU_ML_DSA => (SignScheme::MlDsaMu, None),
        _ => return None,
    })
}

/// The hash and the salt that PSS's parameters name. `RsaPss` signs faster, but would verify any salt.
fn pss(
    mechanism: &RawMechanism,
    own: Option<Hash>,
    purpose: Purpose,
) -> Result<(SignScheme, Option<Hash>), Error> {
    let parameters: CK_RSA_PKCS_PSS_PARAMS = mechanism.parameter()?;
    let hash = digest::function(parameters.hashAlg).filter(|hash| own.is_none_or(|own| own == *hash));
    let hash = hash
        .filter(|hash| parameters.mgf == mask(*hash))
        .ok_or_else(|| Error::parameter("hashAlg and mgf must use the hash of the mechanism"))?;
    if purpose == Purpose::Sign && parameters.sLen == count(hash.bytes()) {
        return Ok((SignScheme::RsaPss, Some(hash)));
    }
    let salt = u16::try_from(parameters.sLen).map_err(|_| Error::parameter("sLen is too long"))?;
    Ok((SignScheme::RsaPssWithSalt(salt), Some(hash)))
}

/// Hashes the data, and says how the HSM signs it. `length` is that of the signature.
fn hashed(input: Input, last: &[u8], length: usize) -> Result<(SignMechanism, Vec<u8>), Error> {
    let (mechanism, value) = match input {
        Input::Data(mechanism, mut hashing) => {
            hashing.update(last);
            (mechanism, hashing.finish().as_ref().to_vec())
        }
        Input::Whole(scheme, Some(hash)) => (SignMechanism { scheme, hash }, last.to_vec()),
        Input::Whole(SignScheme::Ecdsa, None) => return as_hash(last, length / 2),
        Input::Whole(SignScheme::RsaPkcs, None) if last.len().saturating_add(PKCS1_PADDING) > length => {
            return Err(Error::DataLength);
        }
        Input::Whole(SignScheme::RsaPkcs, None) => return Ok(digest_info(last)),
        Input::Whole(SignScheme::Ed25519 | SignScheme::MlDsa, None) if last.len() > MAX_MESSAGE => {
            return Err(Error::DataLength);
        }
        Input::Whole(scheme @ SignScheme::MlDsaMu, None) => {
            (SignMechanism { scheme, hash: Hash::Sha512 }, last.to_vec())
        }
        // The HSM ignores the function.
        Input::Whole(scheme @ (SignScheme::Ed25519 | SignScheme::MlDsa), None) => {
            return Ok((SignMechanism { scheme, hash: Hash::Sha512 }, last.to_vec()));
        }
        Input::Whole(scheme, None) => {
            // Programs may leave out zeros in front.
            let zeros = length.checked_sub(last.len()).ok_or(Error::DataLength)?;
            // Nothing is hashed: the HSM ignores the function.
            return Ok((SignMechanism { scheme, hash: Hash::Sha256 }, [&vec![0; zeros], last].concat()));
        }
        Input::Code(..) => return Err(Error::MechanismInvalid),
    };
    if value.len() == mechanism.hash.bytes() { Ok((mechanism, value)) } else { Err(Error::DataLength) }
}

/// A hash of any length as one of a length that HSMs know. ECDSA takes the leftmost bits, as many as the order of the curve
/// has, as a number: zeros in front do not change it, nor does what is cut off.
fn as_hash(data: &[u8], order: usize) -> Result<(SignMechanism, Vec<u8>), Error> {
    let number = data.get(..order).unwrap_or(data);
    let hashes = HASHES.iter().map(|(hash, _)| *hash).filter(|hash| hash.bytes() <= order);
    let hash = hashes.min_by_key(|hash| hash.bytes().checked_sub(number.len()).unwrap_or(usize::MAX));
    let hash =
        hash.filter(|hash| hash.bytes() >= number.len() && !data.is_empty()).ok_or(Error::DataLength)?;
    let zeros = hash.bytes().saturating_sub(number.len());
    Ok((SignMechanism { scheme: SignScheme::Ecdsa, hash }, [&vec![0; zeros], number].concat()))
}

/// The bytes that PKCS #1 v1.5 puts in front of a hash.
const HASHES: [(Hash, &[u8]); 5] = [
    (Hash::Sha1, b"\x30\x21\x30\x09\x06\x05\x2b\x0e\x03\x02\x1a\x05\x00\x04\x14"),
    (Hash::Sha224, b"\x30\x2d\x30\x0d\x06\x09\x60\x86\x48\x01\x65\x03\x04\x02\x04\x05\x00\x04\x1c"),
    (Hash::Sha256, b"\x30\x31\x30\x0d\x06\x09\x60\x86\x48\x01\x65\x03\x04\x02\x01\x05\x00\x04\x20"),
    (Hash::Sha384, b"\x30\x41\x30\x0d\x06\x09\x60\x86\x48\x01\x65\x03\x04\x02\x02\x05\x00\x04\x30"),
    (Hash::Sha512, b"\x30\x51\x30\x0d\x06\x09\x60\x86\x48\x01\x65\x03\x04\x02\x03\x05\x00\x04\x40"),
];

/// A hash out of its DigestInfo. Programs may sign other bytes, too, which takes HSMs longer.
fn digest_info(data: &[u8]) -> (SignMechanism, Vec<u8>) {
    let strip = |(hash, prefix): &(Hash, &[u8])| {
        let value = data.strip_prefix(*prefix).filter(|value| value.len() == hash.bytes())?;
        Some((SignMechanism { scheme: SignScheme::RsaPkcs, hash: *hash }, value.to_vec()))
    };
    let any = SignMechanism { scheme: SignScheme::RsaPkcsAny, hash: Hash::Sha256 };
    HASHES.iter().find_map(strip).unwrap_or_else(|| (any, data.to_vec()))
}

/// The length of a signature: an RSA key's modulus, or two numbers as long as the curve's order.
fn length(key: &Attributes) -> Result<usize, Error> {
    if key.key_type == KeyType::MlDsa {
        return Ok(match ParameterSet::of_length(key.value_len).ok_or(Error::KeyType)? {
            ParameterSet::MlDsa44 => 2420,
            ParameterSet::MlDsa65 => 3309,
            ParameterSet::MlDsa87 => 4627,
        });
    }
    let bits = key.modulus_bits.and_then(|bits| usize::try_from(bits).ok()).ok_or(Error::KeyType)?;
    let bytes = bits.div_ceil(8);
    Ok(if key.key_type == KeyType::Ec { bytes.saturating_mul(2) } else { bytes })
}
