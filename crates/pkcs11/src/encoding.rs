//! Keys in DER, out of the attributes that a program gives.

use crypto::oid::{EC, RSA};
use cryptoki_sys::{
    CK_ATTRIBUTE_TYPE, CKA_COEFFICIENT, CKA_EC_PARAMS, CKA_EC_POINT, CKA_EXPONENT_1, CKA_EXPONENT_2,
    CKA_KEY_TYPE, CKA_MODULUS, CKA_PRIME_1, CKA_PRIME_2, CKA_PRIVATE_EXPONENT, CKA_PUBLIC_EXPONENT,
    CKA_VALUE,
};
use der::asn1::{BitStringRef, Null, OctetStringRef, UintRef};
use der::{AnyRef, Decode, Encode};
use pkcs1::{RsaPrivateKeyRef, RsaPublicKeyRef};
use pkcs8::spki::{AlgorithmIdentifierRef, SubjectPublicKeyInfoRef};
use pkcs8::{EncodePrivateKey, ObjectIdentifier, PrivateKeyInfoRef};
use rsa::{BoxedUint, PrivateKey};
use sec1::EcPrivateKey;
use zeroize::Zeroizing;

use protocol::key::{KeyClass, KeyType};

use crate::error::Error;
use crate::template::Template;

/// The attributes that make up the value of such a key.
pub(crate) fn parts(class: KeyClass, key_type: KeyType) -> &'static [CK_ATTRIBUTE_TYPE] {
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

/// A public key as SubjectPublicKeyInfo.
pub(crate) fn public_key(template: &Template<'_>, key_type: KeyType) -> Result<Vec<u8>, Error> {
    let part = |kind| template.required(kind);
    match key_type {
        KeyType::Rsa => {
            let modulus = UintRef::new(part(CKA_MODULUS)?)?;
            let key = RsaPublicKeyRef { modulus, public_exponent: UintRef::new(part(CKA_PUBLIC_EXPONENT)?)? };
            info(RSA, Null.into(), &key.to_der()?)
        }
        KeyType::Ec => {
            let point = template.parsed(CKA_EC_POINT, |point| <&OctetStringRef>::from_der(point).ok())?;
            info(EC, template.parsed(CKA_EC_PARAMS, |curve| AnyRef::from_der(curve).ok())?, point.as_bytes())
        }
        KeyType::Dsa | KeyType::GenericSecret | KeyType::TripleDes | KeyType::Aes | KeyType::MlDsa => {
            Err(Error::AttributeValueInvalid.at(CKA_KEY_TYPE))
        }
    }
}

/// The value of a secret key, or a private key in PKCS #8.
pub(crate) fn value(template: &Template<'_>, key_type: KeyType) -> Result<Zeroizing<Vec<u8>>, Error> {
    let part = |kind| template.required(kind);
    let number = |kind| Ok::<_, Error>(UintRef::new(part(kind)?)?);
    match key_type {
        KeyType::Aes | KeyType::GenericSecret | KeyType::TripleDes => {
            Ok(Zeroizing::new(part(CKA_VALUE)?.to_vec()))
        }
        KeyType::Rsa
            if parts(KeyClass::Private, key_type).iter().any(|kind| template.bytes(*kind).is_none()) =>
        {
            recovered(template)
        }
        KeyType::Rsa => {
            let key = RsaPrivateKeyRef {
                modulus: number(CKA_MODULUS)?,
                public_exponent: number(CKA_PUBLIC_EXPONENT)?,
                private_exponent: number(CKA_PRIVATE_EXPONENT)?,
                prime1: number(CKA_PRIME_1)?,
                prime2: number(CKA_PRIME_2)?,
                exponent1: number(CKA_EXPONENT_1)?,
                exponent2: number(CKA_EXPONENT_2)?,
                coefficient: number(CKA_COEFFICIENT)?,
                other_prime_infos: None,
            };
            pkcs8(RSA, Null.into(), &Zeroizing::new(key.to_der()?))
        }
        KeyType::Ec => {
            let key = EcPrivateKey { private_key: part(CKA_VALUE)?, parameters: None, public_key: None };
            pkcs8(
                EC,
                template.parsed(CKA_EC_PARAMS, |curve| AnyRef::from_der(curve).ok())?,
                &Zeroizing::new(key.to_der()?),
            )
        }
        KeyType::Dsa | KeyType::MlDsa => Err(Error::AttributeValueInvalid.at(CKA_KEY_TYPE)),
    }
}

/// An RSA key in PKCS #8, with the primes recovered from n, e and d.
fn recovered(template: &Template<'_>) -> Result<Zeroizing<Vec<u8>>, Error> {
    let number = |kind| {
        let digits = |value| UintRef::new(value).ok().map(|number| number.as_bytes());
        let digits =
            template.parsed(kind, |value| digits(value).filter(|digits| (1..=512).contains(&digits.len())));
        digits.map(BoxedUint::from_be_slice_vartime)
    };
    let (n, e, d) = (number(CKA_MODULUS)?, number(CKA_PUBLIC_EXPONENT)?, number(CKA_PRIVATE_EXPONENT)?);
    let key = PrivateKey::from_components(n, e, d, Vec::new()).ok().and_then(|key| key.to_pkcs8_der().ok());
    key.map(|key| key.to_bytes()).ok_or_else(|| Error::AttributeValueInvalid.at(CKA_PRIVATE_EXPONENT))
}

fn info(oid: ObjectIdentifier, parameters: AnyRef<'_>, key: &[u8]) -> Result<Vec<u8>, Error> {
    let algorithm = AlgorithmIdentifierRef { oid, parameters: Some(parameters) };
    Ok(SubjectPublicKeyInfoRef { algorithm, subject_public_key: BitStringRef::from_bytes(key)? }.to_der()?)
}

fn pkcs8(oid: ObjectIdentifier, parameters: AnyRef<'_>, key: &[u8]) -> Result<Zeroizing<Vec<u8>>, Error> {
    let algorithm = AlgorithmIdentifierRef { oid, parameters: Some(parameters) };
    Ok(Zeroizing::new(PrivateKeyInfoRef::new(algorithm, OctetStringRef::new(key)?).to_der()?))
}

impl From<der::Error> for Error {
    fn from(_: der::Error) -> Self {
        Self::AttributeValueInvalid
    }
}
