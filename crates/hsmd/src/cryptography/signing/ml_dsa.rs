//! ML-DSA signatures (FIPS 204), over a message with an empty context or over an external µ.

use der::Decode;
use ml_dsa::pkcs8::spki::AssociatedAlgorithmIdentifier;
use ml_dsa::{MlDsa44, MlDsa65, MlDsa87, MlDsaParams, Signature, SigningKey, VerifyingKey};
use pkcs8::PrivateKeyInfoRef;
use pkcs8::der::AnyRef;
use pkcs8::spki::SubjectPublicKeyInfoRef;

use super::{NotVerified, Unfit};
use crate::cryptography::random::Random;

/// The input to a signature: the message, or its representative µ.
#[derive(Clone, Copy)]
pub(super) enum Signed<'a> {
    Message(&'a [u8]),
    Mu(&'a [u8]),
}

pub(super) fn sign(pkcs8: &[u8], what: Signed<'_>) -> Result<Vec<u8>, Unfit> {
    let key = PrivateKeyInfoRef::from_der(pkcs8).map_err(|_| Unfit)?;
    let oid = key.algorithm.oid;
    if oid == MlDsa44::ALGORITHM_IDENTIFIER.oid {
        sign_with::<MlDsa44>(key, what)
    } else if oid == MlDsa65::ALGORITHM_IDENTIFIER.oid {
        sign_with::<MlDsa65>(key, what)
    } else {
        sign_with::<MlDsa87>(key, what)
    }
}

fn sign_with<P>(key: PrivateKeyInfoRef<'_>, what: Signed<'_>) -> Result<Vec<u8>, Unfit>
where
    P: MlDsaParams + AssociatedAlgorithmIdentifier<Params = AnyRef<'static>>,
{
    let key = SigningKey::<P>::try_from(key).map_err(|_| Unfit)?;
    let signature = match what {
        Signed::Message(message) => key.expanded_key().sign_randomized(message, &[], &mut Random),
        Signed::Mu(mu) => {
            key.expanded_key().sign_mu_randomized(mu.try_into().map_err(|_| Unfit)?, &mut Random)
        }
    };
    Ok(signature.map_err(|_| Unfit)?.encode().to_vec())
}

pub(super) fn verify(spki: &[u8], what: Signed<'_>, signature: &[u8]) -> Result<(), NotVerified> {
    let key = SubjectPublicKeyInfoRef::from_der(spki).map_err(|_| Unfit)?;
    let oid = key.algorithm.oid;
    if oid == MlDsa44::ALGORITHM_IDENTIFIER.oid {
        verify_with::<MlDsa44>(key, what, signature)
    } else if oid == MlDsa65::ALGORITHM_IDENTIFIER.oid {
        verify_with::<MlDsa65>(key, what, signature)
    } else {
        verify_with::<MlDsa87>(key, what, signature)
    }
}

fn verify_with<P>(
    key: SubjectPublicKeyInfoRef<'_>,
    what: Signed<'_>,
    signature: &[u8],
) -> Result<(), NotVerified>
where
    P: MlDsaParams + AssociatedAlgorithmIdentifier<Params = AnyRef<'static>>,
{
    let key = VerifyingKey::<P>::try_from(key).map_err(|_| Unfit)?;
    let signature = Signature::<P>::try_from(signature).map_err(|_| NotVerified::Wrong)?;
    let is_right = match what {
        Signed::Message(message) => key.verify_with_context(message, &[], &signature),
        Signed::Mu(mu) => key.verify_mu(mu.try_into().map_err(|_| Unfit)?, &signature),
    };
    if is_right { Ok(()) } else { Err(NotVerified::Wrong) }
}
