//! Finds what the source of a copy has missed in its own cluster. A clone that matches such a source still lacks a part
//! of that cluster.

use super::{Conflict, Draft, Inventory, Items, Name, Obstacle, Selection, SkipReason, Wanted};
use crate::tools::advice::has_newer_credentials;
use crate::tools::cmu::compare::Inventories;
use protocol::compare::KeyFingerprint;
use protocol::direction::{Restoring, Route};
use protocol::key::KeyHandle;

/// A member of the source's cluster that is ahead of the source.
pub(in crate::tools::cmu) struct Missed {
    pub(in crate::tools::cmu) member: usize,
    /// The objects in which the member is ahead.
    pub(in crate::tools::cmu) items: Vec<Items>,
    /// Whether the member has deleted any of them.
    pub(in crate::tools::cmu) has_deletions: bool,
}

/// Like [`members_ahead`], but no member counts if the command copies only within the source's cluster.
pub(in crate::tools::cmu) fn missed_by_source(
    inventories: &Inventories,
    source: &Inventory,
    wanted: &Wanted,
) -> Vec<Missed> {
    let is_fellow = |it: &Inventory| inventories.evidence.are_fellows(source.number, it.number);
    if inventories.compared.iter().all(is_fellow) {
        Vec::new()
    } else {
        members_ahead(inventories, source, wanted)
    }
}

/// Returns the members that are ahead of the source in what the operator has `wanted`.
pub(in crate::tools::cmu) fn members_ahead(
    inventories: &Inventories,
    source: &Inventory,
    wanted: &Wanted,
) -> Vec<Missed> {
    let Inventories { compared, fellows, evidence, .. } = inventories;
    let is_fellow = |inventory: &&Inventory| evidence.are_fellows(source.number, inventory.number);
    // Even if only keys are wanted, the source may need a user before it can have her keys.
    let everything =
        Wanted { selection: Selection::Everything, restoring: Restoring::Nothing, deleting: wanted.deleting };
    let catch_up = |member: &Inventory| {
        // Where the two only differ, and nothing shows that the member is the newer one, the source is taken to be right.
        let is_newer_user = |name: &&Name| {
            let both = member.details(name).zip(source.details(name));
            both.is_none_or(|(its, own)| has_newer_credentials(its, own))
        };
        let is_newer_key = |handle: &&KeyHandle| {
            let route = Route { source: source.number, destination: member.number };
            let forwards =
                |key: &KeyFingerprint| evidence.plan_key(key.reference(), route, Restoring::Nothing);
            source.keys.get(**handle).is_none_or(|key| {
                forwards(key).is_ok_and(|plan| !plan.kept.is_empty() || !plan.held_back.is_empty())
            })
        };
        let is_wanted_key = |handle: &&KeyHandle| {
            let owner = [member, source].into_iter().find_map(|it| it.owner(it.keys.get(**handle)?));
            owner.is_some_and(|owner| wanted.selection.has_keys_of(owner))
        };

        let back = Draft::new([member, source], evidence, &everything, None);
        let deleted = deletions(&back);
        let deleted = deleted.iter();
        let users = back.users.iter().map(|user| &user.name).filter(is_newer_user);
        let users =
            users.chain(deleted.clone().flat_map(Items::users)).filter(|_| wanted.selection.has_users());
        let keys = back.keys.iter().map(|key| &key.handle).filter(is_newer_key);
        let keys = keys.chain(deleted.clone().flat_map(Items::keys)).filter(is_wanted_key);
        let mut items = vec![Items::Users(users.cloned().collect()), Items::Keys(keys.copied().collect())];
        if wanted.selection.has_certificates() {
            let held = back
                .remainder
                .skipped
                .iter()
                .filter(|it| matches!(it.reason, SkipReason::Conflict(Conflict::Rival(_))));
            let copied = back
                .certificates
                .iter()
                .map(|change| &change.label)
                .chain(held.flat_map(|it| it.items.certificates()));
            let removed = deleted.clone().flat_map(Items::certificates);
            items.push(Items::Certificates(copied.chain(removed).cloned().collect()));
        }
        let items = Items::merged(items.iter());
        let has_deletions = deleted.count() > 0;
        (!items.is_empty()).then_some(Missed { member: member.number, items, has_deletions })
    };
    let members = compared.iter().chain(fellows).filter(is_fellow);
    members.filter(|member| member.number != source.number).filter_map(catch_up).collect()
}

/// Returns what a draft deletes, and what it would delete but for an obstacle on its destination.
fn deletions(draft: &Draft) -> Vec<Items> {
    let keys = draft.keys_in_the_way.iter().chain(&draft.deleted_keys).map(|deletion| deletion.key.handle);
    let removals = draft.certificates.iter().filter(|change| change.is_removal());
    let drafted = [
        Items::Keys(keys.collect()),
        Items::Users(draft.deleted_users.iter().map(|deletion| deletion.name.clone()).collect()),
        Items::Certificates(removals.map(|change| change.label.clone()).collect()),
    ];
    let hindered = draft.remainder.skipped.iter().filter(|skipped| match &skipped.reason {
        SkipReason::NotDeleted(Obstacle::KeyPerhapsRestored(_) | Obstacle::PerhapsNamesake(_)) => false,
        reason => matches!(reason, SkipReason::NotDeleted(_)),
    });
    Items::merged(drafted.iter().chain(hindered.map(|skipped| &skipped.items)))
}
