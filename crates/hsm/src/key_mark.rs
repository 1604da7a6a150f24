//! Decisions about a key value that outlast the keys that have it.

use serde::{Deserialize, Serialize};

/// The number of approved changes of deleted keys with one value, and whether such a key was ever trusted.
#[derive(Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct KeyMark(u32);

impl KeyMark {
    /// The flag shares the stored number with the count, which never gets this high.
    const TRUSTED: u32 = 1 << 31;

    pub(super) fn approved(self) -> u32 {
        self.0 & !Self::TRUSTED
    }

    pub(super) fn set_approved(&mut self, approved: u32) {
        self.0 = (self.0 & Self::TRUSTED) | approved;
    }

    pub(super) fn was_trusted(self) -> bool {
        self.0 & Self::TRUSTED != 0
    }

    pub(super) fn set_trusted(&mut self) {
        self.0 |= Self::TRUSTED;
    }
}
