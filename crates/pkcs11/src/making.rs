//! New keys: `C_GenerateKey` and `C_GenerateKeyPair`.

use cryptoki_sys::{
    CK_MECHANISM_TYPE, CK_OBJECT_HANDLE, CK_SESSION_HANDLE, CKA_EC_PARAMS, CKA_MODULUS_BITS,
    CKA_PUBLIC_EXPONENT, CKA_VALUE_LEN, CKM_AES_KEY_GEN, CKM_DES3_KEY_GEN, CKM_EC_KEY_PAIR_GEN,
    CKM_GENERIC_SECRET_KEY_GEN, CKM_RSA_PKCS_KEY_PAIR_GEN, CKM_RSA_X9_31_KEY_PAIR_GEN,
};

use protocol::creation::KeySource;
use protocol::flags::Flags;
use protocol::key::{GenerateByTemplate, KeyClass, KeySpec, KeyType};

use crate::curve;
use crate::error::Error;
use crate::slot::Slot;
use crate::template::Template;

/// Makes a secret key. It may sign and verify unless its template says otherwise, and nothing else unless it says so.
pub(crate) fn key(
    slot: &Slot,
    session: CK_SESSION_HANDLE,
    mechanism: CK_MECHANISM_TYPE,
    template: &Template<'_>,
) -> Result<CK_OBJECT_HANDLE, Error> {
    let (key_type, spec) = match mechanism {
        CKM_AES_KEY_GEN => (KeyType::Aes, KeySpec::Aes { bytes: template.number(CKA_VALUE_LEN)? }),
        CKM_GENERIC_SECRET_KEY_GEN => {
            (KeyType::GenericSecret, KeySpec::GenericSecret { bytes: template.number(CKA_VALUE_LEN)? })
        }
        CKM_DES3_KEY_GEN => (KeyType::TripleDes, KeySpec::TripleDes),
        _ => return Err(Error::MechanismInvalid),
    };
    let uses = Flags { sign: true, verify: true, ..Flags::default() };
    let shape: &[_] = if key_type == KeyType::TripleDes { &[] } else { &[CKA_VALUE_LEN] };
    let kind = (KeyClass::Secret, key_type);
    let for_others = template.for_others(kind)?;
    let template = template.for_new(kind, uses, shape)?;
    let generate = GenerateByTemplate { spec, templates: vec![template] };
    let [made] = slot.create(session, &[], KeySource::Generate(generate), [for_others])?;
    Ok(made)
}

/// Makes a pair, the public half first. Each half may do only what its template says.
pub(crate) fn pair(
    slot: &Slot,
    session: CK_SESSION_HANDLE,
    mechanism: CK_MECHANISM_TYPE,
    public: &Template<'_>,
    private: &Template<'_>,
) -> Result<[CK_OBJECT_HANDLE; 2], Error> {
    let (key_type, spec, shape): (_, _, &[_]) = match mechanism {
        CKM_RSA_PKCS_KEY_PAIR_GEN | CKM_RSA_X9_31_KEY_PAIR_GEN => {
            (KeyType::Rsa, rsa(public)?, &[CKA_MODULUS_BITS, CKA_PUBLIC_EXPONENT])
        }
        CKM_EC_KEY_PAIR_GEN => {
            let parameters = public.bytes(CKA_EC_PARAMS).ok_or(Error::TemplateIncomplete)?;
            let curve = curve::with_parameters(parameters).ok_or(Error::AttributeValueInvalid)?;
            (KeyType::Ec, KeySpec::Ec(curve), &[CKA_EC_PARAMS])
        }
        _ => return Err(Error::MechanismInvalid),
    };
    let (of_public, of_private) = ((KeyClass::Public, key_type), (KeyClass::Private, key_type));
    let for_others = [public.for_others(of_public)?, private.for_others(of_private)?];
    let public = public.for_new(of_public, Flags::default(), shape)?;
    let private = private.for_new(of_private, Flags::default(), &[])?;
    // They go to other HSMs together, or stay together on one.
    if public.lifetime != private.lifetime {
        return Err(Error::TemplateInconsistent);
    }
    let generate = GenerateByTemplate { spec, templates: vec![public, private] };
    slot.create(session, &[], KeySource::Generate(generate), for_others)
}

fn rsa(template: &Template<'_>) -> Result<KeySpec, Error> {
    let exponent = template.bytes(CKA_PUBLIC_EXPONENT).ok_or(Error::TemplateIncomplete)?;
    let digit = |number: u32, byte: &u8| number.checked_mul(256)?.checked_add(u32::from(*byte));
    let exponent = exponent.iter().try_fold(0, digit).ok_or(Error::AttributeValueInvalid)?;
    Ok(KeySpec::RsaWithExponent { bits: template.number(CKA_MODULUS_BITS)?, exponent })
}
