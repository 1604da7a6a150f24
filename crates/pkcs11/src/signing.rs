//! Signatures and authentication codes. What is signed is hashed here, and an HSM signs the hash.

use aws_lc_rs::digest::Context;
use cryptoki_sys::{CK_EDDSA_PARAMS, CK_FALSE, CK_RSA_PKCS_PSS_PARAMS, CK_TRUE, CKA_SIGN, CKA_VERIFY};
use zeroize::Zeroizing;

use client::Key;
use crypto::{digest, ecdsa};
use protocol::SecretBytes;
use protocol::attribute::Attributes;
use protocol::cipher::{Authenticate, MAX_DATA, MacMechanism, VerifyCode};
use protocol::key::{
    Hash, KeyClass, KeyType, MAX_MESSAGE, ParameterSet, Sign, SignMechanism, SignScheme, Signature, Verify,
};
use protocol::restriction::Rule;

use crate::abi::RawMechanism;
use crate::error::Error;
use crate::parameters::{PKCS1_PADDING, rsa_hash};
use crate::slot::Slot;

/// How data is signed or authenticated.
#[derive(Clone, Copy)]
pub(crate) enum SignatureAlgorithm {
    /// The library hashes the data with this function, and an HSM signs the hash.
    Hashed(SignScheme, Hash),
    /// An HSM signs the caller's bytes, which are a hash of this function if one is named.
    Whole(SignScheme, Option<Hash>),
    Mac(MacMechanism),
}

impl SignatureAlgorithm {
    /// Parses `CK_RSA_PKCS_PSS_PARAMS`, for a mechanism that hashes with `own` or not at all.
    pub(crate) fn pss(raw: &RawMechanism, own: Option<Hash>) -> Result<Self, Error> {
        let CK_RSA_PKCS_PSS_PARAMS { hashAlg: hash, mgf, sLen: salt } = raw.parameter()?;
        let hash = rsa_hash(hash, mgf)?;
        let salt = u16::try_from(salt).map_err(|_| Error::parameter("sLen is too long"))?;
        let scheme = SignScheme::RsaPssWithSalt(salt);
        match own {
            None => Ok(Self::Whole(scheme, Some(hash))),
            Some(own) if own == hash => Ok(Self::Hashed(scheme, hash)),
            Some(_) => Err(Error::parameter("hashAlg and mgf must use the hash of the mechanism")),
        }
    }

    /// Parses the optional `CK_EDDSA_PARAMS`.
    pub(crate) fn eddsa(slot: &Slot, raw: &RawMechanism) -> Result<Self, Error> {
        let pure = Self::Whole(SignScheme::Ed25519, None);
        if !raw.has_parameter() {
            return Ok(pure);
        }
        let parameters: CK_EDDSA_PARAMS = raw.parameter()?;
        match (parameters.phFlag, parameters.ulContextDataLen) {
            (_, 1..) => {
                Err(Error::parameter("ulContextDataLen must be 0, because a context is not supported"))
            }
            (CK_TRUE, 0) => Ok(Self::Hashed(SignScheme::Ed25519ph, Hash::Sha512)),
            (CK_FALSE, 0) => {
                let refusal = Error::parameter("pParameter must be NULL unless phFlag is true");
                slot.enforce(Rule::RedundantParameter, refusal).map(|()| pure)
            }
            _ => Err(Error::parameter("phFlag must be CK_TRUE or CK_FALSE")),
        }
    }
}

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
        algorithm: SignatureAlgorithm,
        (object, key): (Key, &Attributes),
        purpose: Purpose,
    ) -> Result<Self, Error> {
        let half = if purpose == Purpose::Sign { KeyClass::Private } else { KeyClass::Public };
        let (key_type, class, is_edwards) = match algorithm {
            SignatureAlgorithm::Mac(mac) => (mac.key_type(), KeyClass::Secret, false),
            SignatureAlgorithm::Hashed(scheme, _) | SignatureAlgorithm::Whole(scheme, _) => {
                (scheme.key_type(), half, scheme.is_ed25519())
            }
        };
        if key.key_type != key_type || key.is_ed25519() != is_edwards {
            return Err(Error::KeyType);
        }
        let (is_allowed, usage) =
            if purpose == Purpose::Sign { (key.sign, CKA_SIGN) } else { (key.verify, CKA_VERIFY) };
        if key.class != class || !is_allowed {
            return Err(Error::NotPermitted.at(usage));
        }
        let input = Input::of(algorithm);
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
        let is_raw = matches!(input, Input::Whole(_, None));
        let (mut mechanism, hash) = match input {
            Input::Code(mechanism, data) => {
                let data = SecretBytes::new(data);
                return Ok(slot.ask(&[&key], Authenticate { key: key.handle, mechanism, data })?.0);
            }
            input => hashed(input, last, length)?,
        };
        // `RsaPss` signs faster, but would verify any salt.
        if matches!(mechanism.scheme, SignScheme::RsaPssWithSalt(salt) if usize::from(salt) == mechanism.hash.bytes())
        {
            mechanism.scheme = SignScheme::RsaPss;
        }
        let sign = Sign { handle: key.handle, mechanism, hash };
        let order = length / 2;
        let sign =
            if is_raw { sign.into_raw_ecdsa(order) } else { slot.restrictions().check_hash(sign, order)? };
        let Signature(signature) = slot.ask(&[&key], sign)?;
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
    fn of(algorithm: SignatureAlgorithm) -> Self {
        match algorithm {
            SignatureAlgorithm::Hashed(scheme, hash) => {
                Self::Data(SignMechanism { scheme, hash }, Box::new(Context::new(digest::algorithm(hash))))
            }
            SignatureAlgorithm::Whole(scheme, hash) => Self::Whole(scheme, hash),
            SignatureAlgorithm::Mac(mac) => Self::Code(mac, Zeroizing::default()),
        }
    }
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
