//! Encryption and decryption: the parameters of the mechanisms, and the caller's buffer for a generated IV.

use cryptoki_sys::CK_AES_CTR_PARAMS;

use client::ops::{Cipher, CipherAlgorithm, Direction, LoadedKey};
use protocol::Refusal;

use crate::abi::IvBuffer;
use crate::error::Error;
use crate::parameters::GcmParameters;
use crate::slot::Slot;

/// An encryption mechanism with its parsed parameter.
#[derive(Clone)]
pub(crate) enum CipherMode {
    /// AES-GCM. If the parameter has an IV buffer, an encryption writes the HSM's IV to the buffer, and a decryption
    /// reads the IV from it.
    Gcm(GcmParameters),
    Other(CipherAlgorithm),
}

/// The active encryption or decryption of a session.
#[derive(Clone)]
pub(crate) struct ActiveCipher {
    pub(crate) cipher: Cipher,
    /// The buffer for the IV that the HSM generates.
    iv_buffer: Option<IvBuffer>,
}

impl CipherMode {
    /// Parses `CK_AES_CTR_PARAMS`.
    pub(crate) fn counter(parameters: CK_AES_CTR_PARAMS) -> Result<Self, Error> {
        let Ok(counter_bits @ 1..=128) = u8::try_from(parameters.ulCounterBits) else {
            return Err(Error::parameter("ulCounterBits must be 1 to 128"));
        };
        Ok(Self::Other(CipherAlgorithm::AesCtr { counter: parameters.cb, counter_bits }))
    }
}

impl ActiveCipher {
    pub(crate) fn begin(mode: CipherMode, key: &LoadedKey, direction: Direction) -> Result<Self, Error> {
        if let (CipherMode::Gcm(parameters), Direction::Encrypt) = (&mode, direction) {
            parameters.check_for_encryption()?;
        }
        let (algorithm, iv_buffer) = match mode {
            CipherMode::Other(algorithm) => (algorithm, None),
            // Without an IV buffer, the IV precedes the ciphertext.
            CipherMode::Gcm(GcmParameters { gcm, iv: None }) => (CipherAlgorithm::AesGcmPrefixed(gcm), None),
            CipherMode::Gcm(GcmParameters { gcm, iv: Some(buffer) }) => match direction {
                Direction::Encrypt => (CipherAlgorithm::AesGcm { gcm, iv: None }, Some(buffer)),
                Direction::Decrypt => (CipherAlgorithm::AesGcm { gcm, iv: Some(buffer.given()) }, None),
            },
        };
        Ok(Self { cipher: key.cipher(algorithm, direction)?, iv_buffer })
    }

    /// Processes a part of the data.
    pub(crate) fn update(&mut self, slot: &Slot, part: &[u8]) -> Result<Vec<u8>, Error> {
        let direction = self.cipher.direction();
        slot.client.update_cipher(&mut self.cipher, part).map_err(|error| cipher_error(error, direction))
    }

    /// Processes the last or only part of the data, and writes a generated IV to the caller's buffer.
    pub(crate) fn finish(self, slot: &Slot, last: &[u8]) -> Result<Vec<u8>, Error> {
        let direction = self.cipher.direction();
        let output =
            slot.client.finish_cipher(self.cipher, last).map_err(|error| cipher_error(error, direction))?;
        if let Some((buffer, iv)) = self.iv_buffer.zip(output.iv) {
            buffer.write(&iv)?;
        }
        Ok(output.bytes)
    }
}

/// Converts the client's error. An HSM has one refusal for data that is too long, but PKCS #11 has a separate return
/// value if that data is a ciphertext.
fn cipher_error(error: client::Error, direction: Direction) -> Error {
    match (Error::from(error), direction) {
        (error @ Error::Refused(Refusal::DataTooLong), Direction::Decrypt) => {
            Error::EncryptedDataLength.about(error)
        }
        (error, _) => error,
    }
}
