//! Takes a successor's keys out of the plans for a cluster in which a deleted user of her name remains.

use std::collections::{BTreeMap, BTreeSet};

use super::{CopyPlan, Inventories, Items, Name, SkipReason, Skipped};
use crate::tools::cmu::Session;
use crate::tools::cmu::compare::reused_names::find_obstacles;
use protocol::key::KeyHandle;

/// A plan has looked only at its own destination. But keys replicate, so the other members of that cluster count too.
pub(super) fn withhold_keys_of_successors(
    session: &mut Session<'_>,
    inventories: &Inventories,
    source: usize,
    plans: &mut [CopyPlan],
) {
    let evidence = &inventories.evidence;
    let Some(source) = inventories.of(source) else { return };
    let is_reused = |name: &&Name| evidence.is_successor(&name.account(), source.number);
    let reused = BTreeSet::from_iter(source.users.keys().filter(is_reused));
    if reused.is_empty() {
        return;
    }
    let successors_of = |handle: KeyHandle| {
        let users = |key| source.owner(key).into_iter().chain(source.shared_with(key));
        source.keys.get(handle).into_iter().flat_map(users).filter(|name| reused.contains(name))
    };
    let copied_users = |plan: &CopyPlan| {
        Vec::from_iter(plan.users.iter().map(|(_, name, _)| (plan.destination, name.clone())))
    };
    let planned = BTreeSet::from_iter(plans.iter().flat_map(copied_users));
    let is_planned = |member, name: &Name| planned.contains(&(member, name.clone()));

    for plan in plans {
        let names = BTreeSet::from_iter(plan.keys.iter().flat_map(|(handle, ..)| successors_of(*handle)));
        let names = Vec::from_iter(names.into_iter().cloned());
        let obstacles = find_obstacles(session, evidence, (source, plan.destination), &names, is_planned);

        let mut withheld = BTreeMap::<&String, Vec<KeyHandle>>::new();
        plan.keys.retain(|(handle, ..)| {
            let obstacle = successors_of(*handle).find_map(|name| obstacles.get(name));
            obstacle.map(|reason| withheld.entry(reason).or_default().push(*handle)).is_none()
        });
        for (reason, handles) in withheld {
            let reason = SkipReason::Conflict(reason.clone());
            plan.skipped.push(Skipped { items: Items::Keys(handles), reason });
        }
        plan.namesakes.extend(obstacles.into_keys());
    }
}
