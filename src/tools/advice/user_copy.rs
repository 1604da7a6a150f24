//! Compares two versions of a user, for the warnings of the commands that copy users and keys.
//!
//! An HSM shows a CO the [`UserDetails`] of each user. They hold fingerprints of the password and of the registered key,
//! so versions can be compared without revealing either. The *registered key* is the public key with which the user
//! approves quorum tokens or proves a second factor.

use protocol::compare::UserDetails;

/// Returns whether two versions of a user have the same password, registered key and second factor. An HSM does not
/// replace a user with a copy for which this holds, even if only one of the versions is locked.
pub(crate) fn has_same_credentials(one: &UserDetails, other: &UserDetails) -> bool {
    (one.password, one.quorum_key, one.second_factor)
        == (other.password, other.quorum_key, other.second_factor)
}

/// Returns whether `one` has another password or another key than `other`, which was set later. That can be true both
/// ways, if one has the newer password, and the other the newer key.
pub(crate) fn has_newer_credentials(one: &UserDetails, other: &UserDetails) -> bool {
    let key_differs = (one.quorum_key, one.second_factor) != (other.quorum_key, other.second_factor);
    one.stamps.has_newer(other.stamps, one.password != other.password, key_differs)
}

/// Returns whether a copy from `one` to `other` would bring something newer, and replace nothing newer.
pub(crate) fn supersedes(one: &UserDetails, other: &UserDetails) -> bool {
    has_newer_credentials(one, other) && !has_newer_credentials(other, one)
}

/// Returns whether a copy leaves the user locked on the destination, although the user can log in on the source. A
/// copy that replaces the user also unlocks the user. But if the credentials are the same, the HSM replaces nothing.
pub(crate) fn stays_locked(source: &UserDetails, destination: &UserDetails) -> bool {
    has_same_credentials(source, destination) && destination.locked && !source.locked
}

/// The result of comparing the passwords of two versions of a user.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Passwords {
    Same,
    Different,
    /// The passwords were hashed with different parameters, so the hashes differ even if the passwords are the same.
    Incomparable,
}

impl Passwords {
    pub(crate) fn compare(one: &UserDetails, other: &UserDetails) -> Self {
        if one.password == other.password {
            Self::Same
        } else if one.method == other.method {
            Self::Different
        } else {
            Self::Incomparable
        }
    }

    /// Returns the verb for a warning such as "alice has different credentials", or `None` if no warning is due.
    pub(crate) fn mismatch_verb(self) -> Option<&'static str> {
        match self {
            Self::Same => None,
            Self::Different => Some("has"),
            Self::Incomparable => Some("may have"),
        }
    }
}

/// Describes what happens when `new` replaces `old`, for example `changes the credentials; turns 2FA off`.
pub(crate) fn user_changes(old: &UserDetails, new: &UserDetails) -> String {
    let mut changes = Vec::new();

    match Passwords::compare(old, new) {
        Passwords::Same => {}
        Passwords::Different => changes.push("changes the credentials"),
        Passwords::Incomparable => changes.push("may change the credentials (different hash parameters)"),
    }
    if old.quorum_key != new.quorum_key {
        changes.push(match (old.quorum_key, new.quorum_key) {
            (None, _) => "registers a key",
            (_, None) => "removes the registered key",
            (Some(_), Some(_)) => "changes the registered key",
        });
    }
    if old.second_factor != new.second_factor {
        changes.push(if new.second_factor { "turns 2FA on" } else { "turns 2FA off" });
    }
    if old.locked {
        changes.push("unlocks the user");
    }

    changes.join("; ")
}
