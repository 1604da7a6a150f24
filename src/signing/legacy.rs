//! Decrypts private keys in the traditional PEM encryption, as written by `openssl genrsa -aes256` in OpenSSL 1. The
//! PEM headers name the cipher, and its key is derived from the passphrase with MD5.
//!
//! Users of old clusters still sign their approvals with such keys, which is the only reason for the weak
//! algorithms here.

use aws_lc_rs::cipher::{
    AES_128, AES_192, AES_256, Algorithm, DecryptionContext, PaddedBlockDecryptingKey, UnboundCipherKey,
};
use aws_lc_rs::iv::FixedLength;
use data_encoding::HEXLOWER_PERMISSIVE;
use md5::{Digest, Md5};
use pem::Pem;
use zeroize::Zeroizing;

const MD5_BYTES: usize = 16;

/// Returns the `DEK-Info` header, which names the cipher and the IV, if the block is encrypted in this way.
pub(super) fn cipher_of(block: &Pem) -> Option<String> {
    let headers = block.headers();
    let is_encrypted = headers.get("Proc-Type").is_some_and(|kind| kind.contains("ENCRYPTED"));
    is_encrypted.then(|| headers.get("DEK-Info").unwrap_or_default().to_owned())
}

/// Decrypts a block's contents. `dek_info` is the cipher's name, a comma, and the IV in hex. Returns `None` if the
/// cipher is not supported, or if the padding is invalid, as it nearly always is with a wrong passphrase.
pub(super) fn decrypt(dek_info: &str, content: &[u8], passphrase: &str) -> Option<Zeroizing<Vec<u8>>> {
    let (name, iv) = dek_info.split_once(',')?;
    let (algorithm, key_length) = cipher(name.trim())?;
    let iv = HEXLOWER_PERMISSIVE.decode(iv.trim().as_bytes()).ok()?;
    // The salt is the first eight bytes of the IV.
    let key = derive_key(passphrase, iv.first_chunk()?, key_length);
    let key = PaddedBlockDecryptingKey::cbc_pkcs7(UnboundCipherKey::new(algorithm, &key).ok()?).ok()?;
    let context = match (<[u8; 16]>::try_from(iv.as_slice()), <[u8; 8]>::try_from(iv.as_slice())) {
        (Ok(iv), _) => DecryptionContext::Iv128(FixedLength::from(iv)),
        (_, Ok(iv)) => DecryptionContext::Iv64(FixedLength::from(iv)),
        (Err(_), Err(_)) => return None,
    };
    let mut content = Zeroizing::new(content.to_vec());
    let length = key.decrypt(&mut content, context).ok()?.len();
    content.truncate(length);
    Some(content)
}

/// Looks up a cipher and its key length in bytes by the name in the header.
fn cipher(name: &str) -> Option<(&'static Algorithm, usize)> {
    match name {
        "AES-128-CBC" => Some((&AES_128, 16)),
        "AES-192-CBC" => Some((&AES_192, 24)),
        "AES-256-CBC" => Some((&AES_256, 32)),
        #[expect(deprecated, reason = "old runbooks have openssl genrsa -des3")]
        "DES-EDE3-CBC" => Some((&aws_lc_rs::cipher::DES_EDE3_FOR_LEGACY_USE_ONLY, 24)),
        _ => None,
    }
}

/// Derives the key as `EVP_BytesToKey` does with MD5 and one iteration.
fn derive_key(passphrase: &str, salt: &[u8; 8], length: usize) -> Zeroizing<Vec<u8>> {
    // Leave room for a whole last hash. If the vector had to grow, it could leave a copy of the key that is not wiped.
    let mut key = Zeroizing::new(Vec::with_capacity(length.saturating_add(MD5_BYTES)));
    let mut last: Zeroizing<Vec<u8>> = Zeroizing::default();
    while key.len() < length {
        let hash = Md5::new().chain_update(&*last).chain_update(passphrase).chain_update(salt);
        last = Zeroizing::new(hash.finalize().to_vec());
        key.extend_from_slice(&last);
    }
    key.truncate(length);
    key
}
