//! A cluster's users and keys as text, without what is random or differs by design: values, ids and handles.

use std::collections::BTreeSet;

use super::preparation::Prepared;
use crate::translate::state::is_same;
use hsm::{Hsm, Key, User};
use hsmd::storage::password::{Hasher, Memory};
use hsmd::storage::settings::HashCost;
use protocol::Secret;
use protocol::attribute::Attributes;
use protocol::user::UserId;

/// Users are listed for each HSM. Keys are listed for each cluster, since its HSMs replicate them.
pub(super) fn inventory(prepared: &Prepared) -> String {
    let (mut lines, mut keys) = (Vec::new(), BTreeSet::new());
    for (server, hsm) in prepared.testbed.snapshots().iter().enumerate() {
        lines.extend(
            hsm.users().map(|(_, user)| format!("server {server}: {}\n", described_user(user, prepared))),
        );
        lines.push(format!("server {server}: quorum values {:?}\n", hsm.quorum_values()));
        let site = prepared.testbed.site_of(server).id();
        keys.extend(
            hsm.token_keys().map(|(handle, key)| (handle, format!("{site}: {}\n", described_key(key, hsm)))),
        );
    }
    lines.extend(keys.into_iter().map(|(_, key)| key));
    lines.sort();
    lines.concat()
}

fn described_user(user: &User, prepared: &Prepared) -> String {
    let (own, mut memory) = ((user.user_type, user.name.folded()), Memory::default());
    let mut candidates = prepared.passwords.iter().filter(|(owner, _)| is_same(&own, owner));
    let hasher = Hasher::new(HashCost::LEAST).ok();
    let place = candidates.position(|(_, password)| {
        hasher
            .as_ref()
            .is_some_and(|hasher| hasher.matches(&user.password, &Secret::new(password.clone()), &mut memory))
    });
    let password = place.map_or("none of the script's".to_owned(), |at| {
        format!("number {} in the script", at.saturating_add(1))
    });
    format!("{} {}, password: {password}", own.0, own.1)
}

fn described_key(key: &Key, hsm: &Hsm) -> String {
    let name = |id: &UserId| hsm.users().find(|(known, _)| known == id).map(|(_, user)| user.name.folded());
    let sharers: BTreeSet<String> = key.shared_with.iter().filter_map(name).collect();
    let attributes = Attributes { kcv: None, modulus: None, ..key.attributes.clone() };
    let (owner, quorum) = (name(&key.owner).unwrap_or_default(), key.m_value.max(1));
    format!("key {:?} of {owner}, shared with {sharers:?}, quorum {quorum}, {attributes:?}", attributes.label)
}
