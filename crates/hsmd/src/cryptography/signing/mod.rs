//! Signs and verifies with every scheme of the HSM. Each submodule has one algorithm.
//!
//! The input is called `hash`, because most schemes sign a hash that the client has computed. For the others, such as
//! Ed25519 or raw RSA, `hash` is the message or the data itself.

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

/// The error for a key, mechanism and hash length that do not match.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the key does not fit the mechanism")]
pub struct SignError;

/// An error from verifying a signature.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum VerifyError {
    /// The signature could not be checked with this key and mechanism.
    #[error(transparent)]
    Unfit(#[from] SignError),
    /// The signature is malformed, or does not match the key and hash.
    #[error("the signature is wrong")]
    Wrong,
}

/// A parsed private key. Parsing takes longer than most signatures, so it is worth caching.
pub struct SigningKey {
    /// The unparsed key, for the schemes whose library parses it for each signature.
    pkcs8: Zeroizing<Vec<u8>>,
    parsed: ParsedKey,
}

/// A private key in the form that its library signs with.
enum ParsedKey {
    Rsa(Box<RsaKeyPair>),
    Ec(ecdsa::Pair),
    Ed25519(Box<ed25519_dalek::SigningKey>),
    /// DSA keys are rarely used, and are parsed for each signature.
    Dsa,
    /// ML-DSA keys are also parsed for each signature.
    MlDsa,
}

impl SigningKey {
    /// Parses a private key in PKCS #8.
    ///
    /// # Errors
    ///
    /// Fails if `key_type` is symmetric, or if it is RSA or EC and the key is not of that type. DSA and ML-DSA keys are
    /// not parsed until they sign.
    pub fn new(pkcs8: Zeroizing<Vec<u8>>, key_type: KeyType) -> Result<Self, SignError> {
        let parsed = match key_type {
            KeyType::Rsa => ParsedKey::Rsa(Box::new(RsaKeyPair::from_pkcs8(&pkcs8).map_err(|_| SignError)?)),
            // Ed25519 keys have the type EC too. `signing_key` parses only those keys.
            KeyType::Ec => match signing_key(&pkcs8) {
                Ok(key) => ParsedKey::Ed25519(Box::new(key)),
                Err(_) => ParsedKey::Ec(ecdsa::Pair::new(&pkcs8)?),
            },
            KeyType::Dsa => ParsedKey::Dsa,
            KeyType::MlDsa => ParsedKey::MlDsa,
            KeyType::GenericSecret | KeyType::TripleDes | KeyType::Aes => return Err(SignError),
        };
        Ok(Self { pkcs8, parsed })
    }

    /// Signs a hash. An RSA signature is as long as the modulus; ECDSA and DSA signatures are DER.
    ///
    /// # Errors
    ///
    /// Fails if the key, mechanism and hash do not match, or the library fails.
    pub fn sign(&self, mechanism: SignMechanism, hash: &[u8]) -> Result<Vec<u8>, SignError> {
        check_hash_length(mechanism, hash)?;
        match (mechanism.scheme, &self.parsed) {
            (SignScheme::RsaPkcs, ParsedKey::Rsa(pair)) => {
                rsa::sign_pkcs1((&self.pkcs8, pair), mechanism.hash, hash)
            }
            (SignScheme::RsaPss, ParsedKey::Rsa(pair)) => {
                rsa::sign_pss((&self.pkcs8, pair), mechanism.hash, hash)
            }
            (SignScheme::RsaPkcsAny, ParsedKey::Rsa(_)) => rsa::sign_any(&self.pkcs8, hash),
            (SignScheme::RsaRaw, ParsedKey::Rsa(_)) => raw::decrypt(&self.pkcs8, hash),
            (SignScheme::RsaPssWithSalt(salt), ParsedKey::Rsa(_)) => {
                rsa::sign_pss_with_salt(&self.pkcs8, mechanism.hash, salt, hash)
            }
            (SignScheme::Ecdsa, ParsedKey::Ec(pair)) => pair.sign(hash),
            (SignScheme::Dsa, ParsedKey::Dsa) => dsa::sign(&self.pkcs8, hash),
            (SignScheme::Ed25519, ParsedKey::Ed25519(key)) => Ok(ed25519::sign(key, hash)),
            (SignScheme::Ed25519ph, ParsedKey::Ed25519(key)) => ed25519::sign_hash(key, hash),
            (SignScheme::MlDsa, ParsedKey::MlDsa) => ml_dsa::sign(&self.pkcs8, ml_dsa::Input::Message(hash)),
            (SignScheme::MlDsaMu, ParsedKey::MlDsa) => ml_dsa::sign(&self.pkcs8, ml_dsa::Input::Mu(hash)),
            (
                _,
                ParsedKey::Rsa(_)
                | ParsedKey::Ec(_)
                | ParsedKey::Ed25519(_)
                | ParsedKey::Dsa
                | ParsedKey::MlDsa,
            ) => Err(SignError),
        }
    }
}

/// Signs a hash with a private key in PKCS #8.
///
/// # Errors
///
/// See [`SigningKey::new`] and [`SigningKey::sign`].
pub fn sign(pkcs8: &[u8], mechanism: SignMechanism, hash: &[u8]) -> Result<Vec<u8>, SignError> {
    SigningKey::new(Zeroizing::new(pkcs8.to_vec()), mechanism.scheme.key_type())?.sign(mechanism, hash)
}

/// Verifies the signature of a hash with a public key in SubjectPublicKeyInfo form.
///
/// # Errors
///
/// Fails if the signature is wrong, or could not be checked.
pub fn verify(
    spki: &[u8],
    mechanism: SignMechanism,
    hash: &[u8],
    signature: &[u8],
) -> Result<(), VerifyError> {
    check_hash_length(mechanism, hash)?;
    match mechanism.scheme {
        SignScheme::RsaPkcs => rsa::verify_pkcs1(spki, mechanism.hash, hash, signature),
        SignScheme::RsaPss => rsa::verify_pss(spki, mechanism.hash, None, hash, signature),
        SignScheme::RsaPssWithSalt(salt) => {
            rsa::verify_pss(spki, mechanism.hash, Some(salt), hash, signature)
        }
        SignScheme::RsaPkcsAny => rsa::verify_any(spki, hash, signature),
        SignScheme::RsaRaw => {
            // Applying the public key to a raw signature gives back the signed data.
            if raw::encrypt(spki, signature)? == hash { Ok(()) } else { Err(VerifyError::Wrong) }
        }
        SignScheme::Ecdsa => ecdsa::verify(spki, hash, signature),
        SignScheme::Dsa => dsa::verify(spki, hash, signature),
        SignScheme::Ed25519 => ed25519::verify(spki, hash, signature),
        SignScheme::Ed25519ph => ed25519::verify_hash(spki, hash, signature),
        SignScheme::MlDsa => ml_dsa::verify(spki, ml_dsa::Input::Message(hash), signature),
        SignScheme::MlDsaMu => ml_dsa::verify(spki, ml_dsa::Input::Mu(hash), signature),
    }
}

/// Checks the length of the hash, unless the scheme signs arbitrary data.
fn check_hash_length(mechanism: SignMechanism, hash: &[u8]) -> Result<(), SignError> {
    let takes_any_length = matches!(
        mechanism.scheme,
        SignScheme::RsaPkcsAny
            | SignScheme::RsaRaw
            | SignScheme::Ed25519
            | SignScheme::MlDsa
            | SignScheme::MlDsaMu
    );
    if takes_any_length || hash.len() == mechanism.hash.bytes() { Ok(()) } else { Err(SignError) }
}
