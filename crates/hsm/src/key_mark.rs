//! Marks on the keys that may protect other keys. The HSM also remembers a mark by the key's value, so that deleting
//! the key and bringing its value back does not remove the mark.
//!
//! The marks share a number with the count of approved changes, which never gets that high. So they travel in
//! every masked object, store and backup, even through an HSM of an earlier release.

use serde::{Deserialize, Serialize};

use super::Key;
use protocol::compare::MARKS;

/// The mark of a key whose value, or whose pair, is or was trusted. It extends to all guarded keys with that value.
pub(super) const TRUSTED: u32 = 1 << 31;

/// The mark of a key that may be the temporary AES key of an RSA-AES wrap. It applies to this key only, because
/// another key with the value may be the data key that was wrapped.
pub(super) const TEMPORARY: u32 = 1 << 30;

impl Key {
    pub(super) fn approved_changes(&self) -> u32 {
        self.approved & !MARKS
    }

    pub(super) fn marks(&self) -> u32 {
        self.approved & MARKS
    }

    /// Returns whether the key itself shows that it is or was trusted.
    pub(super) fn shows_trust(&self) -> bool {
        self.attributes.trusted || self.marks() & TRUSTED != 0
    }
}

/// Combines the approved changes and the marks of two versions of a key.
pub(super) fn merged(one: u32, other: u32) -> u32 {
    (one & !MARKS).max(other & !MARKS) | ((one | other) & MARKS)
}

/// The number of approved changes of deleted keys with one value, and whether such a key was ever trusted.
#[derive(Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct KeyMark(u32);

impl KeyMark {
    pub(super) fn approved(self) -> u32 {
        self.0 & !MARKS
    }

    pub(super) fn set_approved(&mut self, approved: u32) {
        self.0 = (self.0 & TRUSTED) | approved;
    }

    pub(super) fn was_trusted(self) -> bool {
        self.0 & TRUSTED != 0
    }

    pub(super) fn set_trusted(&mut self) {
        self.0 |= TRUSTED;
    }
}
