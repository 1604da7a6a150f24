//! Keys in and out, encrypted by another key: `C_WrapKey` and `C_UnwrapKey`.

use cryptoki_sys::{
    CK_OBJECT_HANDLE, CK_SESSION_HANDLE, CKA_VALUE_LEN, CKM_AES_GCM, CKM_AES_KEY_WRAP, CKM_AES_KEY_WRAP_PAD,
    CKM_RSA_AES_KEY_WRAP, CKM_RSA_PKCS, CKM_RSA_PKCS_OAEP,
};

use files::config::KeyWrapMapping;
use protocol::Refusal;
use protocol::creation::KeySource;
use protocol::wrap::{UnwrapByTemplate, WrapKey, WrappedBytes};
use protocol::wrapping::WrapMechanism;

use crate::abi::RawMechanism;
use crate::blocks::Way;
use crate::buffer::Room;
use crate::error::Error;
use crate::key_templates::written;
use crate::mechanism::{gcm, oaep};
use crate::slot::Slot;
use crate::template::Template;
use crate::vendor::{
    CKM_CLOUDHSM_AES_GCM, CKM_CLOUDHSM_AES_KEY_WRAP_NO_PAD, CKM_CLOUDHSM_AES_KEY_WRAP_PKCS5_PAD,
    CKM_CLOUDHSM_AES_KEY_WRAP_ZERO_PAD,
};

/// Encrypts a key's value inside an HSM that has both keys.
pub(crate) fn wrap(
    slot: &Slot,
    mechanism: &RawMechanism,
    wrapping: CK_OBJECT_HANDLE,
    key: CK_OBJECT_HANDLE,
    room: Room,
) -> Result<Vec<u8>, Error> {
    let iv = (mechanism.kind() == CKM_AES_GCM).then(|| mechanism.iv_buffer()).transpose()?;
    let mechanism = read(slot, mechanism, Way::Encrypt)?;
    let ((wrapping, _), (key, _)) = (slot.usable(wrapping)?, slot.usable(key)?);
    let wrapped =
        slot.ask(&[&key, &wrapping], WrapKey { handle: key.handle, wrapping: wrapping.handle, mechanism })?;
    // A caller who only learns the length comes again, and needs an IV of zeros for that.
    room.must_fit(wrapped.bytes.len())?;
    if let Some(place) = iv {
        place.write(&wrapped.iv)?;
    }
    Ok(wrapped.bytes)
}

/// Makes a key of an encrypted value. It may do only what its template says, and what the template of the unwrapping key adds.
pub(crate) fn unwrap(
    slot: &Slot,
    session: CK_SESSION_HANDLE,
    (mechanism, unwrapping): (&RawMechanism, CK_OBJECT_HANDLE),
    bytes: &[u8],
    template: &Template<'_>,
) -> Result<CK_OBJECT_HANDLE, Error> {
    let iv = if mechanism.kind() == CKM_AES_GCM { mechanism.iv()?.to_vec() } else { Vec::new() };
    let mechanism = read(slot, mechanism, Way::Decrypt)?;
    let kind @ (class, key_type) = (template.class()?, template.key_type()?);
    if template.bytes(CKA_VALUE_LEN).is_some() {
        return Err(Error::AttributeTypeInvalid.at(CKA_VALUE_LEN));
    }
    let (unwrapping, _) = slot.usable(unwrapping)?;
    let wrapped = WrappedBytes { bytes: bytes.to_vec(), iv };
    let make = |template: &Template<'_>| {
        let templates = [template.properties(kind)?];
        let template = template.for_import(slot.checks(), kind, &[])?;
        let (wrapping, mechanism, wrapped) = (unwrapping.handle, mechanism.clone(), wrapped.clone());
        let unwrap = UnwrapByTemplate { wrapping, mechanism, wrapped, class, key_type, template };
        slot.create(session, &[&unwrapping], KeySource::Unwrap(unwrap), templates)
    };
    let [made] = match make(template) {
        Err(Error::Refused(Refusal::TemplateExcludesKey)) => {
            let mut wanted = written(&slot.templates(&unwrapping)?.unwrap);
            // The value has it, and no caller can give it.
            wanted.retain(|(kind, _)| *kind != CKA_VALUE_LEN);
            make(&template.with(&wanted)?).map_err(|error| match error {
                Error::Refused(Refusal::TemplateExcludesKey) => {
                    Error::TemplateInconsistent.about("CKA_UNWRAP_TEMPLATE of the unwrapping key")
                }
                other => other,
            })?
        }
        made => made?,
    };
    Ok(made)
}

fn read(slot: &Slot, mechanism: &RawMechanism, way: Way) -> Result<WrapMechanism, Error> {
    let read = match mechanism.kind() {
        CKM_AES_KEY_WRAP if slot.key_wrap_mapping == KeyWrapMapping::NoPad => WrapMechanism::AesWrap,
        CKM_AES_KEY_WRAP if slot.key_wrap_mapping == KeyWrapMapping::Pkcs5Pad => WrapMechanism::AesWrapPkcs5,
        CKM_AES_KEY_WRAP_PAD if slot.key_wrap_mapping != KeyWrapMapping::None => WrapMechanism::AesWrapPad,
        CKM_AES_KEY_WRAP | CKM_AES_KEY_WRAP_PAD => {
            return Err(Error::MechanismInvalid.about("needs configure-pkcs11 --aes-key-wrap-mapping"));
        }
        CKM_AES_GCM => WrapMechanism::AesGcm(gcm(slot, mechanism, way)?),
        CKM_CLOUDHSM_AES_GCM => WrapMechanism::CloudHsmAesGcm(gcm(slot, mechanism, way)?),
        CKM_CLOUDHSM_AES_KEY_WRAP_NO_PAD => WrapMechanism::AesWrap,
        CKM_CLOUDHSM_AES_KEY_WRAP_PKCS5_PAD => WrapMechanism::AesWrapPkcs5,
        CKM_CLOUDHSM_AES_KEY_WRAP_ZERO_PAD => WrapMechanism::AesWrapPad,
        CKM_RSA_PKCS => WrapMechanism::RsaPkcs,
        CKM_RSA_PKCS_OAEP => WrapMechanism::RsaOaep(oaep(mechanism.parameter()?)?),
        CKM_RSA_AES_KEY_WRAP => match mechanism.rsa_aes()? {
            // The HSM draws an AES key of 256 bits.
            (256, parameters) => WrapMechanism::RsaAes(oaep(parameters)?),
            _ => return Err(Error::parameter("ulAESKeyBits must be 256")),
        },
        _ => return Err(Error::MechanismInvalid),
    };
    let has_own_iv = mechanism.has_parameter()
        && match read {
            WrapMechanism::AesWrap | WrapMechanism::AesWrapPkcs5 => {
                mechanism.parameter().ok() != Some([0xa6_u8; 8])
            }
            _ => read == WrapMechanism::AesWrapPad,
        };
    if has_own_iv && slot.is_strict() {
        Err(Error::parameter("the IV of AES key wrap must be NULL"))
    } else {
        Ok(read)
    }
}
