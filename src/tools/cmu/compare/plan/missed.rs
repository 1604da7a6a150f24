//! Finds what the source of a copy has missed in its own cluster. A clone that matches such a source still lacks a part
//! of that cluster.

use super::{CopyPlan, Deleting, Inventories, Inventory, Items, Name, Selection, Wanted, plan};
use crate::tools::advice::has_newer_credentials;
use protocol::compare::KeyFingerprint;
use protocol::direction::{Restoring, Route};

/// Returns, for each other member of the source's cluster that is ahead of the source, the number of that member, and
/// the users and keys in which it is ahead. If the command copies only within that cluster, no member counts.
pub(in crate::tools::cmu) fn missed_by_source(
    inventories: &Inventories,
    source: &Inventory,
    selection: &Selection,
) -> Vec<(usize, Vec<Items>)> {
    let Inventories { compared, fellows, evidence, .. } = inventories;
    let is_fellow = |inventory: &&Inventory| evidence.are_fellows(source.number, inventory.number);
    if compared.iter().all(|inventory| is_fellow(&inventory)) {
        return Vec::new();
    }
    let wanted =
        Wanted { selection: selection.clone(), restoring: Restoring::Nothing, deleting: Deleting::Nothing };
    let catch_up = |member: &Inventory| {
        // Where the two only differ, and nothing shows that the member is the newer one, the source is taken to be right.
        let is_newer_user = |name: &Name| {
            let both = member.details(name).zip(source.details(name));
            both.is_none_or(|(its, own)| has_newer_credentials(its, own))
        };
        let is_newer_key = |handle| {
            let route = Route { source: source.number, destination: member.number };
            let forwards =
                |key: &KeyFingerprint| evidence.plan_key(key.reference(), route, Restoring::Nothing);
            source.keys.get(handle).is_none_or(|key| {
                forwards(key).is_ok_and(|plan| !plan.kept.is_empty() || !plan.held_back.is_empty())
            })
        };
        let CopyPlan { users, keys, .. } = plan([member, source], evidence, &wanted, None);
        let users = users.iter().map(|(_, name, _)| name).filter(|name| is_newer_user(name));
        let keys = keys.iter().map(|(handle, ..)| *handle).filter(|handle| is_newer_key(*handle));
        let items =
            Items::merged([Items::Users(users.cloned().collect()), Items::Keys(keys.collect())].iter());
        (!items.is_empty()).then_some((member.number, items))
    };
    let members = compared.iter().chain(fellows).filter(is_fellow);
    members.filter(|member| member.number != source.number).filter_map(catch_up).collect()
}
