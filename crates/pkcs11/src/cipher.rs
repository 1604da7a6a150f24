//! Encryption and decryption of data. All of it goes through an HSM.

use cryptoki_sys::{CK_AES_CTR_PARAMS, CKA_DECRYPT, CKA_ENCRYPT};

use client::Key;
use crypto::sealing::{OneTimeKey, Recipient};
use protocol::SecretBytes;
use protocol::attribute::Attributes;
use protocol::cipher::{CipherMechanism, Decrypt, Encrypt, MAX_DATA};
use protocol::key::KeyType;
use protocol::wrap::WrappedBytes;

use crate::abi::{IV, IvBuffer};
pub(crate) use crate::blocks::Way;
use crate::blocks::{Blocks, End};
use crate::error::Error;
use crate::parameters::{GcmParameters, PKCS1_PADDING};
use crate::slot::Slot;

/// How data is encrypted.
#[derive(Clone)]
pub(crate) enum CipherMode {
    Gcm(GcmParameters),
    /// ECB or CBC.
    Block(CipherMechanism, End),
    /// AES-CTR from this counter block, for at most so many blocks.
    Counter([u8; 16], u128),
    Rsa(CipherMechanism),
}

impl CipherMode {
    /// HSMs count in all 128 bits. That gives the same blocks as a shorter counter until this overflows, which is an error.
    pub(crate) fn counter(
        CK_AES_CTR_PARAMS { ulCounterBits: bits, cb }: CK_AES_CTR_PARAMS,
    ) -> Result<Self, Error> {
        match bits {
            128 => Ok(Self::Counter(cb, u128::MAX)),
            1..128 => Ok(Self::Counter(cb, (1 << bits) - u128::from_be_bytes(cb) % (1 << bits))),
            _ => Err(Error::parameter("ulCounterBits must be 1 to 128")),
        }
    }
}

/// A key that a session encrypts or decrypts with.
#[derive(Clone)]
pub(crate) struct Cipher {
    key: Key,
    way: Way,
    kind: Kind,
}

#[derive(Clone)]
enum Kind {
    /// All data in one call.
    Whole(CipherMechanism, Iv, Length),
    /// Any number of parts.
    Parts(Blocks),
}

/// Where the IV of AES-GCM is, which the HSM draws.
#[derive(Clone, Copy)]
enum Iv {
    None,
    /// In front of the encrypted bytes.
    InFront,
    /// To be written to the caller's parameters.
    Wanted(IvBuffer),
    /// Copied from the caller's parameters.
    Given([u8; IV]),
}

/// How long the encrypted data is.
#[derive(Clone, Copy)]
enum Length {
    /// Longer by so many bytes.
    Longer(usize),
    /// As long as the modulus.
    Modulus(usize),
}

impl Cipher {
    pub(crate) fn begin(
        mode: CipherMode,
        (object, key): (Key, &Attributes),
        way: Way,
    ) -> Result<Self, Error> {
        let kind = match mode {
            CipherMode::Gcm(parameters) => Kind::gcm(parameters, way)?,
            CipherMode::Block(mechanism, end) => Kind::Parts(Blocks::new(mechanism, end, way)),
            CipherMode::Counter(first, blocks) => {
                Kind::Parts(Blocks::new(CipherMechanism::AesCtr(first), End::Bare, way).at_most(blocks))
            }
            CipherMode::Rsa(mechanism) => {
                Kind::Whole(mechanism, Iv::None, Length::Modulus(key.modulus.as_ref().map_or(0, Vec::len)))
            }
        };
        let cipher = Self { key: object, way, kind };
        if key.key_type != cipher.key_type() {
            return Err(Error::KeyType);
        }
        let (is_allowed, usage) =
            if way == Way::Encrypt { (key.encrypt, CKA_ENCRYPT) } else { (key.decrypt, CKA_DECRYPT) };
        if is_allowed { Ok(cipher) } else { Err(Error::NotPermitted.at(usage)) }
    }

    /// The most bytes that come out if this is all of the data.
    pub(crate) fn length_of_all(&self, data: &[u8]) -> Result<usize, Error> {
        match (&self.kind, self.way) {
            (Kind::Parts(blocks), _) => Ok(blocks
                .length_of(data.len())
                .saturating_add(blocks.length_of_rest().max(data.len() % blocks.mechanism().block()))),
            (_, Way::Encrypt) if data.len() > MAX_DATA => Err(Error::DataLength),
            (Kind::Whole(mechanism, _, Length::Modulus(modulus)), Way::Encrypt) => {
                let is_room = data.len().saturating_add(padding(mechanism)) <= *modulus;
                if is_room { Ok(*modulus) } else { Err(Error::DataLength) }
            }
            (Kind::Whole(mechanism, _, Length::Modulus(modulus)), Way::Decrypt) => {
                let is_whole =
                    data.len() == *modulus || *mechanism == CipherMechanism::RsaRaw && data.len() < *modulus;
                if is_whole { Ok(*modulus) } else { Err(Error::EncryptedDataLength) }
            }
            (Kind::Whole(_, _, Length::Longer(longer)), Way::Encrypt) => {
                Ok(data.len().saturating_add(*longer))
            }
            (Kind::Whole(_, _, Length::Longer(longer)), Way::Decrypt) => {
                data.len().checked_sub(*longer).ok_or(Error::EncryptedDataLength)
            }
        }
    }

    /// How many bytes come out for a part of this length; at the end, the most that are left.
    pub(crate) fn length_of_part(&self, part: Option<usize>) -> Result<usize, Error> {
        let Kind::Parts(blocks) = &self.kind else { return Err(Error::SinglePartOnly) };
        Ok(part.map_or_else(|| blocks.length_of_rest(), |part| blocks.length_of(part)))
    }

    /// Takes a part of the data.
    pub(crate) fn update(&mut self, slot: &Slot, part: &[u8]) -> Result<Vec<u8>, Error> {
        let Self { key, way, kind } = self;
        let Kind::Parts(blocks) = kind else { return Err(Error::SinglePartOnly) };
        blocks.update(part, &|mechanism, blocks| compute(slot, key, *way, mechanism, blocks))
    }

    /// Ends with the last part of the data, which may be all of it.
    pub(crate) fn finish(self, slot: &Slot, last: &[u8]) -> Result<Vec<u8>, Error> {
        let Self { key, way, kind } = self;
        match kind {
            Kind::Parts(mut blocks) => {
                let compute = |mechanism, blocks: &[u8]| compute(slot, &key, way, mechanism, blocks);
                let mut all = blocks.update(last, &compute)?;
                all.extend(blocks.finish(&compute)?);
                Ok(all)
            }
            Kind::Whole(mechanism, iv, length) => {
                let data = padded(&mechanism, length, last);
                match way {
                    Way::Encrypt => {
                        let encrypted = encrypt(slot, &key, mechanism, &data)?;
                        match iv {
                            Iv::None | Iv::Given(_) => {}
                            Iv::InFront => return Ok([encrypted.iv, encrypted.bytes].concat()),
                            Iv::Wanted(place) => place.write(&encrypted.iv)?,
                        }
                        Ok(encrypted.bytes)
                    }
                    Way::Decrypt => {
                        let (iv, bytes) = match iv {
                            Iv::None | Iv::Wanted(_) => (Vec::new(), data),
                            Iv::InFront => {
                                let (iv, bytes) =
                                    data.split_at_checked(IV).ok_or(Error::EncryptedDataLength)?;
                                (iv.to_vec(), bytes.to_vec())
                            }
                            Iv::Given(iv) => (iv.to_vec(), data),
                        };
                        decrypt(slot, &key, &mechanism, &WrappedBytes { bytes, iv })
                    }
                }
            }
        }
    }

    fn key_type(&self) -> KeyType {
        match &self.kind {
            Kind::Whole(mechanism, ..) => mechanism.key_type(),
            Kind::Parts(blocks) => blocks.mechanism().key_type(),
        }
    }
}

impl Kind {
    fn gcm(parameters: GcmParameters, way: Way) -> Result<Self, Error> {
        if way == Way::Encrypt {
            parameters.must_suit_encryption()?;
        }
        let tag = parameters.gcm.tag.bytes();
        let (iv, longer) = match (parameters.iv, way) {
            (Some(buffer), Way::Encrypt) => (Iv::Wanted(buffer), tag),
            (Some(buffer), Way::Decrypt) => (Iv::Given(buffer.given()), tag),
            (None, _) => (Iv::InFront, tag.saturating_add(IV)),
        };
        Ok(Self::Whole(CipherMechanism::AesGcm(parameters.gcm), iv, Length::Longer(longer)))
    }
}

/// The fewest bytes that RSA adds to the data.
fn padding(mechanism: &CipherMechanism) -> usize {
    match mechanism {
        CipherMechanism::RsaPkcs => PKCS1_PADDING,
        CipherMechanism::RsaOaep(hash) => hash.bytes().saturating_mul(2).saturating_add(2),
        _ => 0,
    }
}

/// RSA without padding takes a number as long as the modulus; programs may leave out zeros in front.
fn padded(mechanism: &CipherMechanism, length: Length, data: &[u8]) -> Vec<u8> {
    let zeros = match (mechanism, length) {
        (CipherMechanism::RsaRaw, Length::Modulus(modulus)) => modulus.saturating_sub(data.len()),
        _ => 0,
    };
    [&vec![0; zeros], data].concat()
}

fn compute(
    slot: &Slot,
    key: &Key,
    way: Way,
    mechanism: CipherMechanism,
    blocks: &[u8],
) -> Result<Vec<u8>, Error> {
    match way {
        Way::Encrypt => encrypt(slot, key, mechanism, blocks).map(|encrypted| encrypted.bytes),
        Way::Decrypt => {
            decrypt(slot, key, &mechanism, &WrappedBytes { bytes: blocks.to_vec(), iv: Vec::new() })
        }
    }
}

fn encrypt(slot: &Slot, key: &Key, mechanism: CipherMechanism, data: &[u8]) -> Result<WrappedBytes, Error> {
    let data = SecretBytes::new(data.to_vec().into());
    slot.ask(&[key], Encrypt { key: key.handle, mechanism, data })
}

fn decrypt(
    slot: &Slot,
    key: &Key,
    mechanism: &CipherMechanism,
    encrypted: &WrappedBytes,
) -> Result<Vec<u8>, Error> {
    let ask = |recipient: &[u8]| {
        let (mechanism, encrypted) = (mechanism.clone(), encrypted.clone());
        slot.ask(&[key], Decrypt { key: key.handle, mechanism, encrypted, recipient: recipient.to_vec() })
    };
    let one_time_key = OneTimeKey::new().map_err(|_| Error::Cryptography)?;
    let opened = match ask(one_time_key.expose()) {
        Err(Error::Refused(protocol::Refusal::OlderRelease)) => {
            let recipient = Recipient::new().map_err(|_| Error::Cryptography)?;
            recipient.open(&ask(recipient.public_key())?).map(|data| data.expose().to_vec())
        }
        Err(error @ Error::Refused(protocol::Refusal::DataTooLong)) => {
            return Err(Error::EncryptedDataLength.about(error));
        }
        sealed => one_time_key.open(sealed?),
    };
    opened.map_err(|_| Error::BadReply)
}
