//! Turns the attributes that an application has chosen for a new key into a complete template. Unlike PKCS #11, the JCE
//! provider allows by default every use that the key supports, except derivation.

use serde::Deserialize;

use crate::error::JceError;
use client::ops::{NewKey, Usage};
use protocol::flags::Flags;
use protocol::key::{KeyClass, KeyTemplate, KeyType, Lifetime};
use protocol::key_id;

/// The fields of the Java class `Template`. `None` selects the default.
#[derive(Deserialize)]
pub(crate) struct JceTemplate {
    pub(crate) class: KeyClass,
    pub(crate) key_type: KeyType,
    label: Option<String>,
    id: Option<Vec<u8>>,
    token: Option<bool>,
    extractable: Option<bool>,
    wrap_with_trusted: Option<bool>,
    encrypt: Option<bool>,
    decrypt: Option<bool>,
    wrap: Option<bool>,
    unwrap: Option<bool>,
    sign: Option<bool>,
    verify: Option<bool>,
    derive: Option<bool>,
}

impl JceTemplate {
    /// Applies the defaults. Fails if the application allows a use that the key cannot have.
    pub(crate) fn to_new_key(&self) -> Result<NewKey, JceError> {
        let wrap_with_trusted = self.wrap_with_trusted.unwrap_or(false);
        let mut flags = Flags { destroyable: true, wrap_with_trusted, ..Flags::default() };
        for usage in Usage::ALL {
            *usage.flag(&mut flags) = match self.choice(usage) {
                Some(true) if !usage.is_accepted(self.class, self.key_type) => {
                    return Err(JceError::Usage(usage));
                }
                Some(is_allowed) => is_allowed,
                None => usage.is_supported(self.class, self.key_type),
            };
        }
        Ok(NewKey::from(KeyTemplate {
            label: self.label.clone().unwrap_or_default(),
            id: key_id::text(self.id.as_deref().unwrap_or_default()),
            flags,
            extractable: self.extractable.unwrap_or(true),
            lifetime: if self.token == Some(true) { Lifetime::Token } else { Lifetime::Session },
        }))
    }

    /// Returns whether a use is to be allowed or denied, or `None` if that depends on what the key supports.
    fn choice(&self, usage: Usage) -> Option<bool> {
        match usage {
            Usage::Encrypt => self.encrypt,
            Usage::Decrypt => self.decrypt,
            Usage::Wrap => self.wrap,
            Usage::Unwrap => self.unwrap,
            Usage::Sign => self.sign,
            Usage::Verify => self.verify,
            // Derivation is the one use that is denied by default.
            Usage::Derive => self.derive.or(Some(false)),
        }
    }
}
