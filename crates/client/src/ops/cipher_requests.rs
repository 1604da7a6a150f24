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
        match direction {
            Direction::Encrypt => Ok(self.send_encrypt(key, mechanism, data, position)?.bytes),
            Direction::Decrypt => {
                let encrypted = WrappedBytes { bytes: data.to_vec(), iv: Vec::new() };
                self.send_decrypt(key, mechanism, encrypted, position)
            }
        }
    }

    pub(super) fn send_encrypt(
        &self,
        key: &Key,
        mechanism: CipherMechanism,
        data: &[u8],
        position: Position,
    ) -> Result<WrappedBytes, Error> {
        let request = Encrypt { key: key.handle, mechanism, data: SecretBytes::new(data.to_vec().into()) };
        match position {
            Position::First => self.send(&[key], request),
            Position::More => self.send(&[key], EncryptMore(request)),
        }
    }

    /// Decrypts data in one request. The request carries a fresh key, with which the HSM encrypts (*seals*) the
    /// plaintext in its response; see [`crypto::sealing`].
    pub(super) fn send_decrypt(
        &self,
        key: &Key,
        mechanism: CipherMechanism,
        encrypted: WrappedBytes,
        position: Position,
    ) -> Result<Vec<u8>, Error> {
        let one_time_key = OneTimeKey::new().map_err(|_| Error::Random)?;
        let request =
            Decrypt { key: key.handle, mechanism, encrypted, recipient: one_time_key.expose().to_vec() };
        let sealed = match position {
            Position::First => self.send(&[key], request)?,
            Position::More => self.send(&[key], DecryptMore(request))?,
        };
        one_time_key.open(sealed).map_err(|_| Error::BadResponse)
    }
}
