//! Reads and writes keys in PEM, in the formats of OpenSSL and other tools.
//!
//! An HSM imports a private key in PKCS #8 and a public key as a SubjectPublicKeyInfo, so older formats are converted
//! to these. The HSM checks whether the numbers form a valid key.
//!
//! A private key's file may also be a [fake PEM file](fake_pem). That has no secret, but a *reference* to a key that
//! stays in the HSMs: the key's handle and its public numbers.

pub mod encoding;
pub mod fake_pem;
pub mod key_reference;
mod overwrite;
mod pem_text;
mod unsupported;

use std::path::Path;

use crypto::oid::{DSA, EC, RSA};
use der::asn1::{ContextSpecific, Null, OctetStringRef, UintRef};
use der::{AnyRef, Decode, Encode, Reader, SliceReader, Tag, TagNumber, Tagged};
use pkcs1::{RsaPrivateKeyRef, RsaPublicKeyRef};
use pkcs8::spki::SubjectPublicKeyInfoRef;
use pkcs8::{ObjectIdentifier, PrivateKeyInfoRef};
use sec1::{EcParameters, EcPrivateKey};
use zeroize::Zeroizing;

use encoding::{pkcs8, spki};
use fake_pem::Reference;
use files::{AccessError, DamagedPem, first_pem_block, read};
use protocol::key::{KeyHandle, KeyType};

pub use overwrite::{check_referable, check_replaceable, check_replaceable_by, write};
pub use pem_text::encode;
pub use unsupported::UnsupportedKeyError;

/// The content of a private key's file.
pub enum PrivateKeyFile {
    /// A key in plaintext.
    Real(PrivateKey),
    /// The handle of a key that is in an HSM.
    Handle(KeyHandle),
}

/// A private key in plaintext.
pub struct PrivateKey {
    /// RSA, EC or DSA.
    pub key_type: KeyType,
    /// The key in PKCS #8.
    pub pkcs8: Zeroizing<Vec<u8>>,
}

/// A file does not contain a usable key.
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the messages say it")]
pub enum KeyFileError {
    #[error(transparent)]
    Unreadable(#[from] AccessError),
    #[error("not a private key in PEM (PRIVATE KEY, RSA PRIVATE KEY, EC PRIVATE KEY or DSA PRIVATE KEY)")]
    NotPrivate,
    #[error("not a public key in PEM (PUBLIC KEY or RSA PUBLIC KEY)")]
    NotPublic,
    #[error("the key is encrypted; decrypt it first: openssl pkey -in KEY -out NEW")]
    Encrypted,
    #[error("the PEM text is damaged")]
    BadPem,
    #[error("the key is damaged")]
    Damaged,
    #[error(transparent)]
    Flawed(#[from] UnsupportedKeyError),
}

impl From<der::Error> for KeyFileError {
    fn from(_: der::Error) -> Self {
        Self::Damaged
    }
}

impl From<DamagedPem> for KeyFileError {
    fn from(_: DamagedPem) -> Self {
        Self::BadPem
    }
}

/// The name that warnings use in place of a path, if the caller has passed only a file's content.
const UNNAMED: &str = "key file";

/// The size limit for a key file, in bytes.
const MAX_FILE: u64 = 64 * 1024;

/// Reads a file with a private key or a key handle.
///
/// # Errors
///
/// Fails if the file cannot be read, or as [`parse_private_key`] does.
pub fn private_key(path: &str) -> Result<PrivateKeyFile, KeyFileError> {
    parse_pkcs8(path, &Zeroizing::new(read(path, MAX_FILE)?)).map(key_or_handle)
}

/// Reads a fake PEM file. Returns `None` if the file has a real private key.
///
/// # Errors
///
/// Fails as [`private_key`] does.
pub fn reference(path: &str) -> Result<Option<Reference>, KeyFileError> {
    let (_, reference) = parse_pkcs8(path, &Zeroizing::new(read(path, MAX_FILE)?))?;
    Ok(reference)
}

/// Reads a file with a public key, and returns its SubjectPublicKeyInfo.
///
/// # Errors
///
/// Fails if the file cannot be read, or as [`parse_public_key`] does.
pub fn public_key(path: &str) -> Result<Vec<u8>, KeyFileError> {
    parse_spki(path, &read(path, MAX_FILE)?)
}

/// Parses a private key or a key handle from a file's content.
///
/// # Errors
///
/// Fails if the text has no private key, or if the key is encrypted.
pub fn parse_private_key(text: &[u8]) -> Result<PrivateKeyFile, KeyFileError> {
    parse_pkcs8(UNNAMED, text).map(key_or_handle)
}

fn key_or_handle((key, reference): (PrivateKey, Option<Reference>)) -> PrivateKeyFile {
    reference.map_or(PrivateKeyFile::Real(key), |reference| PrivateKeyFile::Handle(reference.handle))
}

/// Converts a file's key to PKCS #8. If the file is a fake PEM file, also returns its reference.
fn parse_pkcs8(path: &str, text: &[u8]) -> Result<(PrivateKey, Option<Reference>), KeyFileError> {
    parse_block(first_pem_block(Path::new(path), text, is_private_label)?.ok_or(KeyFileError::NotPrivate)?)
}

fn is_private_label(label: &str) -> bool {
    label.ends_with("PRIVATE KEY")
}

/// Does the work of [`parse_pkcs8`] for one PEM block.
fn parse_block(block: pem::Pem) -> Result<(PrivateKey, Option<Reference>), KeyFileError> {
    // OpenSSL's older formats mark an encrypted key with the header `Proc-Type`.
    if block.tag() == "ENCRYPTED PRIVATE KEY" || block.headers().get("Proc-Type").is_some() {
        return Err(KeyFileError::Encrypted);
    }
    let tag = block.tag().to_owned();
    let der = Zeroizing::new(block.into_contents());
    let pkcs8 = match tag.as_str() {
        "PRIVATE KEY" => der,
        "RSA PRIVATE KEY" => pkcs8(RSA, Some(AnyRef::from(Null)), &der)?,
        "EC PRIVATE KEY" => from_sec1(&der)?,
        "DSA PRIVATE KEY" => from_dsa(&der)?,
        _ => return Err(KeyFileError::NotPrivate),
    };
    let key = PrivateKeyInfoRef::from_der(&pkcs8)?;
    let key_type = key_type(key.algorithm.oid).ok_or(UnsupportedKeyError::OtherKind)?;
    if key_type == KeyType::Rsa {
        // The key must be well-formed PKCS #1.
        RsaPrivateKeyRef::from_der(key.private_key.as_bytes())?;
    }
    let reference = Reference::parse(key_type, key.private_key.as_bytes());
    Ok((PrivateKey { key_type, pkcs8 }, reference))
}

/// Parses a public key from a file's content, and returns its SubjectPublicKeyInfo.
///
/// # Errors
///
/// Fails if the text has no public key.
pub fn parse_public_key(text: &[u8]) -> Result<Vec<u8>, KeyFileError> {
    parse_spki(UNNAMED, text)
}

fn parse_spki(path: &str, text: &[u8]) -> Result<Vec<u8>, KeyFileError> {
    let block = first_pem_block(Path::new(path), text, |label| label.ends_with("PUBLIC KEY"))?
        .ok_or(KeyFileError::NotPublic)?;
    let der = block.contents();
    match block.tag() {
        "PUBLIC KEY" => Ok(SubjectPublicKeyInfoRef::from_der(der)?.to_der()?),
        "RSA PUBLIC KEY" => {
            RsaPublicKeyRef::from_der(der)?;
            Ok(spki(RSA, Some(Null.into()), der)?)
        }
        _ => Err(KeyFileError::NotPublic),
    }
}

/// Returns the key type of a SubjectPublicKeyInfo, if it is RSA, EC or DSA.
#[must_use]
pub fn type_of_public(spki: &[u8]) -> Option<KeyType> {
    key_type(SubjectPublicKeyInfoRef::from_der(spki).ok()?.algorithm.oid)
}

fn key_type(algorithm: ObjectIdentifier) -> Option<KeyType> {
    match algorithm {
        RSA => Some(KeyType::Rsa),
        EC => Some(KeyType::Ec),
        DSA => Some(KeyType::Dsa),
        _ => None,
    }
}

/// Converts SEC 1, where the curve is part of the key, to PKCS #8, where it is an algorithm parameter.
fn from_sec1(der: &[u8]) -> Result<Zeroizing<Vec<u8>>, KeyFileError> {
    if has_explicit_curve(der) {
        return Err(UnsupportedKeyError::NamelessCurve.into());
    }
    let key = EcPrivateKey::from_der(der)?;
    let curve =
        key.parameters.and_then(EcParameters::named_curve).ok_or(UnsupportedKeyError::NamelessCurve)?;
    let without_curve = Zeroizing::new(EcPrivateKey { parameters: None, ..key }.to_der()?);
    Ok(pkcs8(EC, Some(AnyRef::from(&curve)), &without_curve)?)
}

/// Returns whether a key in SEC 1 spells out the parameters of its curve instead of naming the curve. The crate `sec1`
/// would report that key as malformed, so this function reads the DER itself.
fn has_explicit_curve(der: &[u8]) -> bool {
    let is_explicit = AnyRef::from_der(der).and_then(|key| {
        key.sequence(|reader| -> der::Result<bool> {
            // Skip the version and the private key.
            u8::decode(reader)?;
            <&OctetStringRef>::decode(reader)?;
            let parameters = ContextSpecific::<AnyRef<'_>>::decode_explicit(reader, TagNumber(0))?;
            // Skip the rest, because `sequence` fails if any bytes are left.
            reader.read_slice(reader.remaining_len())?;
            Ok(parameters.is_some_and(|parameters| parameters.value.tag() == Tag::Sequence))
        })
    });
    is_explicit.unwrap_or(false)
}

/// Converts a DSA key from OpenSSL's traditional encoding to PKCS #8. The traditional encoding is a sequence of the
/// version 0 and the numbers p, q, g, y and x. In PKCS #8, p, q and g are algorithm parameters, and x is the key.
fn from_dsa(der: &[u8]) -> Result<Zeroizing<Vec<u8>>, KeyFileError> {
    let numbers = SliceReader::new(der)?.sequence(|reader| -> der::Result<Vec<UintRef<'_>>> {
        (0..6).map(|_| UintRef::decode(reader)).collect()
    })?;
    let [_, p, q, g, _, x] = numbers.as_slice() else { return Err(KeyFileError::Damaged) };
    let parameters = vec![*p, *q, *g].to_der()?;
    let x = Zeroizing::new(x.to_der()?);
    Ok(pkcs8(DSA, Some(AnyRef::from_der(&parameters)?), &x)?)
}

#[cfg(test)]
mod tests {
    use super::{KeyFileError, PrivateKeyFile, encode, parse_private_key};

    /// `openssl genpkey`, and the same key by `openssl pkey -traditional`.
    const DSA: &str = "\
-----BEGIN PRIVATE KEY-----
MIIBXAIBADCCATQGByqGSM44BAEwggEnAoGBAO37q8rLgbYGPpVTMYqvPBgT6b3Q
X1tFrx8Ycw9t7w6weyFK/VvbqPU+CWGCBz6tf9HIzhm36pQnAUfoZKV6esYdoN3V
2YB/oZIyCSAUd2DpLERJO/bG5jzLxxFD6JyCEIvf7RRQx3V/txac8l/4EnzoeXfU
DB4unjL4XTdE326dAh0A2rw+tQUt9zsZxErsEKYfJrYS27ZaL88DJmW3OwKBgQDM
5q0UA72A0iNeEjKjKbqf4e1MdH4FZx5EMw4y+rtQhP7x3Dramt0WeHDcjlnm8Gsm
FMoFrOxOwFmEhrGl3vozL4zZMnFWnWK5G/COGGogwC2xRCXtdmkUrAYTWYWqBxwW
lIjd/U5j6KCGp+18xD3dNiDYAPiEsFg37tXB8en+MwQfAh0AzAPKxOZ7WrfKWCt7
jOWJ0hQxfSKBQf0BUf2nPw==
-----END PRIVATE KEY-----
";
    const TRADITIONAL_DSA: &str = "\
-----BEGIN DSA PRIVATE KEY-----
MIIBzAIBAAKBgQDt+6vKy4G2Bj6VUzGKrzwYE+m90F9bRa8fGHMPbe8OsHshSv1b
26j1Pglhggc+rX/RyM4Zt+qUJwFH6GSlenrGHaDd1dmAf6GSMgkgFHdg6SxESTv2
xuY8y8cRQ+icghCL3+0UUMd1f7cWnPJf+BJ86Hl31AweLp4y+F03RN9unQIdANq8
PrUFLfc7GcRK7BCmHya2Etu2Wi/PAyZltzsCgYEAzOatFAO9gNIjXhIyoym6n+Ht
THR+BWceRDMOMvq7UIT+8dw62prdFnhw3I5Z5vBrJhTKBazsTsBZhIaxpd76My+M
2TJxVp1iuRvwjhhqIMAtsUQl7XZpFKwGE1mFqgccFpSI3f1OY+ighqftfMQ93TYg
2AD4hLBYN+7VwfHp/jMCgYA1LW87blZL9JgvH3VQM4VFVxaOUZaxfqe+aPnsLRbW
sBLSCKuGGqUN1ArgUhovjYP70aGBeA9z8k6XZk8w0xvNOD1yN7rxcWr2eBdWC/V3
/VMTpqrfhlnskfzFY8Ey2/coRNVhzX04yVilRqeg9PR2FsHUYmf3leXHfukZ+Qjd
jgIdAMwDysTme1q3ylgre4zlidIUMX0igUH9AVH9pz8=
-----END DSA PRIVATE KEY-----
";

    #[test]
    fn a_traditional_dsa_key_is_converted_as_openssl_does() {
        let parsed = |text: &str| match parse_private_key(text.as_bytes()) {
            Ok(PrivateKeyFile::Real(key)) => encode("PRIVATE KEY", &key.pkcs8).to_string(),
            Ok(PrivateKeyFile::Handle(_)) | Err(_) => panic!("not a key: {text}"),
        };
        assert_eq!(parsed(DSA), DSA);
        assert_eq!(parsed(TRADITIONAL_DSA), DSA);
    }

    #[test]
    fn a_truncated_key_is_reported_as_damaged() {
        let der = pem::parse(TRADITIONAL_DSA).unwrap().into_contents();
        for length in 0..der.len() {
            let text = encode("DSA PRIVATE KEY", &der[..length]);
            assert!(matches!(parse_private_key(text.as_bytes()), Err(KeyFileError::Damaged)), "{length}");
        }
    }
}
