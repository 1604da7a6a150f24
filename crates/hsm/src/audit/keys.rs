//! The key handles in audit records. AWS's log has one field for a private or secret key, and one for a
//! public key.

use serde::{Deserialize, Serialize};

use super::AuditRecord;
use crate::{Context, Hsm};
use protocol::Request;
use protocol::key::{KeyClass, KeyHandle};

/// The field of an audit record that holds its key's handle.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum KeyField {
    /// The handle is logged as `Priv/Secret Key Handle`.
    Private,
    /// The handle is logged as `Public Key Handle`.
    Public,
    /// The key is the public key of a new pair, and is logged as `Public Key Handle`. The variant holds the handle of
    /// the private key, which is logged as `Priv/Secret Key Handle`.
    PublicOf(KeyHandle),
}

impl KeyField {
    /// Returns the field for a key of this class. A key that the HSM does not have is assumed to be private,
    /// which is the common case.
    pub(crate) fn of(class: Option<KeyClass>) -> Self {
        match class {
            Some(KeyClass::Public) => Self::Public,
            Some(KeyClass::Private | KeyClass::Secret) | None => Self::Private,
        }
    }
}

impl AuditRecord {
    /// Returns the handles of the private or secret key and of the public key, with 0 for a missing one.
    /// Returns `None` if the record has no key, or is from an earlier release, which did not record the
    /// class.
    #[must_use]
    pub fn handles(&self) -> Option<(KeyHandle, KeyHandle)> {
        const NONE: KeyHandle = KeyHandle(0);
        let key = self.key?;
        Some(match self.field? {
            KeyField::Private => (key, NONE),
            KeyField::Public => (NONE, key),
            KeyField::PublicOf(private) => (private, key),
        })
    }
}

impl Hsm {
    /// Returns the class of a key, if the HSM has it.
    pub(crate) fn class_of(&self, handle: KeyHandle) -> Option<KeyClass> {
        self.keys.get(handle).ok().map(|key| key.attributes.class)
    }
}

impl Context<'_> {
    /// Returns the field for a key that the request names, or that is among those which it has `created`.
    pub(super) fn key_field(
        &self,
        key: KeyHandle,
        request: &Request,
        created: &[(KeyHandle, KeyClass)],
    ) -> KeyField {
        // AWS's log shows a deleted key in the private key's field, even if it is a public key.
        if let Request::DeleteKey(_) = request {
            return KeyField::Private;
        }
        // If one of these requests creates two keys, they are a pair with the public key first. One record shows both.
        if let (
            Request::GenerateKey(_) | Request::GenerateByTemplate(_) | Request::CreateKeys(_),
            [_public, (private, _)],
        ) = (request, created)
        {
            return KeyField::PublicOf(*private);
        }
        let class = created.iter().find(|(handle, _)| *handle == key).map(|(_, class)| *class);
        KeyField::of(class.or_else(|| self.hsm.class_of(key)))
    }
}
