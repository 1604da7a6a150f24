//! Marks on the keys that may protect other keys.
//!
//! Some keys may be wrapped only by trusted keys, so that their values stay secret. A key that is or was trusted could
//! decrypt such a wrapped key. It therefore gets a permanent *mark*, which the module `trust` checks. The HSM also
//! remembers the mark by the key's value, so that deleting the key and bringing its value back does not remove the
//! mark.
//!
//! The marks are the two highest bits of [`Key::approved`]. The other bits count the key's approved changes, and that
//! count never gets so high. The marks thus travel with every copy, store and backup of the key, even through an HSM of
//! an earlier release.

use serde::{Deserialize, Serialize};

use super::Key;
use protocol::compare::MARKS;

/// The mark of a key that is or was trusted, or that has the value of such a key or forms a pair with it. When a value
/// gets this mark, so do all keys with that value that have `CKA_TRUSTED` or `CKA_WRAP_WITH_TRUSTED`.
pub(super) const TRUSTED: u32 = 1 << 31;

/// The mark of an unwrapped key that may be the temporary AES key of an RSA-AES wrap, and so could decrypt the key
/// inside that wrap.
///
/// Unlike [`TRUSTED`], this mark does not extend to other keys with the same value. The unwrapped key may just as well
/// be an ordinary data key, whose original must stay usable.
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

/// Combines the [`Key::approved`] of two versions of a key. The result has the higher number of approved changes, and
/// the marks of both versions.
pub(super) fn merged(one: u32, other: u32) -> u32 {
    (one & !MARKS).max(other & !MARKS) | ((one | other) & MARKS)
}

/// What an HSM remembers about a key value, even after all keys with that value are deleted: their highest number of
/// approved changes, and the [`TRUSTED`] mark. The bits are laid out as in [`Key::approved`].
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
