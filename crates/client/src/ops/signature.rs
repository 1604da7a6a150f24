//! Computes and verifies signatures and MACs. A [`Signer`] or [`Verifier`] collects the data in the client, and an HSM
//! then gets one request.

use super::keys::LoadedKey;
use super::message::{Message, Payload, SignatureAlgorithm};
use crate::input_error::InputError;
use crate::usage::Usage;
use crate::{Client, Connection, Error, Key, Restrictions};
use crypto::ecdsa;
use protocol::Refusal;
use protocol::attribute::Attributes;
use protocol::cipher::{Authenticate, VerifyCode};
use protocol::key::{KeyClass, KeyType, ParameterSet, Sign, SignMechanism, SignScheme, Signature, Verify};

/// A signature or MAC in progress. [`Client::sign`] completes it.
#[derive(Clone)]
pub struct Signer(State);

/// The verification of a signature or MAC in progress. [`Client::verify`] completes it.
#[derive(Clone)]
pub struct Verifier(State);

/// The encoding of an ECDSA signature.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum EcdsaFormat {
    /// The numbers r and s, concatenated, each as long as the curve's order. PKCS #11 and JWS use this.
    #[default]
    Fixed,
    /// A DER sequence of r and s. X.509, OpenSSL and Java use this.
    Der,
}

#[derive(Clone)]
struct State {
    key: Key,
    message: Message,
    signature_len: usize,
    ecdsa_format: EcdsaFormat,
}

impl LoadedKey {
    /// Starts a signature or MAC with this key. No HSM is contacted.
    ///
    /// # Errors
    ///
    /// Fails if the algorithm needs another type of key, or if the key may not sign.
    pub fn signer(&self, algorithm: SignatureAlgorithm) -> Result<Signer, InputError> {
        State::new(self, algorithm, Usage::Sign).map(Signer)
    }

    /// Starts the verification of a signature or MAC with this key. No HSM is contacted.
    ///
    /// # Errors
    ///
    /// Fails if the algorithm needs another type of key, or if the key may not verify.
    pub fn verifier(&self, algorithm: SignatureAlgorithm) -> Result<Verifier, InputError> {
        State::new(self, algorithm, Usage::Verify).map(Verifier)
    }
}

impl Signer {
    /// Chooses the encoding of an ECDSA signature. Other schemes have only one encoding.
    #[must_use]
    pub fn with_ecdsa_format(self, ecdsa_format: EcdsaFormat) -> Self {
        Self(State { ecdsa_format, ..self.0 })
    }

    /// Adds a part of the data.
    ///
    /// # Errors
    ///
    /// Fails if the algorithm is single-part only, or if the data is too long for a MAC.
    pub fn update(&mut self, part: &[u8]) -> Result<(), InputError> {
        self.0.message.update(part)
    }

    /// Returns the length of the signature or MAC in bytes. For ECDSA, this is the length in
    /// [`EcdsaFormat::Fixed`].
    #[must_use]
    pub fn signature_len(&self) -> usize {
        self.0.signature_len
    }
}

impl Verifier {
    /// Chooses the encoding of an ECDSA signature. Other schemes have only one encoding.
    #[must_use]
    pub fn with_ecdsa_format(self, ecdsa_format: EcdsaFormat) -> Self {
        Self(State { ecdsa_format, ..self.0 })
    }

    /// Adds a part of the data.
    ///
    /// # Errors
    ///
    /// Fails if the algorithm is single-part only, or if the data is too long for a MAC.
    pub fn update(&mut self, part: &[u8]) -> Result<(), InputError> {
        self.0.message.update(part)
    }

    /// Returns the length of a valid signature or MAC in bytes. For ECDSA, this is the length in
    /// [`EcdsaFormat::Fixed`].
    #[must_use]
    pub fn signature_len(&self) -> usize {
        self.0.signature_len
    }
}

impl Client {
    /// Returns the signature or MAC of the data, of which `last` is the last or only part.
    ///
    /// # Errors
    ///
    /// Fails if the data does not suit the algorithm, or if no HSM signs it.
    pub fn sign(&self, signer: Signer, last: &[u8]) -> Result<Vec<u8>, Error> {
        self.run(async |connection| connection.sign(signer, last).await)
    }

    /// Verifies the signature or MAC of the data, of which `last` is the last or only part.
    ///
    /// # Errors
    ///
    /// Fails with [`Refusal::BadSignature`] if the signature is wrong or malformed. Other errors mean that it was not
    /// checked. In [`EcdsaFormat::Fixed`], a signature whose two halves are padded with extra leading zeros still
    /// verifies.
    pub fn verify(&self, verifier: Verifier, last: &[u8], signature: &[u8]) -> Result<(), Error> {
        self.run(async |connection| connection.verify(verifier, last, signature).await)
    }
}

impl Connection {
    /// Returns the signature or MAC of the data, of which `last` is the last or only part.
    ///
    /// # Errors
    ///
    /// See [`Client::sign`].
    pub async fn sign(&mut self, signer: Signer, last: &[u8]) -> Result<Vec<u8>, Error> {
        let State { key, message, signature_len, ecdsa_format } = signer.0;
        let is_raw = matches!(message, Message::Raw(_));
        let (mut mechanism, hash) = match message.finish(last, signature_len)? {
            Payload::Signature(mechanism, hash) => (mechanism, hash),
            Payload::Mac(mechanism, data) => {
                return Ok(self.send(&[&key], Authenticate { key: key.handle, mechanism, data }).await?.0);
            }
        };

        // `RsaPss` uses a salt as long as the hash, and signs faster than `RsaPssWithSalt`. Verification cannot make
        // this substitution, because `RsaPss` accepts any salt length there.
        if matches!(mechanism.scheme, SignScheme::RsaPssWithSalt(salt) if usize::from(salt) == mechanism.hash.bytes())
        {
            mechanism.scheme = SignScheme::RsaPss;
        }

        // In FIPS mode, ECDSA must not use a hash that is weaker than the curve. That rule applies only if the caller
        // has named a hash function.
        if !is_raw {
            let order_len = signature_len / 2;
            Restrictions::new(self.settings(), self.cluster_type()).check_hash(mechanism, order_len)?;
        }

        let Signature(signature) = self.send(&[&key], Sign { handle: key.handle, mechanism, hash }).await?;
        match (mechanism.scheme, ecdsa_format) {
            (SignScheme::Ecdsa, EcdsaFormat::Fixed) => {
                ecdsa::der_to_fixed(&signature, signature_len).ok_or(Error::BadResponse)
            }
            _ => Ok(signature),
        }
    }

    /// Verifies the signature or MAC of the data, of which `last` is the last or only part.
    ///
    /// # Errors
    ///
    /// See [`Client::verify`].
    pub async fn verify(&mut self, verifier: Verifier, last: &[u8], signature: &[u8]) -> Result<(), Error> {
        let State { key, message, signature_len, ecdsa_format } = verifier.0;
        let payload = message.finish(last, signature_len)?;

        let has_valid_len = match payload {
            // These signatures may be in DER, which adds a few bytes or drops leading zeros, so their length varies.
            // The generous limit only rejects a signature so long that it might not fit in a request.
            Payload::Signature(SignMechanism { scheme: SignScheme::Ecdsa | SignScheme::Dsa, .. }, _) => {
                signature.len() <= signature_len.saturating_mul(2)
            }
            Payload::Signature(..) | Payload::Mac(..) => signature.len() == signature_len,
        };
        if !has_valid_len {
            return Err(Error::Refused(Refusal::BadSignature));
        }

        match payload {
            Payload::Mac(mechanism, data) => {
                self.send(&[&key], VerifyCode { key: key.handle, mechanism, data, code: signature.to_vec() })
                    .await
            }
            Payload::Signature(mechanism, hash) => {
                let signature = match (mechanism.scheme, ecdsa_format) {
                    (SignScheme::Ecdsa, EcdsaFormat::Fixed) => {
                        ecdsa::fixed_to_der(signature).ok_or(Error::Refused(Refusal::BadSignature))?
                    }
                    _ => signature.to_vec(),
                };
                self.send(&[&key], Verify { handle: key.handle, mechanism, hash, signature }).await
            }
        }
    }
}

impl State {
    fn new(key: &LoadedKey, algorithm: SignatureAlgorithm, usage: Usage) -> Result<Self, InputError> {
        let attributes = &key.attributes;
        let signature_len = match algorithm {
            SignatureAlgorithm::Mac(mac) => mac.accepts(attributes.key_type).then(|| mac.bytes()),
            SignatureAlgorithm::Hashed(scheme, _)
            | SignatureAlgorithm::Prehashed(scheme, _)
            | SignatureAlgorithm::Raw(scheme) => {
                // Ed25519 and ECDSA keys have the same key type, so the curve must match too.
                let is_suitable = attributes.key_type == scheme.key_type()
                    && attributes.is_ed25519() == scheme.is_ed25519();
                if is_suitable { signature_len(attributes) } else { None }
            }
        };
        let signature_len = signature_len.ok_or(InputError::KeyType)?;
        // The usage flag alone is not enough: a cluster without AWS's restrictions can hold a public key whose `sign`
        // attribute is true.
        if !usage.fits_class(attributes.class) {
            return Err(InputError::NotPermitted(usage));
        }
        key.check_usage(usage)?;
        let message = Message::new(algorithm);
        Ok(Self { key: key.key.clone(), message, signature_len, ecdsa_format: EcdsaFormat::default() })
    }
}

/// Returns the length of a key's signatures in bytes, or `None` for a secret key. For RSA, that is the length of the
/// modulus. For an EC key, it is twice the length of the curve's order.
fn signature_len(key: &Attributes) -> Option<usize> {
    if key.class == KeyClass::Secret {
        return None;
    }
    if key.key_type == KeyType::MlDsa {
        // FIPS 204, table 2.
        return Some(match ParameterSet::of_length(key.value_len)? {
            ParameterSet::MlDsa44 => 2420,
            ParameterSet::MlDsa65 => 3309,
            ParameterSet::MlDsa87 => 4627,
        });
    }
    // For an EC key, `modulus_bits` is the size of the curve.
    let bytes = usize::try_from(key.modulus_bits?).ok()?.div_ceil(8);
    Some(if key.key_type == KeyType::Ec { bytes.saturating_mul(2) } else { bytes })
}
