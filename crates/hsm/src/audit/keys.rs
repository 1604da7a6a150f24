//! The keys in audit records. The original has a field for a private or secret key, and one for a public key.

use serde::{Deserialize, Serialize};

use super::AuditRecord;
use crate::{Case, Event, Hsm};
use protocol::Request;
use protocol::key::{KeyClass, KeyHandle};

/// The field that the handle of a record's key belongs in.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum KeyField {
    /// `Priv/Secret Key Handle`
    Private,
    /// `Public Key Handle`
    Public,
    /// `Public Key Handle`, of a new pair. The other field has this handle.
    PublicOf(KeyHandle),
}

impl KeyField {
    /// The field for a key of this class. A question about a key that the HSM does not have is most often about a
    /// private one.
    pub(crate) fn of(class: Option<KeyClass>) -> Self {
        match class {
            Some(KeyClass::Public) => Self::Public,
            Some(KeyClass::Private | KeyClass::Secret) | None => Self::Private,
        }
    }
}

impl AuditRecord {
    /// The handles of the private or secret key and of the public key, 0 where there is none. `None` in a record of no
    /// key, or of an earlier release, which did not say what the key was.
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
    /// The class of a key, if the HSM has it.
    pub(crate) fn class_of(&self, handle: KeyHandle) -> Option<KeyClass> {
        self.keys.get(handle).ok().map(|key| key.attributes.class)
    }
}

impl Case<'_> {
    /// The field for a key that the request is about, or that one of its events makes.
    pub(super) fn field(&self, key: KeyHandle, request: &Request, events: &[Event]) -> KeyField {
        // As in the original's log, also for a public key.
        if let Request::DeleteKey(_) = request {
            return KeyField::Private;
        }
        let made = |event: &Event| {
            let Event::KeyCreated { handle, key, .. } = event else { return None };
            Some((*handle, key.attributes.class))
        };
        let made: Vec<_> = events.iter().filter_map(made).collect();
        // Only these requests make two keys, the public half first, and record them together.
        if let (Request::GenerateKey(_) | Request::CreateKeys(_), [_, (private, _)]) =
            (request, made.as_slice())
        {
            return KeyField::PublicOf(*private);
        }
        let class = made.iter().find(|(handle, _)| *handle == key).map(|(_, class)| *class);
        KeyField::of(class.or_else(|| self.hsm.class_of(key)))
    }
}
