//! Names the keys whose quorum needs a user, after the HSMs have refused to delete that user.

use std::collections::{BTreeMap, BTreeSet};

use crate::ui::sanitize::shown;
use protocol::key::KeyHandle;
use protocol::user::NeedingKey;

/// Returns the keys in the HSMs' replies by their owners, as in `keys 7, 9 of alice; key 12 of dave`.
pub(crate) fn format_needing_keys(
    replies: Vec<(usize, Vec<NeedingKey>)>,
    format_handle: fn(KeyHandle) -> String,
) -> String {
    let mut by_owner: BTreeMap<String, BTreeSet<KeyHandle>> = BTreeMap::new();
    for NeedingKey { handle, owner } in replies.into_iter().flat_map(|(_, keys)| keys) {
        by_owner.entry(owner).or_default().insert(handle);
    }

    let format_group = |(owner, handles): (String, BTreeSet<KeyHandle>)| {
        let noun = if handles.len() == 1 { "key" } else { "keys" };
        let handles: Vec<_> = handles.into_iter().map(format_handle).collect();
        format!("{noun} {} of {}", handles.join(", "), shown(&owner))
    };
    let groups: Vec<_> = by_owner.into_iter().map(format_group).collect();
    // No HSM has replied, or the keys have changed since the refusal.
    if groups.is_empty() { "a key".to_owned() } else { groups.join("; ") }
}
