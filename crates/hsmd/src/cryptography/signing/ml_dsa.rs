//! ML-DSA signatures (FIPS 204). The input is either a message, which is signed with an empty context string, or µ.
//! µ is a 64-byte hash that the client computes from the message and the public key.

use der::Decode;
use ml_dsa::pkcs8::spki::AssociatedAlgorithmIdentifier;
use ml_dsa::{MlDsa44, MlDsa65, MlDsa87, MlDsaParams, Signature, SigningKey, VerifyingKey};
use pkcs8::PrivateKeyInfoRef;
use pkcs8::der::AnyRef;
use pkcs8::spki::SubjectPublicKeyInfoRef;

use super::{SignError, VerifyError};
use crate::cryptography::random::Random;

/// The input to a signature.
#[derive(Clone, Copy)]
pub(super) enum Input<'a> {
    Message(&'a [u8]),
    Mu(&'a [u8]),
}

pub(super) fn sign(pkcs8: &[u8], input: Input<'_>) -> Result<Vec<u8>, SignError> {
    let key = PrivateKeyInfoRef::from_der(pkcs8).map_err(|_| SignError)?;
    let oid = key.algorithm.oid;
    if oid == MlDsa44::ALGORITHM_IDENTIFIER.oid {
        sign_with::<MlDsa44>(key, input)
    } else if oid == MlDsa65::ALGORITHM_IDENTIFIER.oid {
        sign_with::<MlDsa65>(key, input)
    } else {
        // `sign_with` checks the OID, and rejects a key of any other algorithm.
        sign_with::<MlDsa87>(key, input)
    }
}

fn sign_with<P>(key: PrivateKeyInfoRef<'_>, input: Input<'_>) -> Result<Vec<u8>, SignError>
where
    P: MlDsaParams + AssociatedAlgorithmIdentifier<Params = AnyRef<'static>>,
{
    let key = SigningKey::<P>::try_from(key).map_err(|_| SignError)?;
    let signature = match input {
        Input::Message(message) => key.expanded_key().sign_randomized(message, &[], &mut Random),
        Input::Mu(mu) => {
            key.expanded_key().sign_mu_randomized(mu.try_into().map_err(|_| SignError)?, &mut Random)
        }
    };
    Ok(signature.map_err(|_| SignError)?.encode().to_vec())
}

pub(super) fn verify(spki: &[u8], input: Input<'_>, signature: &[u8]) -> Result<(), VerifyError> {
    let key = SubjectPublicKeyInfoRef::from_der(spki).map_err(|_| SignError)?;
    let oid = key.algorithm.oid;
    if oid == MlDsa44::ALGORITHM_IDENTIFIER.oid {
        verify_with::<MlDsa44>(key, input, signature)
    } else if oid == MlDsa65::ALGORITHM_IDENTIFIER.oid {
        verify_with::<MlDsa65>(key, input, signature)
    } else {
        verify_with::<MlDsa87>(key, input, signature)
    }
}

fn verify_with<P>(
    key: SubjectPublicKeyInfoRef<'_>,
    input: Input<'_>,
    signature: &[u8],
) -> Result<(), VerifyError>
where
    P: MlDsaParams + AssociatedAlgorithmIdentifier<Params = AnyRef<'static>>,
{
    let key = VerifyingKey::<P>::try_from(key).map_err(|_| SignError)?;
    let signature = Signature::<P>::try_from(signature).map_err(|_| VerifyError::Wrong)?;
    let is_valid = match input {
        Input::Message(message) => key.verify_with_context(message, &[], &signature),
        Input::Mu(mu) => key.verify_mu(mu.try_into().map_err(|_| SignError)?, &signature),
    };
    if is_valid { Ok(()) } else { Err(VerifyError::Wrong) }
}
