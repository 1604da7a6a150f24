//! Describes a cluster's users and keys as text, so that the clusters of the old and the new script can be compared.
//! Key material, user IDs and handles are omitted, because they are random or differ by design.

use std::collections::BTreeSet;

use super::preparation::PreparedCluster;
use crate::translate::users::is_same_user;
use hsm::{Hsm, Key, User};
use hsmd::storage::password::{Hasher, Memory};
use hsmd::storage::settings::HashCost;
use protocol::Secret;
use protocol::attribute::Attributes;
use protocol::user::UserId;

/// Lists the users and the keys. Users are listed for each HSM. A key is listed only once for each cluster that has it,
/// because the HSMs of a cluster replicate their keys.
pub(super) fn inventory(prepared: &PreparedCluster) -> String {
    let mut lines = Vec::new();
    let mut keys = BTreeSet::new();
    for (server, hsm) in prepared.runner.clusters.snapshots().iter().enumerate() {
        lines.extend(
            hsm.users().map(|(_, user)| format!("server {server}: {}\n", describe_user(user, prepared))),
        );
        lines.push(format!("server {server}: quorum values {:?}\n", hsm.quorum_values()));
        let cluster_id = prepared.runner.clusters.site_of(server).id();
        // The set merges the replicas of a key. The handle keeps two keys with the same description apart.
        keys.extend(
            hsm.token_keys()
                .map(|(handle, key)| (handle, format!("{cluster_id}: {}\n", describe_key(key, hsm)))),
        );
    }
    lines.extend(keys.into_iter().map(|(_, key)| key));
    lines.sort();
    lines.concat()
}

/// Describes a user. The password is not shown: it is identified by its position among the passwords that the scripts
/// name for this user.
fn describe_user(user: &User, prepared: &PreparedCluster) -> String {
    let type_and_name = (user.user_type, user.name.folded());
    let mut memory = Memory::default();
    let mut candidates = prepared.passwords.iter().filter(|(owner, _)| is_same_user(&type_and_name, owner));
    let hasher = Hasher::new(HashCost::LEAST).ok();
    let position = candidates.position(|(_, password)| {
        hasher
            .as_ref()
            .is_some_and(|hasher| hasher.matches(&user.password, &Secret::new(password.clone()), &mut memory))
    });
    let password = position.map_or("none of the script's".to_owned(), |at| {
        format!("number {} in the script", at.saturating_add(1))
    });
    let (user_type, name) = &type_and_name;
    format!("{user_type} {name}, password: {password}")
}

fn describe_key(key: &Key, hsm: &Hsm) -> String {
    let name = |id: &UserId| hsm.users().find(|(known, _)| known == id).map(|(_, user)| user.name.folded());
    let shared_with: BTreeSet<String> = key.shared_with.iter().filter_map(name).collect();
    // The check value and the modulus depend on the random key material.
    let attributes = Attributes { kcv: None, modulus: None, ..key.attributes.clone() };
    let owner = name(&key.owner).unwrap_or_default();
    // The M values 0 and 1 both mean that the key needs no approval.
    let quorum = key.m_value.max(1);
    format!(
        "key {:?} of {owner}, shared with {shared_with:?}, quorum {quorum}, {attributes:?}",
        attributes.label
    )
}
