//! Key import: `C_CreateObject`.

use cryptoki_sys::{
    CK_ATTRIBUTE_TYPE, CK_OBJECT_HANDLE, CK_SESSION_HANDLE, CKA_COEFFICIENT, CKA_EC_PARAMS, CKA_EC_POINT,
    CKA_EXPONENT_1, CKA_EXPONENT_2, CKA_KEY_TYPE, CKA_MODULUS, CKA_PRIME_1, CKA_PRIME_2,
    CKA_PRIVATE_EXPONENT, CKA_PUBLIC_EXPONENT, CKA_VALUE,
};
use der::Decode;
use der::asn1::OctetStringRef;
use zeroize::Zeroizing;

use client::ops::{KeyValue, NewKey};
use embedding::import::ImportError;
use key_file::encoding::{self, EncodingError, RsaComponents};
use protocol::key::{KeyClass, KeyType};

use crate::error::Error;
use crate::slot::Slot;
use crate::template::Template;

/// Imports the key in a template. The key has only the uses that the template permits.
pub(crate) fn import_key(
    slot: &Slot,
    session: CK_SESSION_HANDLE,
    template: &Template<'_>,
) -> Result<CK_OBJECT_HANDLE, Error> {
    let class = template.class()?;
    let key_type = template.key_type()?;
    let new = NewKey {
        template: template.for_import(
            &slot.restrictions(),
            (class, key_type),
            components(class, key_type),
        )?,
        properties: template.properties((class, key_type))?,
    };

    let import = |value: KeyValue<'_>| embedding::import::import_key(&slot.client, value, &new);
    let key = match class {
        KeyClass::Public => import(KeyValue::Public(&public_key(template, key_type)?)),
        KeyClass::Private => import(KeyValue::Private(key_type, &secret_value(template, key_type)?)),
        KeyClass::Secret => import(KeyValue::Secret(key_type, &secret_value(template, key_type)?)),
    };

    match key {
        Ok(key) => Ok(slot.register(key, new.template.lifetime, session)),
        Err(ImportError::Value(cause, _)) => Err(Error::AttributeValueInvalid.about(cause)),
        Err(ImportError::Other(error)) => Err(error.into()),
    }
}

/// Returns the attributes that make up the value of a key of this class and type.
fn components(class: KeyClass, key_type: KeyType) -> &'static [CK_ATTRIBUTE_TYPE] {
    match (class, key_type) {
        (KeyClass::Public, KeyType::Rsa) => &[CKA_MODULUS, CKA_PUBLIC_EXPONENT],
        (KeyClass::Public, KeyType::Ec) => &[CKA_EC_PARAMS, CKA_EC_POINT],
        (KeyClass::Private, KeyType::Rsa) => &[
            CKA_MODULUS,
            CKA_PUBLIC_EXPONENT,
            CKA_PRIVATE_EXPONENT,
            CKA_PRIME_1,
            CKA_PRIME_2,
            CKA_EXPONENT_1,
            CKA_EXPONENT_2,
            CKA_COEFFICIENT,
        ],
        (KeyClass::Private, KeyType::Ec) => &[CKA_EC_PARAMS, CKA_VALUE],
        (KeyClass::Secret, _) => &[CKA_VALUE],
        (KeyClass::Public | KeyClass::Private, _) => &[],
    }
}

/// Returns the SubjectPublicKeyInfo of the public key in a template.
fn public_key(template: &Template<'_>, key_type: KeyType) -> Result<Vec<u8>, Error> {
    let spki = match key_type {
        KeyType::Rsa => {
            encoding::rsa_public_key(template.required(CKA_MODULUS)?, template.required(CKA_PUBLIC_EXPONENT)?)
        }
        KeyType::Ec => {
            let point = template.parsed(CKA_EC_POINT, |point| <&OctetStringRef>::from_der(point).ok())?;
            encoding::ec_public_key(template.required(CKA_EC_PARAMS)?, point.as_bytes())
        }
        KeyType::Dsa | KeyType::GenericSecret | KeyType::TripleDes | KeyType::Aes | KeyType::MlDsa => {
            return Err(Error::AttributeValueInvalid.at(CKA_KEY_TYPE));
        }
    };
    spki.map_err(invalid_component)
}

/// Returns the value of the secret key in a template, or its private key in PKCS #8.
fn secret_value(template: &Template<'_>, key_type: KeyType) -> Result<Zeroizing<Vec<u8>>, Error> {
    let pkcs8 = match key_type {
        KeyType::Aes | KeyType::GenericSecret | KeyType::TripleDes => {
            return Ok(Zeroizing::new(template.required(CKA_VALUE)?.to_vec()));
        }
        KeyType::Rsa => encoding::rsa_private_key(&RsaComponents {
            modulus: template.required(CKA_MODULUS)?,
            public_exponent: template.required(CKA_PUBLIC_EXPONENT)?,
            private_exponent: template.required(CKA_PRIVATE_EXPONENT)?,
            crt: crt_components(template),
        }),
        KeyType::Ec => {
            let scalar = template.required(CKA_VALUE)?;
            encoding::ec_private_key(template.required(CKA_EC_PARAMS)?, scalar)
        }
        KeyType::Dsa | KeyType::MlDsa => return Err(Error::AttributeValueInvalid.at(CKA_KEY_TYPE)),
    };
    pkcs8.map_err(invalid_component)
}

/// Returns the CRT values of a private RSA key, or `None` unless the template has all five.
fn crt_components<'a>(template: &Template<'a>) -> Option<[&'a [u8]; 5]> {
    let [p, q, dp, dq, q_inverse] =
        [CKA_PRIME_1, CKA_PRIME_2, CKA_EXPONENT_1, CKA_EXPONENT_2, CKA_COEFFICIENT]
            .map(|kind| template.bytes(kind));
    Some([p?, q?, dp?, dq?, q_inverse?])
}

fn invalid_component(error: EncodingError) -> Error {
    Error::AttributeValueInvalid.at(match error {
        EncodingError::Curve => CKA_EC_PARAMS,
        EncodingError::Modulus => CKA_MODULUS,
        EncodingError::PublicExponent => CKA_PUBLIC_EXPONENT,
        EncodingError::PrivateExponent => CKA_PRIVATE_EXPONENT,
        _ => return Error::AttributeValueInvalid,
    })
}
