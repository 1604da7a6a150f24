//! Signatures of hashes.

mod dsa;
mod ecdsa;
mod ed25519;
mod ml_dsa;
pub(super) mod raw;
mod rsa;

use aws_lc_rs::signature::RsaKeyPair;
use zeroize::Zeroizing;

use crate::cryptography::keys::ed25519::signing_key;
use protocol::key::{KeyType, SignMechanism, SignScheme};

/// The key, the mechanism and the length of the hash do not go together.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the key does not fit the mechanism")]
pub struct Unfit;

/// Why a signature is not accepted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NotVerified {
    /// Nothing was checked.
    #[error(transparent)]
    Unfit(#[from] Unfit),
    /// Not made with this key of this hash, or not a signature at all.
    #[error("the signature is wrong")]
    Wrong,
}

/// A private key that is ready to sign: to read one takes longer than most signatures.
pub struct SigningKey {
    pkcs8: Zeroizing<Vec<u8>>,
    read: Read,
}

/// The form in which aws-lc-rs signs.
enum Read {
    Rsa(Box<RsaKeyPair>),
    Ec(ecdsa::Pair),
    Ed25519(Box<ed25519_dalek::SigningKey>),
    /// Read for each signature, as few are made.
    Dsa,
    /// So is this.
    MlDsa,
}

impl SigningKey {
    /// Reads a private key of this type.
    ///
    /// # Errors
    ///
    /// If it is another type of key.
    pub fn new(pkcs8: Zeroizing<Vec<u8>>, key_type: KeyType) -> Result<Self, Unfit> {
        let read = match key_type {
            KeyType::Rsa => Read::Rsa(Box::new(RsaKeyPair::from_pkcs8(&pkcs8).map_err(|_| Unfit)?)),
            KeyType::Ec => match signing_key(&pkcs8) {
                Ok(key) => Read::Ed25519(Box::new(key)),
                Err(_) => Read::Ec(ecdsa::Pair::new(&pkcs8)?),
            },
            KeyType::Dsa => Read::Dsa,
            KeyType::MlDsa => Read::MlDsa,
            KeyType::GenericSecret | KeyType::TripleDes | KeyType::Aes => return Err(Unfit),
        };
        Ok(Self { pkcs8, read })
    }

    /// Signs a hash. An RSA signature is as long as the modulus; the others are DER.
    ///
    /// # Errors
    ///
    /// If the key, the mechanism and the hash do not go together, or the library fails.
    pub fn sign(&self, mechanism: SignMechanism, hash: &[u8]) -> Result<Vec<u8>, Unfit> {
        must_fit(mechanism, hash)?;
        match (mechanism.scheme, &self.read) {
            (SignScheme::RsaPkcs, Read::Rsa(pair)) => {
                rsa::sign_pkcs1((&self.pkcs8, pair), mechanism.hash, hash)
            }
            (SignScheme::RsaPss, Read::Rsa(pair)) => rsa::sign_pss((&self.pkcs8, pair), mechanism.hash, hash),
            (SignScheme::RsaPkcsAny, Read::Rsa(_)) => rsa::sign_any(&self.pkcs8, hash),
            (SignScheme::RsaRaw, Read::Rsa(_)) => raw::decrypt(&self.pkcs8, hash),
            (SignScheme::RsaPssWithSalt(salt), Read::Rsa(_)) => {
                rsa::sign_pss_with_salt(&self.pkcs8, mechanism.hash, salt, hash)
            }
            (SignScheme::Ecdsa, Read::Ec(pair)) => pair.sign(hash),
            (SignScheme::Dsa, Read::Dsa) => dsa::sign(&self.pkcs8, hash),
            (SignScheme::Ed25519, Read::Ed25519(key)) => Ok(ed25519::sign(key, hash)),
            (SignScheme::Ed25519ph, Read::Ed25519(key)) => ed25519::sign_hash(key, hash),
            (SignScheme::MlDsa, Read::MlDsa) => ml_dsa::sign(&self.pkcs8, ml_dsa::Signed::Message(hash)),
            (SignScheme::MlDsaMu, Read::MlDsa) => ml_dsa::sign(&self.pkcs8, ml_dsa::Signed::Mu(hash)),
            (_, Read::Rsa(_) | Read::Ec(_) | Read::Ed25519(_) | Read::Dsa | Read::MlDsa) => Err(Unfit),
        }
    }
}

/// Signs a hash with a private key in PKCS #8.
///
/// # Errors
///
/// As [`SigningKey::new`] and [`SigningKey::sign`].
pub fn sign(pkcs8: &[u8], mechanism: SignMechanism, hash: &[u8]) -> Result<Vec<u8>, Unfit> {
    SigningKey::new(Zeroizing::new(pkcs8.to_vec()), mechanism.scheme.key_type())?.sign(mechanism, hash)
}

/// Checks a signature of a hash with a public key as SubjectPublicKeyInfo.
///
/// # Errors
///
/// If the signature is wrong, or could not be checked.
pub fn verify(
    spki: &[u8],
    mechanism: SignMechanism,
    hash: &[u8],
    signature: &[u8],
) -> Result<(), NotVerified> {
    must_fit(mechanism, hash)?;
    match mechanism.scheme {
        SignScheme::RsaPkcs => rsa::verify_pkcs1(spki, mechanism.hash, hash, signature),
        SignScheme::RsaPss => rsa::verify_pss(spki, mechanism.hash, None, hash, signature),
        SignScheme::RsaPssWithSalt(salt) => {
            rsa::verify_pss(spki, mechanism.hash, Some(salt), hash, signature)
        }
        SignScheme::RsaPkcsAny => rsa::verify_any(spki, hash, signature),
        SignScheme::RsaRaw => {
            if raw::encrypt(spki, signature)? == hash {
                Ok(())
            } else {
                Err(NotVerified::Wrong)
            }
        }
        SignScheme::Ecdsa => ecdsa::verify(spki, hash, signature),
        SignScheme::Dsa => dsa::verify(spki, hash, signature),
        SignScheme::Ed25519 => ed25519::verify(spki, hash, signature),
        SignScheme::Ed25519ph => ed25519::verify_hash(spki, hash, signature),
        SignScheme::MlDsa => ml_dsa::verify(spki, ml_dsa::Signed::Message(hash), signature),
        SignScheme::MlDsaMu => ml_dsa::verify(spki, ml_dsa::Signed::Mu(hash), signature),
    }
}

/// Whether a hash is as long as one. Other bytes are signed only if they fit the key.
fn must_fit(mechanism: SignMechanism, hash: &[u8]) -> Result<(), Unfit> {
    let is_any = matches!(
        mechanism.scheme,
        SignScheme::RsaPkcsAny
            | SignScheme::RsaRaw
            | SignScheme::Ed25519
            | SignScheme::MlDsa
            | SignScheme::MlDsaMu
    );
    if is_any || hash.len() == mechanism.hash.bytes() { Ok(()) } else { Err(Unfit) }
}
