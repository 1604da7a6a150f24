//! The objects that the application has found or created, by their PKCS #11 handles.
//!
//! The library assigns these handles, which are not the HSMs' key handles. It never reuses a handle in the life of a
//! process: not after a logout, not after `C_Finalize`, and not in another slot.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use cryptoki_sys::{CK_OBJECT_HANDLE, CK_SESSION_HANDLE};

use client::Key;
use protocol::attribute::Attributes;
use protocol::search::KeyRef;
use protocol::stored_certificate::CertificateId;

static NEXT_HANDLE: AtomicU64 = AtomicU64::new(1);

/// A key that has a handle.
#[derive(Clone, Debug)]
pub(crate) struct Object {
    pub(crate) key: Key,
    /// The attributes as they were last read, if they are known. They may be out of date, but the HSM checks the
    /// current attributes when the key is used.
    pub(crate) attributes: Option<Arc<Attributes>>,
    /// For a session key, the session that created it. Closing that session deletes the key.
    pub(crate) session: Option<CK_SESSION_HANDLE>,
}

/// The objects that were found or created in a slot.
#[derive(Default)]
pub(crate) struct Objects {
    pub(crate) keys: BTreeMap<CK_OBJECT_HANDLE, Object>,
    /// The reverse of `keys`, so that a key that is found again gets the same handle.
    by_id: BTreeMap<KeyRef, CK_OBJECT_HANDLE>,
    pub(crate) certificates: BTreeMap<CK_OBJECT_HANDLE, CertificateId>,
}

impl Objects {
    /// Returns the existing handle of a key, or assigns a new one.
    pub(crate) fn add(&mut self, key: Key, session: Option<CK_SESSION_HANDLE>) -> CK_OBJECT_HANDLE {
        let handle = *self.by_id.entry(key.id()).or_insert_with(next_handle);
        self.keys.entry(handle).or_insert(Object { attributes: key.initial_attributes(), key, session });
        handle
    }

    /// Returns the existing handle of a certificate, or assigns a new one.
    pub(crate) fn add_certificate(&mut self, id: CertificateId) -> CK_OBJECT_HANDLE {
        let known = self.certificates.iter().find(|(_, known)| **known == id);
        let handle = known.map_or_else(next_handle, |(handle, _)| *handle);
        self.certificates.insert(handle, id);
        handle
    }

    pub(crate) fn remove(&mut self, handle: CK_OBJECT_HANDLE) {
        self.certificates.remove(&handle);
        if let Some(object) = self.keys.remove(&handle) {
            self.by_id.remove(&object.key.id());
        }
    }

    /// Forgets all keys. Certificates are public, and outlast a login.
    pub(crate) fn forget_keys(&mut self) {
        self.keys.clear();
        self.by_id.clear();
    }

    /// Returns the session keys of the selected sessions.
    pub(crate) fn session_keys(
        &self,
        is_selected: impl Fn(CK_SESSION_HANDLE) -> bool,
    ) -> Vec<CK_OBJECT_HANDLE> {
        let selected = self.keys.iter().filter(|(_, object)| object.session.is_some_and(&is_selected));
        selected.map(|(handle, _)| *handle).collect()
    }
}

fn next_handle() -> CK_OBJECT_HANDLE {
    NEXT_HANDLE.fetch_add(1, Ordering::Relaxed)
}
