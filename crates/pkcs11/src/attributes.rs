//! Encodes the attributes of keys as PKCS #11 does, with numbers in native byte order, and writes them to the template
//! of `C_GetAttributeValue`.

use cryptoki_sys::{
    CK_ATTRIBUTE_TYPE, CK_UNAVAILABLE_INFORMATION, CKA_ALWAYS_SENSITIVE, CKA_CHECK_VALUE, CKA_CLASS,
    CKA_COEFFICIENT, CKA_DECRYPT, CKA_DERIVE, CKA_DESTROYABLE, CKA_EC_PARAMS, CKA_EC_POINT, CKA_ENCRYPT,
    CKA_EXPONENT_1, CKA_EXPONENT_2, CKA_EXTRACTABLE, CKA_ID, CKA_KEY_TYPE, CKA_LABEL, CKA_LOCAL,
    CKA_MODIFIABLE, CKA_MODULUS, CKA_MODULUS_BITS, CKA_NEVER_EXTRACTABLE, CKA_PRIME_1, CKA_PRIME_2,
    CKA_PRIVATE, CKA_PRIVATE_EXPONENT, CKA_PUBLIC_EXPONENT, CKA_SENSITIVE, CKA_SIGN, CKA_SIGN_RECOVER,
    CKA_TOKEN, CKA_TRUSTED, CKA_UNWRAP, CKA_UNWRAP_TEMPLATE, CKA_VALUE, CKA_VALUE_LEN, CKA_VERIFY,
    CKA_VERIFY_RECOVER, CKA_WRAP, CKA_WRAP_TEMPLATE, CKA_WRAP_WITH_TRUSTED,
};
use der::Encode;
use der::asn1::OctetStringRef;

use protocol::attribute::Attributes;
use protocol::key::{KeyClass, KeyType, ParameterSet};
use protocol::key_id;

use crate::abi::{Attribute, AttributeOut};
use crate::buffer::count;
use crate::error::Error;
use crate::names;
use crate::vendor::CKA_CLOUDHSM_PARAMETER_SET;

/// Returns the value of an attribute.
pub(crate) fn value(key: &Attributes, kind: CK_ATTRIBUTE_TYPE) -> Result<Vec<u8>, Error> {
    let flag = |is_set: bool| Ok(vec![u8::from(is_set)]);
    let number = |number: u32| Ok(u64::from(number).to_ne_bytes().to_vec());
    let refuse_secret = || {
        if key.class == KeyClass::Public {
            Err(Error::AttributeTypeInvalid)
        } else {
            Err(Error::AttributeSensitive)
        }
    };

    match kind {
        CKA_CLASS => number(key.class.number()),
        CKA_KEY_TYPE => number(key.key_type.number()),
        CKA_TOKEN => flag(key.token),
        CKA_PRIVATE => flag(true),
        CKA_MODIFIABLE => flag(!key.unmodifiable),
        CKA_CLOUDHSM_PARAMETER_SET if key.key_type == KeyType::MlDsa => {
            // The values 1, 2 and 3 stand for ML-DSA-44, -65 and -87. The key's length shows which set it has.
            let (set_number, _) = (1..)
                .zip(ParameterSet::ALL)
                .find(|(_, set)| Some(*set) == ParameterSet::of_length(key.value_len))
                .ok_or(Error::BadReply)?;
            number(set_number)
        }
        CKA_LABEL => Ok(key.label.clone().into_bytes()),
        CKA_ID => Ok(key_id::bytes(&key.id)),
        CKA_TRUSTED => flag(key.trusted),
        CKA_ENCRYPT => flag(key.encrypt),
        CKA_DECRYPT => flag(key.decrypt),
        CKA_WRAP => flag(key.wrap),
        CKA_UNWRAP => flag(key.unwrap),
        CKA_SIGN => flag(key.sign),
        CKA_VERIFY => flag(key.verify),
        CKA_DERIVE => flag(key.derive),
        CKA_SIGN_RECOVER | CKA_VERIFY_RECOVER if key.key_type == KeyType::Rsa => flag(false),
        CKA_LOCAL => flag(key.local),
        CKA_ALWAYS_SENSITIVE => flag(key.always_sensitive),
        CKA_DESTROYABLE => flag(key.destroyable),
        CKA_CHECK_VALUE => key.kcv.map(|kcv| kcv.to_vec()).ok_or(Error::AttributeTypeInvalid),
        CKA_MODULUS | CKA_MODULUS_BITS | CKA_PUBLIC_EXPONENT | CKA_EC_PARAMS | CKA_EC_POINT => {
            public_component(key, kind)
        }
        CKA_VALUE_LEN if matches!(key.key_type, KeyType::Aes | KeyType::GenericSecret) => {
            number(key.value_len)
        }
        CKA_VALUE | CKA_PRIVATE_EXPONENT | CKA_PRIME_1 | CKA_PRIME_2 | CKA_EXPONENT_1 | CKA_EXPONENT_2
        | CKA_COEFFICIENT => refuse_secret(),
        // Only private and secret keys have the remaining attributes.
        _ if key.class == KeyClass::Public => Err(Error::AttributeTypeInvalid),
        CKA_SENSITIVE => flag(key.sensitive),
        CKA_EXTRACTABLE => flag(key.extractable),
        CKA_NEVER_EXTRACTABLE => flag(key.never_extractable),
        CKA_WRAP_WITH_TRUSTED => flag(key.wrap_with_trusted),
        _ => Err(Error::AttributeTypeInvalid),
    }
}

/// Returns whether `kind` is a flag that keys of this class do not have, such as `CKA_SIGN` for a public key.
pub(crate) fn is_of_other_class(kind: CK_ATTRIBUTE_TYPE, class: KeyClass) -> bool {
    match kind {
        CKA_SIGN_RECOVER => class != KeyClass::Private,
        CKA_VERIFY_RECOVER => class != KeyClass::Public,
        CKA_TRUSTED => class == KeyClass::Private,
        _ => names::usage(kind).is_some_and(|usage| !usage.fits_class(class)),
    }
}

/// Returns whether this key lacks the attribute at AWS, according to AWS's tables of attributes. This library is more
/// lenient on an unrestricted cluster, which is a cluster that imitates none of AWS's HSM types.
pub(crate) fn is_unreadable_at_aws(kind: CK_ATTRIBUTE_TYPE, key: &Attributes) -> bool {
    match kind {
        CKA_CHECK_VALUE => key.key_type == KeyType::MlDsa,
        CKA_WRAP_TEMPLATE | CKA_UNWRAP_TEMPLATE => key.key_type == KeyType::GenericSecret,
        CKA_VALUE => key.key_type == KeyType::Rsa,
        CKA_PRIVATE_EXPONENT | CKA_PRIME_1 | CKA_PRIME_2 | CKA_EXPONENT_1 | CKA_EXPONENT_2
        | CKA_COEFFICIENT => key.key_type != KeyType::Rsa,
        _ => is_of_other_class(kind, key.class),
    }
}

/// Returns a component of the public key: an RSA number, the curve or the point.
fn public_component(key: &Attributes, kind: CK_ATTRIBUTE_TYPE) -> Result<Vec<u8>, Error> {
    let is_public = key.class == KeyClass::Public;
    let value = match (key.key_type, kind) {
        (KeyType::Rsa, CKA_MODULUS) => key.modulus.clone(),
        (KeyType::Rsa, CKA_PUBLIC_EXPONENT) => key.public_exponent.clone(),
        (KeyType::Rsa, CKA_MODULUS_BITS) if is_public => {
            key.modulus_bits.map(|bits| u64::from(bits).to_ne_bytes().to_vec())
        }
        (KeyType::Ec, CKA_EC_PARAMS) => key.curve().and_then(|curve| crypto::curve::oid(curve).to_der().ok()),
        // AWS's library returns a SubjectPublicKeyInfo for this curve.
        (KeyType::Ec, CKA_EC_POINT) if key.is_ed25519() => key_file::encoding::public_key_of(key),
        // A private key also reports its point. Otherwise libp11 would pair the private key with any public key that
        // has the same ID. For an EC key, the field `modulus` has the point.
        (KeyType::Ec, CKA_EC_POINT) => {
            key.modulus.as_deref().and_then(|point| OctetStringRef::new(point).ok()?.to_der().ok())
        }
        _ => None,
    };
    value.ok_or(Error::AttributeTypeInvalid)
}

/// The value of an attribute for `C_GetAttributeValue`.
pub(crate) enum Content {
    /// The bytes of a plain attribute.
    Bytes(Vec<u8>),
    /// A template: attributes and their values.
    Template(Vec<(CK_ATTRIBUTE_TYPE, Vec<u8>)>),
}

/// Fills the template of `C_GetAttributeValue` with the results of `value`. If an attribute fails, the others are still
/// filled, and the first error is returned.
pub(crate) fn fill_template(
    value: impl Fn(CK_ATTRIBUTE_TYPE) -> Result<Content, Error>,
    requested: Vec<AttributeOut<'_>>,
) -> Result<(), Error> {
    let mut result = Ok(());
    for attribute in requested {
        let kind = attribute.kind();
        let written = value(kind).and_then(|content| match content {
            Content::Bytes(value) => attribute.put(&value),
            Content::Template(values) => put_template(values, &attribute),
        });
        let length = written.as_ref().map_or(CK_UNAVAILABLE_INFORMATION, |length| count(*length));
        attribute.report(kind, length)?;
        result = result.and(written.map(drop).map_err(|error| error.at(kind)));
    }
    result
}

/// Writes a nested template, and returns the size of its array in bytes. An application typically calls three times:
/// for that size, then for the lengths of the values, and then for the values.
fn put_template(
    values: Vec<(CK_ATTRIBUTE_TYPE, Vec<u8>)>,
    attribute: &AttributeOut<'_>,
) -> Result<usize, Error> {
    let needed = values.len().saturating_mul(size_of::<Attribute>());
    let Some(targets) = attribute.nested()? else { return Ok(needed) };
    if targets.len() < values.len() {
        return Err(Error::TooShort(needed));
    }
    for (target, (kind, value)) in targets.into_iter().zip(values) {
        let length = count(target.put(&value)?);
        target.report(kind, length)?;
    }
    Ok(needed)
}
