//! Key generation: `C_GenerateKey` and `C_GenerateKeyPair`.

use cryptoki_sys::{
    CK_OBJECT_HANDLE, CK_SESSION_HANDLE, CKA_EC_PARAMS, CKA_MODULUS_BITS, CKA_PUBLIC_EXPONENT, CKA_VALUE_LEN,
};
use der::Decode;
use pkcs8::ObjectIdentifier;

use client::ops::{NewKey, Usage};
use protocol::Refusal;
use protocol::flags::Flags;
use protocol::key::{Curve, KeyClass, KeySpec, KeyType, ParameterSet};

use crate::error::Error;
use crate::slot::Slot;
use crate::template::{Template, number};
use crate::vendor::CKA_CLOUDHSM_PARAMETER_SET;

/// The type of secret key that a mechanism generates.
#[derive(Clone, Copy)]
pub(crate) enum SecretGenerator {
    Aes,
    GenericSecret,
    TripleDes,
}

/// The type of pair that a mechanism generates.
#[derive(Clone, Copy)]
pub(crate) enum PairGenerator {
    Rsa,
    Ec,
    MlDsa,
}

/// Generates a secret key. It may sign and verify by default, and has other uses only if its template permits them.
pub(crate) fn secret_key(
    slot: &Slot,
    session: CK_SESSION_HANDLE,
    generator: SecretGenerator,
    template: &Template<'_>,
) -> Result<CK_OBJECT_HANDLE, Error> {
    let (key_type, spec) = match generator {
        SecretGenerator::Aes => (KeyType::Aes, KeySpec::Aes { bytes: template.number(CKA_VALUE_LEN)? }),
        SecretGenerator::GenericSecret => {
            (KeyType::GenericSecret, KeySpec::GenericSecret { bytes: template.number(CKA_VALUE_LEN)? })
        }
        SecretGenerator::TripleDes => (KeyType::TripleDes, KeySpec::TripleDes),
    };
    let default_uses = Flags { sign: true, verify: true, ..Flags::default() };
    // `consumed` lists the attributes that were read above, which `for_new` then skips.
    let consumed: &[_] = if key_type == KeyType::TripleDes { &[] } else { &[CKA_VALUE_LEN] };
    let kind = (KeyClass::Secret, key_type);
    let properties = template.properties(kind)?;
    let template = template.for_new(&slot.restrictions(), kind, default_uses, consumed)?;
    let lifetime = template.lifetime;
    let key = slot.client.generate_key(spec, NewKey { template, properties })?;
    Ok(slot.register(key, lifetime, session))
}

/// Generates a key pair, and returns the public key first. Each key has only the uses that its template permits.
pub(crate) fn key_pair(
    slot: &Slot,
    session: CK_SESSION_HANDLE,
    generator: PairGenerator,
    public: &Template<'_>,
    private: &Template<'_>,
) -> Result<[CK_OBJECT_HANDLE; 2], Error> {
    // `consumed` lists the attributes of the public template that are read here, which `for_new` then skips.
    let (key_type, spec, consumed): (_, _, &[_]) = match generator {
        PairGenerator::Rsa => (KeyType::Rsa, rsa_spec(public)?, &[CKA_MODULUS_BITS, CKA_PUBLIC_EXPONENT]),
        PairGenerator::Ec => {
            (KeyType::Ec, KeySpec::Ec(public.parsed(CKA_EC_PARAMS, curve)?), &[CKA_EC_PARAMS])
        }
        PairGenerator::MlDsa => {
            (KeyType::MlDsa, ml_dsa_spec(public, private)?, &[CKA_CLOUDHSM_PARAMETER_SET])
        }
    };

    // The private template may repeat the parameter set of ML-DSA.
    let private_consumed = if key_type == KeyType::MlDsa { consumed } else { &[] };
    let public_kind = (KeyClass::Public, key_type);
    let private_kind = (KeyClass::Private, key_type);
    let public_properties = public.properties(public_kind)?;
    let private_properties = private.properties(private_kind)?;
    let public = public.for_new(&slot.restrictions(), public_kind, Flags::default(), consumed)?;
    let private = private.for_new(&slot.restrictions(), private_kind, Flags::default(), private_consumed)?;

    // A pair of token keys is copied to the other HSMs together, and a pair of session keys stays together on one HSM.
    // So a pair cannot have one key of each kind.
    if public.lifetime != private.lifetime {
        return Err(Error::TemplateInconsistent.about("CKA_TOKEN differs between the two keys"));
    }

    let lifetime = public.lifetime;
    let public = NewKey { template: public, properties: public_properties };
    let private = NewKey { template: private, properties: private_properties };
    match slot.client.generate_key_pair(spec, public, private) {
        Err(client::Error::Refused(Refusal::NotInFipsMode)) if spec == KeySpec::Ec(Curve::Ed25519) => {
            Err(Error::NoEd25519)
        }
        keys => Ok(keys?.map(|key| slot.register(key, lifetime, session))),
    }
}

fn curve(parameters: &[u8]) -> Option<Curve> {
    crypto::curve::named(ObjectIdentifier::from_der(parameters).ok()?)
}

fn rsa_spec(template: &Template<'_>) -> Result<KeySpec, Error> {
    // The exponent is big-endian, and must fit in 32 bits.
    let append_byte = |number: u32, byte: &u8| number.checked_mul(256)?.checked_add(u32::from(*byte));
    let exponent =
        template.parsed(CKA_PUBLIC_EXPONENT, |exponent| exponent.iter().try_fold(0, append_byte))?;
    Ok(KeySpec::RsaWithExponent { bits: template.number(CKA_MODULUS_BITS)?, exponent })
}

fn ml_dsa_spec(public: &Template<'_>, private: &Template<'_>) -> Result<KeySpec, Error> {
    for template in [public, private] {
        template.forbid_usage(|usage| !matches!(usage, Usage::Sign | Usage::Verify))?;
    }
    let kind = CKA_CLOUDHSM_PARAMETER_SET;
    if public.bytes(kind).zip(private.bytes(kind)).is_some_and(|(one, other)| one != other) {
        return Err(Error::TemplateInconsistent.at(kind));
    }
    // The values 1, 2 and 3 stand for ML-DSA-44, -65 and -87.
    let find_set = |value| (1..).zip(ParameterSet::ALL).find(|(known, _)| number(value).ok() == Some(*known));
    let (_, set) = public.parsed(kind, find_set)?;
    Ok(KeySpec::MlDsa(set))
}
