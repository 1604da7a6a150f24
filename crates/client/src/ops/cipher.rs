//! Encryption and decryption of data. All of the data passes through an HSM.

use super::blocks::{BlockCipher, Padding, Position};
use super::keys::LoadedKey;
use super::message::{PKCS1_PADDING, left_pad};
use crate::input_error::{Direction, InputError};
use crate::usage::Usage;
use crate::{Client, Error, Key};
use protocol::cipher::{CipherMechanism, MAX_DATA};
use protocol::key::{Hash, KeyType};
use protocol::wrap::WrappedBytes;
use protocol::wrapping::Gcm;

/// The length of an AES-GCM IV, in bytes.
pub const GCM_IV_LEN: usize = 12;

/// The maximum length of the additional authenticated data (AAD) for encrypting with AES-GCM, in bytes. With more, the
/// request to decrypt the result might not fit in one frame of the protocol.
pub const MAX_AAD: usize = 47 * 1024;

/// An encryption algorithm with its parameters.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CipherAlgorithm {
    /// AES in ECB mode.
    AesEcb(Padding),
    /// AES in CBC mode, with this IV.
    AesCbc([u8; 16], Padding),
    /// AES in CTR mode.
    AesCtr {
        /// The first counter block.
        counter: [u8; 16],
        /// How many of the block's low bits are the counter: 1 to 128. An overflow of the counter is an error.
        counter_bits: u8,
    },
    /// AES-GCM with a separate IV. The tag follows the ciphertext.
    AesGcm {
        /// The additional data and the tag length.
        gcm: Gcm,
        /// The IV to decrypt with. It must be `None` to encrypt, because the HSM generates it.
        iv: Option<[u8; GCM_IV_LEN]>,
    },
    /// AES-GCM with the IV in front of the ciphertext.
    AesGcmPrefixed(Gcm),
    /// Triple DES in ECB mode.
    TripleDesEcb(Padding),
    /// Triple DES in CBC mode, with this IV.
    TripleDesCbc([u8; 8], Padding),
    /// RSA without padding. The input may omit leading zeros.
    RsaRaw,
    /// RSA with PKCS #1 v1.5 padding.
    RsaPkcs,
    /// RSA-OAEP with this hash function, also for MGF1, and an empty label.
    RsaOaep(Hash),
}

/// An encryption or decryption in progress. ECB, CBC and CTR take the data in any number of parts. The other algorithms
/// are single-part only.
#[derive(Clone)]
pub struct Cipher {
    key: Key,
    direction: Direction,
    mode: Mode,
}

/// The final output of a [`Cipher`].
#[derive(Clone, PartialEq, Eq)]
pub struct CipherOutput {
    /// The rest of the ciphertext or plaintext.
    pub bytes: Vec<u8>,
    /// The IV that the HSM has generated to encrypt with [`CipherAlgorithm::AesGcm`].
    pub iv: Option<[u8; GCM_IV_LEN]>,
}

#[derive(Clone)]
enum Mode {
    Block(BlockCipher),
    Gcm(Gcm, GcmIv),
    Rsa { mechanism: CipherMechanism, modulus_len: usize },
}

/// The source of an AES-GCM IV.
#[derive(Clone, Copy)]
enum GcmIv {
    /// For encryption: the HSM generates the IV, and the caller gets it separately.
    Generated,
    /// For decryption: the caller has passed the IV separately.
    Given([u8; GCM_IV_LEN]),
    /// The IV is in front of the ciphertext. For encryption, the HSM generates it.
    Prefixed,
}

impl LoadedKey {
    /// Starts an encryption or decryption with this key. No HSM is contacted.
    ///
    /// # Errors
    ///
    /// Fails if a parameter is invalid, if the algorithm needs another type of key, or if the key's attributes do not
    /// permit this direction.
    pub fn cipher(&self, algorithm: CipherAlgorithm, direction: Direction) -> Result<Cipher, InputError> {
        let modulus_len = self.attributes.modulus.as_ref().map_or(0, Vec::len);
        let mode = Mode::new(algorithm, direction, modulus_len)?;
        let key_type = match &mode {
            Mode::Block(blocks) => blocks.mechanism().key_type(),
            Mode::Gcm(..) => KeyType::Aes,
            Mode::Rsa { mechanism, .. } => mechanism.key_type(),
        };
        if self.attributes.key_type != key_type {
            return Err(InputError::KeyType);
        }
        self.check_usage(match direction {
            Direction::Encrypt => Usage::Encrypt,
            Direction::Decrypt => Usage::Decrypt,
        })?;
        Ok(Cipher { key: self.key.clone(), direction, mode })
    }
}

impl Cipher {
    /// Returns whether this cipher encrypts or decrypts.
    #[must_use]
    pub fn direction(&self) -> Direction {
        self.direction
    }

    /// Returns the most bytes that [`Client::finish_cipher`] produces from a last part of this length.
    ///
    /// # Errors
    ///
    /// Fails if the algorithm cannot take input of this length.
    pub fn output_len(&self, input_len: usize) -> Result<usize, InputError> {
        match (&self.mode, self.direction) {
            (Mode::Block(blocks), _) => Ok(blocks.output_len(input_len)),
            (_, Direction::Encrypt) if input_len > MAX_DATA => Err(InputError::DataLength),
            (Mode::Gcm(gcm, iv), Direction::Encrypt) => Ok(input_len.saturating_add(gcm_overhead(gcm, *iv))),
            (Mode::Gcm(gcm, iv), Direction::Decrypt) => {
                input_len.checked_sub(gcm_overhead(gcm, *iv)).ok_or(InputError::CiphertextLength)
            }
            (Mode::Rsa { mechanism, modulus_len }, Direction::Encrypt) => {
                let fits = input_len.saturating_add(rsa_overhead(mechanism)) <= *modulus_len;
                if fits { Ok(*modulus_len) } else { Err(InputError::DataLength) }
            }
            (Mode::Rsa { mechanism, modulus_len }, Direction::Decrypt) => {
                let may_be_shorter = *mechanism == CipherMechanism::RsaRaw;
                let fits = input_len == *modulus_len || (may_be_shorter && input_len < *modulus_len);
                if fits { Ok(*modulus_len) } else { Err(InputError::CiphertextLength) }
            }
        }
    }

    /// Returns exactly how many bytes [`Client::update_cipher`] produces from a part of this length.
    ///
    /// # Errors
    ///
    /// Fails if the algorithm is single-part only.
    pub fn update_len(&self, part_len: usize) -> Result<usize, InputError> {
        Ok(self.blocks()?.update_len(part_len))
    }

    /// Returns the most bytes that remain after the last [`Client::update_cipher`].
    ///
    /// # Errors
    ///
    /// Fails if the algorithm is single-part only.
    pub fn finish_len(&self) -> Result<usize, InputError> {
        Ok(self.blocks()?.finish_len())
    }

    fn blocks(&self) -> Result<&BlockCipher, InputError> {
        if let Mode::Block(blocks) = &self.mode { Ok(blocks) } else { Err(InputError::SinglePartOnly) }
    }
}

impl Client {
    /// Encrypts data in one call.
    ///
    /// # Errors
    ///
    /// Fails if the key or the data does not suit the algorithm, or if no HSM encrypts it.
    pub fn encrypt(
        &self,
        key: &LoadedKey,
        algorithm: CipherAlgorithm,
        data: &[u8],
    ) -> Result<CipherOutput, Error> {
        self.finish_cipher(key.cipher(algorithm, Direction::Encrypt)?, data)
    }

    /// Decrypts data in one call.
    ///
    /// # Errors
    ///
    /// Fails like [`encrypt`](Self::encrypt), and with
    /// [`WrappedKeyInvalid`](protocol::Refusal::WrappedKeyInvalid) for a wrong GCM tag or RSA padding.
    pub fn decrypt(
        &self,
        key: &LoadedKey,
        algorithm: CipherAlgorithm,
        data: &[u8],
    ) -> Result<Vec<u8>, Error> {
        Ok(self.finish_cipher(key.cipher(algorithm, Direction::Decrypt)?, data)?.bytes)
    }

    /// Encrypts or decrypts a part of the data, and returns the blocks that are complete.
    ///
    /// # Errors
    ///
    /// Fails if the algorithm is single-part only, or if no HSM processes the blocks. The cipher must then be dropped.
    pub fn update_cipher(&self, cipher: &mut Cipher, part: &[u8]) -> Result<Vec<u8>, Error> {
        let Cipher { key, direction, mode: Mode::Block(blocks) } = cipher else {
            return Err(InputError::SinglePartOnly.into());
        };
        blocks.update(part, &|mechanism, data, position| {
            self.transform(key, *direction, mechanism, data, position)
        })
    }

    /// Encrypts or decrypts the last or only part of the data, and returns the rest of the output.
    ///
    /// # Errors
    ///
    /// See [`encrypt`](Self::encrypt) and [`decrypt`](Self::decrypt).
    pub fn finish_cipher(&self, cipher: Cipher, last: &[u8]) -> Result<CipherOutput, Error> {
        // The length is not needed, but computing it rejects input of an invalid length before anything is sent.
        cipher.output_len(last.len())?;
        let Cipher { key, direction, mode } = cipher;
        let transform =
            |mechanism, data: &[u8], position| self.transform(&key, direction, mechanism, data, position);
        let bytes = match mode {
            Mode::Block(mut blocks) => {
                let mut output = blocks.update(last, &transform)?;
                output.extend(blocks.finish(&transform)?);
                output
            }
            Mode::Rsa { mechanism: CipherMechanism::RsaRaw, modulus_len } => {
                let padded = left_pad(last, modulus_len).ok_or(InputError::DataLength)?;
                transform(CipherMechanism::RsaRaw, &padded, Position::First)?
            }
            Mode::Rsa { mechanism, .. } => transform(mechanism, last, Position::First)?,
            Mode::Gcm(gcm, iv) => return self.finish_gcm(&key, direction, gcm, iv, last),
        };
        Ok(CipherOutput { bytes, iv: None })
    }

    fn finish_gcm(
        &self,
        key: &Key,
        direction: Direction,
        gcm: Gcm,
        iv: GcmIv,
        data: &[u8],
    ) -> Result<CipherOutput, Error> {
        let mechanism = CipherMechanism::AesGcm(gcm);
        if direction == Direction::Encrypt {
            let encrypted = self.send_encrypt(key, mechanism, data, Position::First)?;
            let generated = encrypted.iv.as_slice().try_into().map_err(|_| Error::BadResponse)?;
            return Ok(match iv {
                GcmIv::Prefixed => CipherOutput { bytes: [encrypted.iv, encrypted.bytes].concat(), iv: None },
                GcmIv::Generated | GcmIv::Given(_) => {
                    CipherOutput { bytes: encrypted.bytes, iv: Some(generated) }
                }
            });
        }
        let (iv, ciphertext) = match &iv {
            GcmIv::Given(iv) => (iv, data),
            GcmIv::Prefixed | GcmIv::Generated => {
                data.split_first_chunk().ok_or(InputError::CiphertextLength)?
            }
        };
        let encrypted = WrappedBytes { bytes: ciphertext.to_vec(), iv: iv.to_vec() };
        Ok(CipherOutput { bytes: self.send_decrypt(key, mechanism, encrypted, Position::First)?, iv: None })
    }
}

impl Mode {
    fn new(algorithm: CipherAlgorithm, direction: Direction, modulus_len: usize) -> Result<Self, InputError> {
        let block = |mechanism, padding| Self::Block(BlockCipher::new(mechanism, padding, direction));
        let rsa = |mechanism| Self::Rsa { mechanism, modulus_len };
        let mode = match algorithm {
            CipherAlgorithm::AesEcb(padding) => block(CipherMechanism::AesEcb, padding),
            CipherAlgorithm::AesCbc(iv, padding) => block(CipherMechanism::AesCbc(iv), padding),
            CipherAlgorithm::TripleDesEcb(padding) => block(CipherMechanism::TripleDesEcb, padding),
            CipherAlgorithm::TripleDesCbc(iv, padding) => block(CipherMechanism::TripleDesCbc(iv), padding),
            CipherAlgorithm::AesCtr { counter, counter_bits } => {
                Self::Block(BlockCipher::counter(counter, counter_bits, direction)?)
            }
            CipherAlgorithm::AesGcm { gcm, iv } => match (iv, direction) {
                (None, Direction::Encrypt) => Self::Gcm(gcm, GcmIv::Generated),
                (Some(iv), Direction::Decrypt) => Self::Gcm(gcm, GcmIv::Given(iv)),
                _ => {
                    return Err(InputError::Parameter("AES-GCM takes an IV to decrypt, and none to encrypt"));
                }
            },
            CipherAlgorithm::AesGcmPrefixed(gcm) => Self::Gcm(gcm, GcmIv::Prefixed),
            CipherAlgorithm::RsaRaw => rsa(CipherMechanism::RsaRaw),
            CipherAlgorithm::RsaPkcs => rsa(CipherMechanism::RsaPkcs),
            CipherAlgorithm::RsaOaep(hash) => rsa(CipherMechanism::RsaOaep(hash)),
        };

        if let (Self::Gcm(gcm, _), Direction::Encrypt) = (&mode, direction) {
            check_aad(gcm)?;
        }
        Ok(mode)
    }
}

pub(super) fn check_aad(gcm: &Gcm) -> Result<(), InputError> {
    let error = InputError::Parameter("the additional data must be at most 47 KiB");
    if gcm.aad.len() <= MAX_AAD { Ok(()) } else { Err(error) }
}

/// Returns how many bytes AES-GCM adds to the plaintext.
fn gcm_overhead(gcm: &Gcm, iv: GcmIv) -> usize {
    let prefix = if matches!(iv, GcmIv::Prefixed) { GCM_IV_LEN } else { 0 };
    gcm.tag.bytes().saturating_add(prefix)
}

/// Returns the fewest bytes that RSA padding adds to the plaintext.
fn rsa_overhead(mechanism: &CipherMechanism) -> usize {
    match mechanism {
        CipherMechanism::RsaPkcs => PKCS1_PADDING,
        // RFC 8017, section 7.1.1.
        CipherMechanism::RsaOaep(hash) => hash.bytes().saturating_mul(2).saturating_add(2),
        _ => 0,
    }
}
