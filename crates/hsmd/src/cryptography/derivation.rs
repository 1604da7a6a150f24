//! Key derivation: ECDH, with or without the X9.63 KDF, and the SP 800-108 counter-mode KDF.
//!
//! aws-lc-rs provides ECDH. It has neither the X9.63 KDF nor SP 800-108 with a counter at an arbitrary
//! position, so both are built here from its hashes and MACs.

use aws_lc_rs::agreement::{PrivateKey, UnparsedPublicKey, agree};
use aws_lc_rs::digest::Context;
use zeroize::Zeroizing;

use super::data::{CipherError, compute_mac};
use super::keys::ec::{Group, curve_of_private};
use super::keys::{InvalidKeyError, PlaintextKey, p224, secret};
use crypto::digest::algorithm;
use protocol::cipher::MacMechanism;
use protocol::derivation::{Derivation, X963};
use protocol::key::{Curve, KeyType};

/// Derives a secret key of `bytes` bytes. `base` is a private key in PKCS #8 for ECDH, and the value of a secret key
/// for the counter-mode KDF.
///
/// # Errors
///
/// Fails if the parameters do not match the base key, or the length is not valid for the key type.
pub fn derive(
    derivation: &Derivation,
    base: &[u8],
    (key_type, bytes): (KeyType, u32),
) -> Result<PlaintextKey, InvalidKeyError> {
    // Check the length before doing any work.
    let length =
        usize::try_from(bytes).ok().filter(|length| *length <= MAX_KEY_LEN).ok_or(InvalidKeyError)?;
    let value = match derivation {
        Derivation::Agreement { public, kdf } => ecdh(base, public, kdf.as_ref(), length),
        Derivation::Counter { mechanism, before, counter_bytes, after } => {
            counter_kdf(*mechanism, base, (before, *counter_bytes, after), length)
        }
    };
    Ok(secret(key_type, &value.map_err(|_| InvalidKeyError)?)?.mark_generated())
}

/// The maximum length of a secret key, in bytes.
const MAX_KEY_LEN: usize = 3584;

/// Computes the ECDH shared secret, and applies the KDF if there is one.
fn ecdh(
    pkcs8: &[u8],
    public: &[u8],
    kdf: Option<&X963>,
    length: usize,
) -> Result<Zeroizing<Vec<u8>>, CipherError> {
    let derive = |shared_secret: &[u8]| match kdf {
        Some(kdf) => x963_kdf(kdf, shared_secret, length),
        // Without a KDF, PKCS #11 takes the last `length` bytes of the shared secret.
        None => {
            let end = shared_secret.len().checked_sub(length).and_then(|start| shared_secret.get(start..));
            Ok(Zeroizing::new(end.ok_or(CipherError)?.to_vec()))
        }
    };
    let curve = curve_of_private(pkcs8).map_err(|_| CipherError)?;
    if curve == Curve::P224 {
        let public = p224::Public::from_point(public).map_err(|_| CipherError)?;
        return derive(&p224::Private::parse(pkcs8).map_err(|_| CipherError)?.agree(&public));
    }
    let algorithm = Group::of(curve).ok().and_then(|group| group.agreement).ok_or(CipherError)?;
    let private = PrivateKey::from_private_key_der(algorithm, pkcs8).map_err(|_| CipherError)?;
    agree(&private, UnparsedPublicKey::new(algorithm, public), CipherError, derive)
}

/// Applies the X9.63 KDF (SEC 1, 3.6.1).
fn x963_kdf(
    X963 { hash, shared_info }: &X963,
    shared_secret: &[u8],
    length: usize,
) -> Result<Zeroizing<Vec<u8>>, CipherError> {
    join_blocks(length, |counter| {
        let mut context = Context::new(algorithm(*hash));
        [shared_secret, &counter.to_be_bytes(), shared_info].iter().for_each(|part| context.update(part));
        Ok(context.finish())
    })
}

/// Applies the counter-mode KDF (SP 800-108, 4.1). Each block is the MAC of `before`, the block's number as a
/// big-endian counter of `counter_bytes` bytes, and `after`.
fn counter_kdf(
    mechanism: MacMechanism,
    key: &[u8],
    (before, counter_bytes, after): (&[u8], u8, &[u8]),
    length: usize,
) -> Result<Zeroizing<Vec<u8>>, CipherError> {
    // The counter is the last 1 to 4 bytes of a `u32`, so the bytes before it are skipped. The counter cannot overflow:
    // even 255 blocks of 16 bytes, the shortest MAC, are longer than the longest key.
    let skipped = size_of::<u32>().checked_sub(usize::from(counter_bytes)).filter(|skipped| *skipped < 4);
    let skipped = skipped.ok_or(CipherError)?;
    join_blocks(length, |counter| {
        let counter = counter.to_be_bytes();
        compute_mac(mechanism, key, &[before, counter.get(skipped..).ok_or(CipherError)?, after].concat())
    })
}

/// Concatenates the blocks numbered from 1, and returns the first `length` bytes.
fn join_blocks<B: AsRef<[u8]>>(
    length: usize,
    block: impl Fn(u32) -> Result<B, CipherError>,
) -> Result<Zeroizing<Vec<u8>>, CipherError> {
    let mut output = Zeroizing::new(Vec::with_capacity(length));
    for counter in 1.. {
        let remaining = length.saturating_sub(output.len());
        if remaining == 0 {
            break;
        }
        output.extend(block(counter)?.as_ref().iter().take(remaining));
    }
    Ok(output)
}
