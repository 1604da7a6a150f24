//! Keeps a command's output from replacing a private key, such as the cluster's own `customerCA.key`.
//!
//! A file may be replaced if its keys are only references to keys in an HSM. A real key may be replaced by itself, or
//! by its reference. No copy is kept then, because that is how a user removes the plaintext of an imported key.

use std::path::Path;

use aws_lc_rs::agreement::{self, ECDH_P256, ECDH_P384, ECDH_P521};
use der::Decode;
use pem::Pem;
use pkcs1::RsaPrivateKeyRef;
use pkcs8::PrivateKeyInfoRef;
use sec1::EcPrivateKey;

use super::{KeyFileError, PrivateKey, is_private_label, parse_block};
use files::{AccessError, Content, content_at_risk, is_private_der, pem_blocks};
use protocol::attribute::Attributes;
use protocol::key::KeyType;

/// Writes a file that a command names, as [`files::write`] does.
///
/// # Errors
///
/// Also fails if the write would destroy a private key.
pub fn write(path: &str, content: &[u8], kind: Content) -> Result<(), AccessError> {
    check_replaceable(path, content)?;
    files::write(path, content, kind)
}

/// Checks that a file may get a reference to this key. A session key ends with its session, so its reference must not
/// replace a private key, which may be the only lasting copy.
///
/// # Errors
///
/// Fails if the key is a session key, and the file has a private key.
pub fn check_referable(path: &str, key: &Attributes) -> Result<(), AccessError> {
    if key.token { Ok(()) } else { check_replaceable(path, &[]).map_err(|_| AccessError::SessionReference) }
}

/// Checks that a file has no private key other than the one in its new content. A command whose output is never a
/// private key can pass an empty content, and so check the file before it acts.
///
/// # Errors
///
/// Fails if the write would destroy a private key.
pub fn check_replaceable(path: &str, new: &[u8]) -> Result<(), AccessError> {
    let Some(old) = content_at_risk(Path::new(path)).filter(|old| **old != new) else { return Ok(()) };
    let new_keys: Vec<_> =
        private_blocks(path, new).unwrap_or_default().into_iter().flat_map(parse_block).collect();
    check_keys(path, &old, |key| new_keys.iter().any(|(new, _)| is_same_key(key, new)))
}

/// Checks that a file has no private key other than the key in the HSMs that has these attributes. Only their public
/// numbers are compared, so a command can check the file before it exports that key.
///
/// # Errors
///
/// Fails if the file has another private key, or one whose public number is unknown.
pub fn check_replaceable_by(path: &str, key: &Attributes) -> Result<(), AccessError> {
    let Some(old) = content_at_risk(Path::new(path)) else { return Ok(()) };
    // For an EC key, the field `modulus` has the point.
    let public = match key.modulus.as_deref() {
        Some(point) if key.key_type == KeyType::Ec => x_of_point(point),
        modulus => modulus.map(<[u8]>::to_vec),
    };
    check_keys(path, &old, |old| public.is_some() && numbers(old).is_some_and(|(own, _)| own == public))
}

/// Checks that each private key in a file's content is a reference, or is a key that the new content keeps.
fn check_keys(path: &str, content: &[u8], is_kept: impl Fn(&PrivateKey) -> bool) -> Result<(), AccessError> {
    let is_replaceable = |block| match parse_block(block) {
        Ok((_, Some(_reference))) => true,
        Ok((key, None)) => is_kept(&key),
        // An encrypted key, or one of another kind, cannot be compared.
        Err(_) => false,
    };

    // A damaged block may still be somebody's only copy of a key.
    let loses_nothing =
        private_blocks(path, content).is_some_and(|blocks| blocks.into_iter().all(is_replaceable));
    if loses_nothing { Ok(()) } else { Err(AccessError::PrivateKey) }
}

/// Returns the private keys of a file in PEM, or the one key of a file in DER. Returns `None` if a block is damaged, or
/// if the file is a key in DER that is encrypted or of an unknown kind.
fn private_blocks(path: &str, content: &[u8]) -> Option<Vec<Pem>> {
    let as_der = ["PRIVATE KEY", "RSA PRIVATE KEY", "EC PRIVATE KEY"].map(|label| Pem::new(label, content));
    let is_key = |block: &Pem| matches!(parse_block(block.clone()), Ok(_) | Err(KeyFileError::Flawed(_)));
    match as_der.into_iter().find(is_key) {
        Some(block) => Some(vec![block]),
        None if is_private_der(content) => None,
        None => pem_blocks(Path::new(path), content, is_private_label).ok(),
    }
}

/// Returns whether two keys have the same public number, or the same secret. A reference has only the former, whereas
/// the file of an EC or DSA key may have only the latter.
fn is_same_key(one: &PrivateKey, other: &PrivateKey) -> bool {
    numbers(one).zip(numbers(other)).is_some_and(|((own_public, own_secret), (public, secret))| {
        (own_public.is_some() && own_public == public) || own_secret == secret
    })
}

/// Returns a key's modulus or the X coordinate of its point, if that is known, and its secret number.
fn numbers(key: &PrivateKey) -> Option<(Option<Vec<u8>>, &[u8])> {
    let der = PrivateKeyInfoRef::from_der(&key.pkcs8).ok()?.private_key.as_bytes();
    Some(if key.key_type == KeyType::Rsa {
        let rsa = RsaPrivateKeyRef::from_der(der).ok()?;
        (Some(rsa.modulus.as_bytes().to_vec()), rsa.private_exponent.as_bytes())
    } else {
        EcPrivateKey::from_der(der).map_or((None, der), |ec| (x_coordinate(&ec), ec.private_key))
    })
}

/// A file may have its key's point in full, compressed to the X coordinate, or not at all. In the last case, the point
/// can be computed on the three curves that AWS-LC offers for that.
fn x_coordinate(key: &EcPrivateKey<'_>) -> Option<Vec<u8>> {
    let compute = |curve| {
        agreement::PrivateKey::from_private_key(curve, key.private_key).ok()?.compute_public_key().ok()
    };
    let point = match key.public_key {
        Some(point) => point.to_vec(),
        None => [&ECDH_P256, &ECDH_P384, &ECDH_P521].into_iter().find_map(compute)?.as_ref().to_vec(),
    };
    x_of_point(&point)
}

fn x_of_point(point: &[u8]) -> Option<Vec<u8>> {
    match point.split_first()? {
        (4, x_and_y) => x_and_y.get(..x_and_y.len() / 2).map(<[u8]>::to_vec),
        (_, x) => Some(x.to_vec()),
    }
}
