//! Keys that a program brings: `C_CreateObject`.

use cryptoki_sys::{CK_OBJECT_HANDLE, CK_SESSION_HANDLE};

use protocol::Refusal;
use protocol::creation::KeySource;
use protocol::key::{CreatePublicByTemplate, KeyClass, PublicKeyInfo};
use protocol::wrap::UnwrapByTemplate;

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
    let new = template.for_import(&slot.restrictions(), (class, key_type), parts(class, key_type))?;
    let properties = template.properties((class, key_type))?;
    let [made] = if class == KeyClass::Public {
        let key = PublicKeyInfo(public_key(template, key_type)?);
        let create = CreatePublicByTemplate { key, template: new.clone() };
        slot.create(session, &[], KeySource::Public(create), [properties])?
    } else {
        let value = value(template, key_type)?;
        let carried = |is_lost| {
            let carrier = slot.carrier(is_lost)?;
            let (encrypt, mechanism) = carrier.wrap(&value);
            let (wrapped, template) = (slot.ask(&[&carrier.key], encrypt)?, new.clone());
            let unwrap = UnwrapByTemplate {
                wrapping: carrier.key.handle,
                mechanism,
                wrapped,
                class,
                key_type,
                template,
            };
            slot.create(session, &[&carrier.key], KeySource::Unwrap(unwrap), [properties.clone()])
        };
        match carried(false) {
            // Its HSM was restarted.
            Err(Error::Refused(Refusal::InvalidHandle) | Error::NoHsm(_)) => carried(true)?,
            made => made?,
        }
    };
    Ok(made)
}
