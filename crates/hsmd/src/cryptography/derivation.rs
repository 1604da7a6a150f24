//! Keys that are computed from other keys.
//!
//! aws-lc-rs agrees on secrets. It has neither the key derivation function of X9.63 nor SP 800-108 with a counter at any
//! place, but the hashes and codes that both are made of.

use aws_lc_rs::agreement::{PrivateKey, UnparsedPublicKey, agree};
use aws_lc_rs::digest::Context;
use zeroize::Zeroizing;

use super::data::{Unfit, authenticate};
use super::keys::ec::{Group, curve_of_private};
use super::keys::{Fresh, NotAKey, p224, secret};
use crypto::digest::algorithm;
use protocol::cipher::MacMechanism;
use protocol::derivation::{Derivation, X963};
use protocol::key::{Curve, KeyType};

/// Makes a secret key of `bytes` bytes: of a private key in PKCS #8, or of a secret one.
///
/// # Errors
///
/// If the parts of the derivation do not go together, or the type has no key of this length.
pub fn derive(
    derivation: &Derivation,
    base: &[u8],
    (key_type, bytes): (KeyType, u32),
) -> Result<Fresh, NotAKey> {
    // Before the work is done.
    let length = usize::try_from(bytes).ok().filter(|length| *length <= LONGEST).ok_or(NotAKey)?;
    let value = match derivation {
        Derivation::Agreement { public, kdf } => agree_with(base, public, kdf.as_ref(), length),
        Derivation::Counter { mechanism, before, counter_bytes, after } => {
            count_codes(*mechanism, base, (before, *counter_bytes, after), length)
        }
    };
    Ok(secret(key_type, &value.map_err(|_| NotAKey)?)?.made_here())
}

/// The longest secret key.
const LONGEST: usize = 3584;

/// Computes the secret of a private key and somebody's public key, and stretches it by the key derivation function.
fn agree_with(
    pkcs8: &[u8],
    public: &[u8],
    kdf: Option<&X963>,
    length: usize,
) -> Result<Zeroizing<Vec<u8>>, Unfit> {
    let derive = |common: &[u8]| match kdf {
        Some(kdf) => stretch(kdf, common, length),
        // PKCS #11 leaves out the first bytes of a secret that is too long.
        None => {
            let end = common.len().checked_sub(length).and_then(|start| common.get(start..));
            Ok(Zeroizing::new(end.ok_or(Unfit)?.to_vec()))
        }
    };
    let curve = curve_of_private(pkcs8).map_err(|_| Unfit)?;
    if curve == Curve::P224 {
        let public = p224::Public::from_point(public).map_err(|_| Unfit)?;
        return derive(&p224::Private::parse(pkcs8).map_err(|_| Unfit)?.agree(&public));
    }
    let algorithm = Group::of(curve).ok().and_then(|group| group.agreement).ok_or(Unfit)?;
    let private = PrivateKey::from_private_key_der(algorithm, pkcs8).map_err(|_| Unfit)?;
    agree(&private, UnparsedPublicKey::new(algorithm, public), Unfit, derive)
}

/// Hashes of the common secret, a counter, and what both sides say (SEC 1, 3.6.1).
fn stretch(
    X963 { hash, shared_info }: &X963,
    common: &[u8],
    length: usize,
) -> Result<Zeroizing<Vec<u8>>, Unfit> {
    join_blocks(length, |counter| {
        let mut context = Context::new(algorithm(*hash));
        [common, &counter.to_be_bytes(), shared_info].iter().for_each(|part| context.update(part));
        Ok(context.finish())
    })
}

/// Codes of a message that has a counter in it (SP 800-108, 4.1).
fn count_codes(
    mechanism: MacMechanism,
    key: &[u8],
    (before, counter_bytes, after): (&[u8], u8, &[u8]),
    length: usize,
) -> Result<Zeroizing<Vec<u8>>, Unfit> {
    // One byte counts far enough for the longest key.
    let left_out = size_of::<u32>().checked_sub(usize::from(counter_bytes)).filter(|left_out| *left_out < 4);
    let left_out = left_out.ok_or(Unfit)?;
    join_blocks(length, |counter| {
        let counter = counter.to_be_bytes();
        authenticate(mechanism, key, &[before, counter.get(left_out..).ok_or(Unfit)?, after].concat())
    })
}

/// The first `length` bytes of all blocks, which are counted from 1.
fn join_blocks<B: AsRef<[u8]>>(
    length: usize,
    block: impl Fn(u32) -> Result<B, Unfit>,
) -> Result<Zeroizing<Vec<u8>>, Unfit> {
    let mut all = Zeroizing::new(Vec::with_capacity(length));
    for counter in 1.. {
        let left = length.saturating_sub(all.len());
        if left == 0 {
            break;
        }
        all.extend(block(counter)?.as_ref().iter().take(left));
    }
    Ok(all)
}
