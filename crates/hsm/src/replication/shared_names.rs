//! An index from a user's name to the keys whose records know of a share with her. Without it, each creation, copy or
//! deletion of a user would visit all records.

use imbl::{OrdMap, OrdSet};
use serde::{Deserialize, Serialize};

use super::Record;
use protocol::key::KeyHandle;
use protocol::right::Right;

/// For each user name, the handles of the keys that are shared with that user. The stored format has only the names,
/// including those that no share has any more. So a decoded index has no handles until `Records::indexed` has added them.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "OrdSet<String>", into = "OrdSet<String>")]
pub(super) struct SharedNames(OrdMap<String, OrdSet<KeyHandle>>);

impl SharedNames {
    pub(super) fn handles(&self, name: &str) -> impl Iterator<Item = KeyHandle> + use<'_> {
        self.0.get(name).into_iter().flatten().copied()
    }

    pub(super) fn add(&mut self, handle: KeyHandle, record: &Record) {
        for name in record.known_rights().filter_map(Right::user) {
            self.0.entry(name.to_owned()).or_default().insert(handle);
        }
    }

    pub(super) fn remove(&mut self, handle: KeyHandle, record: &Record) {
        for name in record.known_rights().filter_map(Right::user) {
            if let Some(handles) = self.0.get_mut(name) {
                handles.remove(&handle);
            }
        }
    }
}

impl From<OrdSet<String>> for SharedNames {
    fn from(names: OrdSet<String>) -> Self {
        Self(names.into_iter().map(|name| (name, OrdSet::new())).collect())
    }
}

impl From<SharedNames> for OrdSet<String> {
    fn from(SharedNames(handles): SharedNames) -> Self {
        handles.keys().cloned().collect()
    }
}
