//! The names of attributes, for the log, and the attributes that stand for the uses of a key.

use cryptoki_sys::*;

use client::ops::Usage;

use crate::vendor::CKA_CLOUDHSM_PARAMETER_SET;

/// Expands a list of constants to pairs of a value and its name.
macro_rules! named {
    ($($name:ident)*) => { &[$(($name, stringify!($name)),)*] };
}

/// The attributes that PKCS #11 2.40 defines for keys and certificates, and AWS's vendor-defined attribute.
const ATTRIBUTES: &[(CK_ATTRIBUTE_TYPE, &str)] = named! {
    CKA_CLASS CKA_TOKEN CKA_PRIVATE CKA_LABEL CKA_APPLICATION CKA_VALUE CKA_OBJECT_ID CKA_CERTIFICATE_TYPE
    CKA_ISSUER CKA_SERIAL_NUMBER CKA_AC_ISSUER CKA_OWNER CKA_ATTR_TYPES CKA_TRUSTED CKA_CERTIFICATE_CATEGORY
    CKA_JAVA_MIDP_SECURITY_DOMAIN CKA_URL CKA_HASH_OF_SUBJECT_PUBLIC_KEY CKA_HASH_OF_ISSUER_PUBLIC_KEY
    CKA_NAME_HASH_ALGORITHM CKA_CHECK_VALUE CKA_KEY_TYPE CKA_SUBJECT CKA_ID CKA_SENSITIVE CKA_ENCRYPT
    CKA_DECRYPT CKA_WRAP CKA_UNWRAP CKA_SIGN CKA_SIGN_RECOVER CKA_VERIFY CKA_VERIFY_RECOVER CKA_DERIVE
    CKA_START_DATE CKA_END_DATE CKA_MODULUS CKA_MODULUS_BITS CKA_PUBLIC_EXPONENT CKA_PRIVATE_EXPONENT
    CKA_PRIME_1 CKA_PRIME_2 CKA_EXPONENT_1 CKA_EXPONENT_2 CKA_COEFFICIENT CKA_PUBLIC_KEY_INFO CKA_PRIME
    CKA_SUBPRIME CKA_BASE CKA_PRIME_BITS CKA_SUBPRIME_BITS CKA_VALUE_BITS CKA_VALUE_LEN CKA_EXTRACTABLE
    CKA_LOCAL CKA_NEVER_EXTRACTABLE CKA_ALWAYS_SENSITIVE CKA_KEY_GEN_MECHANISM CKA_MODIFIABLE CKA_COPYABLE
    CKA_DESTROYABLE CKA_EC_PARAMS CKA_EC_POINT CKA_ALWAYS_AUTHENTICATE CKA_WRAP_WITH_TRUSTED
    CKA_WRAP_TEMPLATE CKA_UNWRAP_TEMPLATE CKA_DERIVE_TEMPLATE CKA_ALLOWED_MECHANISMS
    CKA_CLOUDHSM_PARAMETER_SET
};

/// Returns the name of an attribute, or `None` if it is unknown.
pub(crate) fn attribute(kind: CK_ATTRIBUTE_TYPE) -> Option<&'static str> {
    ATTRIBUTES.iter().find(|(known, _)| *known == kind).map(|(_, name)| *name)
}

/// Returns the attribute that permits a use.
pub(crate) fn usage_attribute(usage: Usage) -> CK_ATTRIBUTE_TYPE {
    match usage {
        Usage::Encrypt => CKA_ENCRYPT,
        Usage::Decrypt => CKA_DECRYPT,
        Usage::Wrap => CKA_WRAP,
        Usage::Unwrap => CKA_UNWRAP,
        Usage::Sign => CKA_SIGN,
        Usage::Verify => CKA_VERIFY,
        Usage::Derive => CKA_DERIVE,
    }
}

/// Returns the use that an attribute permits, if it is a usage attribute.
pub(crate) fn usage(kind: CK_ATTRIBUTE_TYPE) -> Option<Usage> {
    Usage::ALL.into_iter().find(|usage| usage_attribute(*usage) == kind)
}
