//! Loads the private key of an officer, who signs approvals and second factors with it outside the HSMs. The key is in
//! PEM, and may be encrypted.

use aws_lc_rs::digest::{Digest, SHA256};
use aws_lc_rs::encoding::{AsDer, PublicKeyX509Der};
use aws_lc_rs::rand::SystemRandom;
use aws_lc_rs::signature::{KeyPair, RSA_PKCS1_SHA256, RsaKeyPair};
use pkcs8::EncryptedPrivateKeyInfoRef;
use zeroize::Zeroizing;

use super::legacy;
use files::{AccessError, first_pem_block, read};
use protocol::quorum::SIGNATURE;
use protocol::{Secret, second_factor};

/// An officer's private key, which is always RSA with 2048 bits.
pub struct PrivateKey {
    pair: RsaKeyPair,
    /// The PEM label under which the public key is written. It is `PUBLIC KEY`, except for the throw-away keys of
    /// tests.
    label: &'static str,
}

/// A private key file that has been read but not yet decrypted.
pub struct PrivateKeyPem {
    encoding: KeyEncoding,
    content: Zeroizing<Vec<u8>>,
}

/// The encoding of the key in its PEM block.
enum KeyEncoding {
    Pkcs8,
    EncryptedPkcs8,
    Pkcs1,
    /// PKCS #1, encrypted as this `DEK-Info` header describes.
    LegacyPkcs1(String),
    /// Not an RSA key.
    Other,
}

/// An error in loading or using a private key.
#[derive(Debug, thiserror::Error)]
pub enum PrivateKeyError {
    /// The file cannot be read.
    #[error(transparent)]
    Unreadable(#[from] AccessError),
    /// The file has no private key block.
    #[error("not a private key in PEM (PRIVATE KEY, ENCRYPTED PRIVATE KEY or RSA PRIVATE KEY)")]
    NotPem,
    /// The passphrase is wrong, or the cipher is not supported. The two cases look the same.
    #[error("cannot decrypt the key: the pass phrase is wrong, or the encryption is not supported")]
    PassPhrase,
    /// The encryption scheme is obsolete or unusual.
    #[error(
        "the key's encryption is not supported; openssl pkcs8 -topk8 -v2 aes-256-cbc -in KEY -out NEW \
         makes a key that is"
    )]
    Encryption,
    /// The key has another algorithm or size, or is damaged.
    #[error("not an RSA key of 2048 bits")]
    NotRsa,
    /// The cryptographic library failed.
    #[error("the key could not be used")]
    Unusable,
}

/// The maximum size of a key file, in bytes.
const MAX_FILE: u64 = 64 * 1024;

impl PrivateKeyPem {
    /// Reads a private key file.
    ///
    /// # Errors
    ///
    /// Fails if the file is unreadable or contains no private key.
    pub fn load(path: &str) -> Result<Self, PrivateKeyError> {
        Self::parse_file(path, &Zeroizing::new(read(path, MAX_FILE)?))
    }

    pub(super) fn parse(content: &[u8]) -> Result<Self, PrivateKeyError> {
        Self::parse_file("private key", content)
    }

    fn parse_file(path: &str, content: &[u8]) -> Result<Self, PrivateKeyError> {
        let key = first_pem_block(path.as_ref(), content, |label| label.ends_with("PRIVATE KEY"));
        let key = key.ok().flatten().ok_or(PrivateKeyError::NotPem)?;
        let encoding = match key.tag() {
            "PRIVATE KEY" => KeyEncoding::Pkcs8,
            "ENCRYPTED PRIVATE KEY" => KeyEncoding::EncryptedPkcs8,
            "RSA PRIVATE KEY" => legacy::cipher_of(&key).map_or(KeyEncoding::Pkcs1, KeyEncoding::LegacyPkcs1),
            _ => KeyEncoding::Other,
        };
        Ok(Self { encoding, content: Zeroizing::new(key.into_contents()) })
    }

    /// Returns whether opening the key needs a passphrase.
    #[must_use]
    pub fn is_encrypted(&self) -> bool {
        match self.encoding {
            KeyEncoding::EncryptedPkcs8 | KeyEncoding::LegacyPkcs1(_) => true,
            KeyEncoding::Pkcs8 | KeyEncoding::Pkcs1 | KeyEncoding::Other => false,
        }
    }

    /// Decrypts and parses the key.
    ///
    /// # Errors
    ///
    /// Fails if the passphrase is wrong or missing, or if the key is not RSA with 2048 bits.
    pub fn open(&self, passphrase: Option<&Secret>) -> Result<PrivateKey, PrivateKeyError> {
        let phrase = || passphrase.map(Secret::expose).ok_or(PrivateKeyError::PassPhrase);
        let pair = match &self.encoding {
            KeyEncoding::EncryptedPkcs8 => {
                let info = EncryptedPrivateKeyInfoRef::try_from(self.content.as_slice());
                let info = info.map_err(|_| PrivateKeyError::Encryption)?;
                let pkcs8 = info.decrypt(phrase()?).map_err(|_| PrivateKeyError::PassPhrase)?;
                RsaKeyPair::from_pkcs8(pkcs8.as_bytes())
            }
            KeyEncoding::LegacyPkcs1(cipher) => {
                let pkcs1 =
                    legacy::decrypt(cipher, &self.content, phrase()?).ok_or(PrivateKeyError::PassPhrase)?;
                // With a wrong passphrase, the padding is still valid about once in 256 tries. So a result that is not
                // a key is reported as a wrong passphrase too.
                return require_2048_bits(
                    RsaKeyPair::from_der(&pkcs1).map_err(|_| PrivateKeyError::PassPhrase)?,
                );
            }
            KeyEncoding::Pkcs1 => RsaKeyPair::from_der(&self.content),
            KeyEncoding::Pkcs8 => RsaKeyPair::from_pkcs8(&self.content),
            KeyEncoding::Other => return Err(PrivateKeyError::NotRsa),
        };
        require_2048_bits(pair.map_err(|_| PrivateKeyError::NotRsa)?)
    }
}

fn require_2048_bits(pair: RsaKeyPair) -> Result<PrivateKey, PrivateKeyError> {
    // An RSA signature is as long as the modulus: 256 bytes for 2048 bits.
    if pair.public_modulus_len() != SIGNATURE {
        return Err(PrivateKeyError::NotRsa);
    }
    Ok(PrivateKey { pair, label: "PUBLIC KEY" })
}

impl PrivateKey {
    /// Signs a message as `openssl dgst -sha256 -sign` does.
    ///
    /// # Errors
    ///
    /// Fails if the cryptographic library fails.
    pub fn sign(&self, message: &[u8]) -> Result<Vec<u8>, PrivateKeyError> {
        let mut signature = vec![0; SIGNATURE];
        let signed = self.pair.sign(&RSA_PKCS1_SHA256, &SystemRandom::new(), message, &mut signature);
        signed.map(|()| signature).map_err(|_| PrivateKeyError::Unusable)
    }

    /// Signs a digest as `openssl pkeyutl -sign -pkeyopt digest:sha256` does.
    ///
    /// # Errors
    ///
    /// Fails if the cryptographic library fails.
    pub fn sign_digest(&self, digest: second_factor::Digest) -> Result<Vec<u8>, PrivateKeyError> {
        let mut signature = vec![0; SIGNATURE];
        let digest = Digest::import_less_safe(&digest.0, &SHA256).map_err(|_| PrivateKeyError::Unusable)?;
        let signed = self.pair.sign_digest(&RSA_PKCS1_SHA256, &digest, &mut signature);
        signed.map(|()| signature).map_err(|_| PrivateKeyError::Unusable)
    }

    /// Returns the public key in PEM, as `openssl rsa -pubout` writes it.
    ///
    /// # Errors
    ///
    /// Fails if the cryptographic library fails.
    pub fn public_pem(&self) -> Result<String, PrivateKeyError> {
        Ok(key_file::encode(self.label, &self.public_der()?).to_string())
    }

    /// Returns the DER-encoded SubjectPublicKeyInfo.
    pub(super) fn public_der(&self) -> Result<Vec<u8>, PrivateKeyError> {
        let der = AsDer::<PublicKeyX509Der<'_>>::as_der(self.pair.public_key());
        der.map(|der| der.as_ref().to_vec()).map_err(|_| PrivateKeyError::Unusable)
    }

    /// Changes the PEM label under which the public key is written.
    pub(super) fn labelled(self, label: &'static str) -> Self {
        Self { label, ..self }
    }
}
