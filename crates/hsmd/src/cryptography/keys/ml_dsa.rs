//! ML-DSA key pairs, which can be generated but not imported. These use the `ml-dsa` crate, because aws-lc-rs signs
//! only whole messages, and not the representative µ that a caller has computed from a message.

use aws_lc_rs::rand;
use ml_dsa::pkcs8::spki::AssociatedAlgorithmIdentifier;
use ml_dsa::pkcs8::{EncodePrivateKey, EncodePublicKey};
use ml_dsa::{Keypair, MlDsa44, MlDsa65, MlDsa87, MlDsaParams, SigningKey};
use pkcs8::der::AnyRef;
use zeroize::Zeroizing;

use super::plaintext::pair_defaults;
use super::{InvalidKeyError, PlaintextKey};
use protocol::attribute::Attributes;
use protocol::key::{KeyClass, KeyType, ParameterSet};

/// Generates a key pair, the public key first.
pub(super) fn pair(set: ParameterSet) -> Result<[PlaintextKey; 2], InvalidKeyError> {
    match set {
        ParameterSet::MlDsa44 => pair_of::<MlDsa44>(set),
        ParameterSet::MlDsa65 => pair_of::<MlDsa65>(set),
        ParameterSet::MlDsa87 => pair_of::<MlDsa87>(set),
    }
}

fn pair_of<P>(set: ParameterSet) -> Result<[PlaintextKey; 2], InvalidKeyError>
where
    P: MlDsaParams + AssociatedAlgorithmIdentifier<Params = AnyRef<'static>>,
{
    let mut seed = Zeroizing::new([0; 32]);
    rand::fill(seed.as_mut_slice())?;
    let key = SigningKey::<P>::from_seed((&*seed).into());
    let pkcs8 = key.to_pkcs8_der().map_err(|_| InvalidKeyError)?;
    let spki = key.verifying_key().to_public_key_der().map_err(|_| InvalidKeyError)?;
    let attributes =
        |class, value_len| Attributes { value_len, ..pair_defaults(class, KeyType::MlDsa, spki.as_bytes()) };
    let public = PlaintextKey::new(attributes(KeyClass::Public, set.public_key_bytes()), spki.as_bytes());
    let private = PlaintextKey::new(attributes(KeyClass::Private, set.private_key_bytes()), pkcs8.as_bytes());
    Ok([public.mark_generated(), private.mark_generated()])
}
