//! Plans the copies of credentials that the source of a comparison has missed.
//!
//! The operator declares the source to be right, but cannot see whether it has missed a new password. If another member
//! of its own cluster has a newer one, the repair copies from there. A clone's newer password is no reason to change
//! the source, because the clone may have got it in a drill.

use std::collections::BTreeMap;

use super::difference::newest_credentials;
use super::inventory::Inventory;
use crate::tools::advice::{has_newer_credentials, has_same_credentials};

/// Returns the command lines that give all servers the newer credentials. `own_cluster` has the source's members.
pub(in crate::tools::cmu) fn copies_of_newer_credentials(
    all: &[Inventory],
    source: &Inventory,
    own_cluster: &[usize],
) -> Vec<String> {
    let members: Vec<_> = all.iter().filter(|inventory| own_cluster.contains(&inventory.number)).collect();
    let mut by_server: BTreeMap<usize, Vec<String>> = BTreeMap::new();
    for name in source.users.keys() {
        let Some((from, newest)) = newest_credentials(&members, name) else { continue };
        let (Some(own), Some(user)) = (source.details(name), from.users.get(name)) else { continue };
        if has_same_credentials(newest, own) {
            continue;
        }
        // A server that lacks the user gets the source's credentials from the plan, which runs first.
        let is_outdated = |to: &&Inventory| has_newer_credentials(newest, to.details(name).unwrap_or(own));
        let copies = all.iter().filter(is_outdated).map(|to| format!("syncUser {} {}", user.id, to.number));
        by_server.entry(from.number).or_default().extend(copies);
    }
    let in_server_mode =
        |(number, copies)| [vec![format!("server {number}")], copies, vec!["exit".to_owned()]].concat();
    by_server.into_iter().flat_map(in_server_mode).collect()
}
