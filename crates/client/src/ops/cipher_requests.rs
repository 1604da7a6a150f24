//! The requests that make an HSM encrypt or decrypt.

use super::blocks::Position;
use crate::input_error::Direction;
use crate::{Client, Error, Key};
use crypto::sealing::OneTimeKey;
use protocol::SecretBytes;
use protocol::cipher::{CipherMechanism, Decrypt, DecryptMore, Encrypt, EncryptMore};
use protocol::wrap::WrappedBytes;

impl Client {
    /// Encrypts or decrypts `data` in one request. Only the bytes are returned, so this does not suit AES-GCM, for
    /// which the HSM also generates an IV. `position` says whether the request begins an application's call or
    /// continues it.
    pub(super) fn transform(
        &self,
        key: &Key,
        direction: Direction,
        mechanism: CipherMechanism,
        data: &[u8],
        position: Position,
    ) -> Result<Vec<u8>, Error> {
        let encrypted = || WrappedBytes { bytes: data.to_vec(), iv: Vec::new() };
        match (direction, position) {
            (Direction::Encrypt, Position::First) => Ok(self.send_encrypt(key, mechanism, data)?.bytes),
            (Direction::Encrypt, Position::More) => {
                Ok(self.send(&[key], EncryptMore(encrypt_request(key, mechanism, data)))?.bytes)
            }
            (Direction::Decrypt, Position::First) => self.send_decrypt(key, &mechanism, &encrypted()),
            (Direction::Decrypt, Position::More) => {
                let one_time_key = OneTimeKey::new().map_err(|_| Error::Random)?;
                let request =
                    DecryptMore(decrypt_request(key, mechanism, encrypted(), one_time_key.expose()));
                one_time_key.open(self.send(&[key], request)?).map_err(|_| Error::BadResponse)
            }
        }
    }

    pub(super) fn send_encrypt(
        &self,
        key: &Key,
        mechanism: CipherMechanism,
        data: &[u8],
    ) -> Result<WrappedBytes, Error> {
        self.send(&[key], encrypt_request(key, mechanism, data))
    }

    /// Decrypts data in one request. The request carries a fresh key, with which the HSM encrypts (*seals*) the
    /// plaintext in its response; see [`crypto::sealing`].
    pub(super) fn send_decrypt(
        &self,
        key: &Key,
        mechanism: &CipherMechanism,
        encrypted: &WrappedBytes,
    ) -> Result<Vec<u8>, Error> {
        let one_time_key = OneTimeKey::new().map_err(|_| Error::Random)?;
        let request = decrypt_request(key, mechanism.clone(), encrypted.clone(), one_time_key.expose());
        one_time_key.open(self.send(&[key], request)?).map_err(|_| Error::BadResponse)
    }
}

fn encrypt_request(key: &Key, mechanism: CipherMechanism, data: &[u8]) -> Encrypt {
    Encrypt { key: key.handle, mechanism, data: SecretBytes::new(data.to_vec().into()) }
}

fn decrypt_request(
    key: &Key,
    mechanism: CipherMechanism,
    encrypted: WrappedBytes,
    recipient: &[u8],
) -> Decrypt {
    Decrypt { key: key.handle, mechanism, encrypted, recipient: recipient.to_vec() }
}
