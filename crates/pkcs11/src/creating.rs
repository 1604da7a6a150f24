//! Keys that a program brings: `C_CreateObject`. Their values are encrypted before they leave the program, for a key that
//! only an HSM has.

use aws_lc_rs::rand;
use aws_lc_rs::rsa::{OAEP_SHA256_MGF1SHA256, OaepPublicEncryptingKey, PublicEncryptingKey};
use cryptoki_sys::{CK_OBJECT_HANDLE, CK_SESSION_HANDLE};
use zeroize::Zeroizing;

use crypto::key_wrap::wrap_with_padding;
use protocol::Refusal;
use protocol::creation::KeySource;
use protocol::flags::Flags;
use protocol::key::{CreatePublicByTemplate, Hash, KeyClass, PublicKeyInfo};
use protocol::wrap::{UnwrapByTemplate, WrappedBytes};
use protocol::wrapping::WrapMechanism;

use crate::carrier::Carrier;
use crate::encoding::{parts, public_key, value};
use crate::error::Error;
use crate::slot::Slot;
use crate::template::Template;

/// Makes a key with the value in the template. It may do only what the template says.
pub(crate) fn create(
    slot: &Slot,
    session: CK_SESSION_HANDLE,
    template: &Template<'_>,
) -> Result<CK_OBJECT_HANDLE, Error> {
    let (class, key_type) = (template.class()?, template.key_type()?);
    let new = template.for_new((class, key_type), Flags::default(), parts(class, key_type))?;
    let for_others = template.for_others((class, key_type))?;
    let [made] = if class == KeyClass::Public {
        let key = PublicKeyInfo(public_key(template, key_type)?);
        let create = CreatePublicByTemplate { key, template: new.clone() };
        slot.create(session, &[], KeySource::Public(create), [for_others])?
    } else {
        let value = value(template, key_type)?;
        let carried = |is_lost| {
            let Carrier { private_key, public_key } = slot.carrier(is_lost)?;
            let wrapped = WrappedBytes { bytes: encrypt(&public_key, &value)?, iv: Vec::new() };
            let (mechanism, template) = (WrapMechanism::RsaAes(Hash::Sha256), new.clone());
            let unwrap = UnwrapByTemplate {
                wrapping: private_key.handle,
                mechanism,
                wrapped,
                class,
                key_type,
                template,
            };
            slot.create(session, &[&private_key], KeySource::Unwrap(unwrap), [for_others.clone()])
        };
        match carried(false) {
            // Its HSM was restarted.
            Err(Error::Refused(Refusal::InvalidHandle) | Error::NoHsm(_)) => carried(true)?,
            made => made?,
        }
    };
    Ok(made)
}

/// As `CKM_RSA_AES_KEY_WRAP`: a random AES key by RSA-OAEP, and under it the value.
fn encrypt(spki: &[u8], value: &[u8]) -> Result<Vec<u8>, Error> {
    let failed = |_| Error::Cryptography;
    let mut key = Zeroizing::new([0; 32]);
    rand::fill(key.as_mut_slice()).map_err(failed)?;
    let public = PublicEncryptingKey::from_der(spki).map_err(|_| Error::BadReply)?;
    let mut encrypted = vec![0; public.key_size_bytes()];
    let oaep = OaepPublicEncryptingKey::new(public).map_err(failed)?;
    oaep.encrypt(&OAEP_SHA256_MGF1SHA256, key.as_slice(), &mut encrypted, None).map_err(failed)?;
    let wrapped = wrap_with_padding(key.as_slice(), value).map_err(|_| Error::AttributeValueInvalid)?;
    Ok([encrypted, wrapped].concat())
}
