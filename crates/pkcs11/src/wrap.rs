//! Key wrapping: `C_WrapKey` and `C_UnwrapKey`.

use cryptoki_sys::{CK_OBJECT_HANDLE, CK_SESSION_HANDLE, CKA_VALUE_LEN};

use client::ops::{NewKey, WrappedKey};
use files::config::KeyWrapMapping;
use protocol::Refusal;
use protocol::restriction::Rule;
use protocol::wrap::WrappedBytes;
use protocol::wrapping::WrapMechanism;

use crate::abi::{IvBuffer, RawMechanism};
use crate::buffer::Capacity;
use crate::error::Error;
use crate::key_templates::to_pkcs11;
use crate::parameters::{GcmParameters, oaep};
use crate::slot::Slot;
use crate::template::Template;

/// The default IV of AES key wrap.
const RFC_3394_IV: [u8; 8] = [0xa6; 8];

/// The default IV of AES key wrap with padding.
const RFC_5649_IV: [u8; 4] = [0xa6, 0x59, 0x59, 0xa6];

/// A wrapping mechanism with its parsed parameter.
#[derive(Clone)]
pub(crate) enum KeyWrap {
    Gcm(GcmParameters),
    /// A mechanism that takes no IV from the caller.
    Plain(WrapMechanism),
}

impl KeyWrap {
    /// Parses `CK_RSA_AES_KEY_WRAP_PARAMS`.
    pub(crate) fn rsa_aes(raw: &RawMechanism) -> Result<Self, Error> {
        match raw.rsa_aes()? {
            // The HSM generates an AES key of 256 bits.
            (256, parameters) => Ok(Self::Plain(WrapMechanism::RsaAes(oaep(parameters)?))),
            _ => Err(Error::parameter("ulAESKeyBits must be 256")),
        }
    }

    /// Parses the optional IV of AES key wrap. HSMs use only the default one.
    pub(crate) fn rfc_3394(raw: &RawMechanism, mechanism: WrapMechanism) -> Result<Self, Error> {
        if raw.has_parameter() && raw.parameter().ok() != Some(RFC_3394_IV) {
            return Err(Error::parameter("the IV of AES key wrap must be NULL or A6A6A6A6A6A6A6A6"));
        }
        Ok(Self::Plain(mechanism))
    }

    /// Parses the optional IV of AES key wrap with padding. HSMs use only the default one.
    pub(crate) fn rfc_5649(slot: &Slot, raw: &RawMechanism) -> Result<Self, Error> {
        if raw.has_parameter() {
            let refusal = Error::parameter("the IV of AES key wrap with padding must be NULL");
            if raw.parameter().ok() != Some(RFC_5649_IV) {
                return Err(refusal);
            }
            // A cluster that emulates AWS's restrictions refuses even the default IV.
            slot.enforce(Rule::RedundantParameter, refusal)?;
        }
        Ok(Self::Plain(WrapMechanism::AesWrapPad))
    }

    /// Parses `CKM_AES_KEY_WRAP`. The configuration's key wrap mapping chooses the padding. Without a mapping, the
    /// mechanism is refused.
    pub(crate) fn mapped(slot: &Slot, raw: &RawMechanism) -> Result<Self, Error> {
        match slot.config.key_wrap_mapping() {
            KeyWrapMapping::NoPad => Self::rfc_3394(raw, WrapMechanism::AesWrap),
            KeyWrapMapping::Pkcs5Pad => Self::rfc_3394(raw, WrapMechanism::AesWrapPkcs5),
            _ => Err(no_mapping_error()),
        }
    }

    /// Parses `CKM_AES_KEY_WRAP_PAD`. It is refused if the configuration has no key wrap mapping, and means RFC 5649
    /// with any mapping.
    pub(crate) fn mapped_with_padding(slot: &Slot, raw: &RawMechanism) -> Result<Self, Error> {
        if slot.config.key_wrap_mapping() == KeyWrapMapping::None {
            Err(no_mapping_error())
        } else {
            Self::rfc_5649(slot, raw)
        }
    }

    /// Returns the mechanism for the HSM, and the caller's IV buffer. Only `CKM_AES_GCM` has such a buffer.
    fn into_parts(self) -> (WrapMechanism, Option<IvBuffer>) {
        match self {
            Self::Gcm(GcmParameters { gcm, iv: None }) => (WrapMechanism::CloudHsmAesGcm(gcm), None),
            Self::Gcm(GcmParameters { gcm, iv }) => (WrapMechanism::AesGcm(gcm), iv),
            Self::Plain(mechanism) => (mechanism, None),
        }
    }
}

/// Encrypts a key's value inside an HSM that has both keys.
pub(crate) fn wrap_key(
    slot: &Slot,
    (algorithm, wrapping): (KeyWrap, CK_OBJECT_HANDLE),
    key: CK_OBJECT_HANDLE,
    capacity: Capacity,
) -> Result<Vec<u8>, Error> {
    if let KeyWrap::Gcm(parameters) = &algorithm {
        parameters.check_for_encryption()?;
    }
    let (mechanism, iv) = algorithm.into_parts();
    let request = || -> Result<_, Error> {
        let wrapping = slot.usable(wrapping)?.key;
        let key = slot.usable(key)?.key;
        Ok(slot.client.wrap_key(&wrapping, mechanism, &key)?)
    };
    let wrapped = request().map_err(|error| {
        // An HSM does not say which of the two keys it lacks, but PKCS #11 has a separate error for the wrapping key.
        // So check whether the wrapping key still exists.
        let is_wrapping_key_gone =
            error.is_missing_key() && matches!(slot.attributes(wrapping), Err(Error::ObjectHandle));
        if is_wrapping_key_gone { Error::WrappingKeyHandle } else { error }
    })?;
    // If the result does not fit, the caller gets only its length, and calls again with the same IV buffer. That call
    // is refused unless the buffer still holds zeros. So check the length before writing the IV.
    capacity.check_fits(wrapped.bytes.len())?;
    if let Some(target) = iv {
        target.write(&wrapped.iv)?;
    }
    Ok(wrapped.bytes)
}

/// Unwraps a key. Its attributes come from its template and from the unwrap template of the unwrapping key.
pub(crate) fn unwrap_key(
    slot: &Slot,
    session: CK_SESSION_HANDLE,
    (algorithm, unwrapping): (KeyWrap, CK_OBJECT_HANDLE),
    bytes: &[u8],
    template: &Template<'_>,
) -> Result<CK_OBJECT_HANDLE, Error> {
    let (mechanism, iv) = algorithm.into_parts();
    let iv = iv.map(|iv| iv.given().to_vec()).unwrap_or_default();
    let kind @ (class, key_type) = (template.class()?, template.key_type()?);
    if template.bytes(CKA_VALUE_LEN).is_some() {
        return Err(Error::AttributeTypeInvalid.at(CKA_VALUE_LEN));
    }

    let unwrapping = slot.usable(unwrapping).map_err(unwrap_error)?.key;
    let wrapped =
        WrappedKey { mechanism, wrapped: WrappedBytes { bytes: bytes.to_vec(), iv }, class, key_type };

    let unwrap = |template: &Template<'_>| -> Result<_, Error> {
        let properties = template.properties(kind)?;
        let template = template.for_import(&slot.restrictions(), kind, &[])?;
        let lifetime = template.lifetime;
        let key = slot.client.unwrap_key(&unwrapping, wrapped.clone(), NewKey { template, properties });
        Ok(slot.register(key.map_err(|error| unwrap_error(error.into()))?, lifetime, session))
    };

    match unwrap(template) {
        Err(Error::Refused(Refusal::TemplateExcludesKey)) => {
            // The new key would not match the unwrap template of the unwrapping key. Add the attributes of that
            // template to the caller's, and try again.
            let mut unwrap_template = to_pkcs11(&slot.client.key_templates(&unwrapping)?.unwrap);
            // The key's length follows from the wrapped value, so a template for unwrapping may not specify it.
            unwrap_template.retain(|(kind, _)| *kind != CKA_VALUE_LEN);
            unwrap(&template.with(&unwrap_template)?).map_err(|error| match error {
                Error::Refused(Refusal::TemplateExcludesKey) => {
                    Error::TemplateInconsistent.about("CKA_UNWRAP_TEMPLATE of the unwrapping key")
                }
                other => other,
            })
        }
        result => result,
    }
}

/// Replaces a general error with the more specific one that PKCS #11 defines for `C_UnwrapKey`, if there is one.
fn unwrap_error(error: Error) -> Error {
    match error {
        Error::Refused(Refusal::WrappedKeyInvalid) => Error::WrappedKey,
        error if error.is_missing_key() => Error::UnwrappingKeyHandle,
        error => error,
    }
}

fn no_mapping_error() -> Error {
    Error::MechanismInvalid.about("needs configure-pkcs11 --aes-key-wrap-mapping")
}
