//! Finds the keys that are not the same on all servers, in one pass over their inventories.

use super::inventory::Inventory;
use protocol::compare::KeyFingerprint;
use protocol::key::KeyHandle;

/// Calls `visit` for each handle whose key is not the same everywhere, with each server's version of that key. A
/// key that looks the same may still differ in the withdrawals that the servers know of.
pub(super) fn visit_differing_keys(
    all: &[&Inventory],
    mut visit: impl FnMut(KeyHandle, &[Option<&KeyFingerprint>]),
) {
    let mut cursors: Vec<_> = all.iter().map(|inventory| inventory.keys.iter().peekable()).collect();
    let user_ids: Vec<UserIds> = all.iter().map(|inventory| UserIds::of(inventory, all)).collect();
    // Each server's version of the key with the current handle, or `None` where the key is missing.
    let mut keys = Vec::new();
    // Each server's keys are sorted by handle, so merge the lists instead of building a map of all keys.
    while let Some(handle) = cursors.iter_mut().filter_map(|keys| keys.peek()).map(|key| key.handle).min() {
        keys.clear();
        keys.extend(cursors.iter_mut().map(|keys| keys.next_if(|key| key.handle == handle)));
        if !is_same_everywhere(all, &user_ids, &keys) {
            visit(handle, &keys);
        }
    }
}

/// Returns whether a key is identical on all servers. This is the fast path for most keys. The three slices
/// have one element for each server.
fn is_same_everywhere(all: &[&Inventory], user_ids: &[UserIds], keys: &[Option<&KeyFingerprint>]) -> bool {
    let (Some(first), Some(Some(first_key))) = (all.first(), keys.first()) else { return false };
    all.iter().zip(user_ids).zip(keys).skip(1).all(|((inventory, user_ids), key)| {
        key.is_some_and(|key| {
            let is_equal = (key.value, key.attributes, key.m_value, key.approved)
                == (first_key.value, first_key.attributes, first_key.m_value, first_key.approved)
                && key.withdrawals == first_key.withdrawals;
            is_equal
                && match user_ids {
                    UserIds::SameAsFirst => {
                        (key.owner, &key.shared_with) == (first_key.owner, &first_key.shared_with)
                    }
                    UserIds::Different => {
                        inventory.owner(key) == first.owner(first_key)
                            && inventory.shared_with(key) == first.shared_with(first_key)
                    }
                }
        })
    })
}

/// Whether a server has the same user IDs as the first server. If so, a key's users can be compared by ID, without
/// looking up their names.
enum UserIds {
    SameAsFirst,
    Different,
}

impl UserIds {
    fn of(inventory: &Inventory, all: &[&Inventory]) -> Self {
        if all.first().is_some_and(|first| inventory.has_same_user_ids(first)) {
            Self::SameAsFirst
        } else {
            Self::Different
        }
    }
}
