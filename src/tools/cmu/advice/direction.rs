//! Advice on what a plan leaves out because it would go backwards.
//!
//! If the source's own cluster has made the deletion, the source is behind, and the repair goes in the other direction.
//! Another cluster's deletion is never repeated in the source's cluster, because it may have been a drill on a clone.

use std::collections::{BTreeMap, BTreeSet};

use super::steps::{Steps, in_server_mode};
use crate::tools::cmu::Session;
use crate::tools::cmu::compare::{DestinationPlan, HeldBack, Items, Labels, Missed, Name};
use crate::tools::cmu::transfer::TransferResult;
use protocol::direction::{Fate, Objection};
use protocol::key::KeyHandle;

/// Returns how to repair a source that has missed a deletion or a withdrawal in its own cluster.
pub(in crate::tools::cmu) fn source_repairs(
    session: &Session<'_>,
    source: usize,
    plans: &[DestinationPlan],
    labels: &Labels,
) -> Vec<String> {
    let mut missed = BTreeMap::<Objection, Vec<(&Items, &HeldBack)>>::new();
    for (items, held_back) in
        plans.iter().flat_map(DestinationPlan::held_back).filter(|(_, it)| it.is_source_behind)
    {
        missed.entry(held_back.objection).or_default().push((items, held_back));
    }

    let mut hints = Vec::new();
    let mut named = Vec::new();
    for (Objection { fate, witness }, missed) in missed {
        let items = Items::merged(missed.iter().map(|(items, _)| *items));
        // Of several members that have made the same deletions, one is enough.
        if named.contains(&items) {
            continue;
        }
        named.push(items.clone());
        if fate != Fate::Deleted {
            hints.extend(items.iter().filter_map(|items| both_ways(session, items, source, witness)));
            continue;
        }
        let selection = match items.as_slice() {
            [Items::Users(_)] => " users",
            [Items::Keys(_)] => " keys",
            _ => "",
        };
        let has_deletion = missed.iter().any(|(_, held_back)| held_back.right.is_none());
        let line = format!("syncHSM {source}{selection}{}", if has_deletion { " -delete" } else { "" });
        hints.push(format!(
            "Server {source} has missed what server {witness} did to {}.\nTo repair server {source}: {}",
            format_lists(&items, labels),
            Steps::new(session).on_server(witness, line).text()
        ));
    }
    hints
}

/// Returns how to settle the keys in which a destination is ahead of the source. The destination is usually right, so
/// the copy in the other direction comes first. The keys that the source has `missed` have [their own
/// hint](catching_up).
pub(in crate::tools::cmu) fn kept_repairs(
    session: &Session<'_>,
    source: usize,
    plans: &[DestinationPlan],
    missed: &[Missed],
    labels: &Labels,
) -> Vec<String> {
    let missed_keys = missed.iter().flat_map(|it| &it.items).flat_map(Items::keys);
    let own_cluster = session.clusters().into_iter().find(|it| it.contains(&source)).unwrap_or_default();
    let (fellows, others): (Vec<&DestinationPlan<'_>>, Vec<_>) =
        plans.iter().partition(|it| own_cluster.contains(&it.destination));
    let describe =
        |keys: &BTreeSet<KeyHandle>| format_lists(&[Items::Keys(Vec::from_iter(keys.clone()))], labels);

    // Of several servers that are ahead in the same keys, one is enough, and the source's own cluster comes first.
    let mut named = BTreeSet::from_iter(missed_keys.clone().copied());
    let mut hints = Vec::new();
    for plan in fellows.iter().chain(&others) {
        let keys = BTreeSet::from_iter(plan.kept_keys().into_iter().filter(|key| named.insert(*key)));
        if !keys.is_empty() {
            let users = plan.remainder.kept_sharees.iter().map(|name| format!("syncUser {name} {source}"));
            let lines = users.chain([format!("syncHSM {source} keys")]).collect();
            hints.push(ahead_hint(session, [plan.destination, source], &describe(&keys), lines));
        }
    }

    // If the source is behind its own cluster in a key, nobody can mean to spread the source's version.
    let held_rights = |plan: &DestinationPlan, is_source_behind| {
        let held =
            plan.held_back().filter(|(_, it)| it.right.is_some() && it.is_source_behind == is_source_behind);
        BTreeSet::from_iter(held.flat_map(|(items, _)| items.keys()).copied())
    };
    let mut outdated = BTreeSet::from_iter(plans.iter().flat_map(|plan| held_rights(plan, true)));
    outdated.extend(fellows.iter().flat_map(|plan| plan.kept_keys()).chain(missed_keys.copied()));
    let exact_copies = others.iter().flat_map(|plan| {
        let mut keys = held_rights(plan, false);
        keys.extend(plan.kept_keys());
        keys.into_iter()
            .filter(|key| !outdated.contains(key) && !plan.remainder.without_users.contains(key))
            .map(|key| format!("syncKey {key} {}", plan.destination))
    });
    let mut lines = Vec::from_iter(exact_copies);
    let rest = if lines.len() > MAX_NAMED { ", begin like this" } else { "" };
    lines.truncate(MAX_NAMED);
    if !lines.is_empty() {
        let steps = in_server_mode(session, source, lines);
        hints.push(format!("If you mean to put back the state of server {source}{rest}: {steps}"));
    }
    hints
}

/// Returns how to give the source what it has missed in its own cluster. What `plans` hold back has [its own
/// hint](source_repairs).
pub(in crate::tools::cmu) fn catching_up(
    session: &Session<'_>,
    source: usize,
    missed: &[Missed],
    plans: &[DestinationPlan],
) -> Vec<String> {
    let held_back =
        || plans.iter().flat_map(DestinationPlan::held_back).filter(|(_, it)| it.is_source_behind);
    let mut named_users = BTreeSet::from_iter(held_back().flat_map(|(items, _)| items.users()));
    let mut named_keys = BTreeSet::from_iter(held_back().flat_map(|(items, _)| items.keys()));
    let mut named_labels = BTreeSet::new();
    let mut hints = Vec::new();
    for Missed { member, items, has_deletions } in missed {
        let users = items.iter().flat_map(Items::users).filter(|name| named_users.insert(*name));
        let keys = items.iter().flat_map(Items::keys).filter(|handle| named_keys.insert(*handle));
        let labels = items.iter().flat_map(Items::certificates).filter(|label| named_labels.insert(*label));
        let items = [
            Items::Users(users.cloned().collect()),
            Items::Keys(keys.copied().collect()),
            Items::Certificates(labels.cloned().collect()),
        ];
        let items = Items::merged(items.iter());
        if !items.is_empty() {
            let line = format!("syncHSM {source}{}", if *has_deletions { " -delete" } else { "" });
            let items = format_lists(&items, &Labels::default());
            hints.push(ahead_hint(session, [*member, source], &items, vec![line]));
        }
    }
    hints
}

/// Another cluster may be ahead only by a drill, which must not reach the source unless the operator decides so.
fn ahead_hint(session: &Session<'_>, [ahead, source]: [usize; 2], items: &str, lines: Vec<String>) -> String {
    let is_fellow =
        session.clusters().iter().any(|members| members.contains(&ahead) && members.contains(&source));
    let purpose = match is_fellow {
        true => format!("To bring server {source} up to date"),
        false => format!(
            "Only if the cluster of server {ahead} is right in all keys, bring server {source} up to date"
        ),
    };
    let steps = in_server_mode(session, ahead, lines);
    format!("Server {ahead} is ahead of server {source} in {items}.\n{purpose}: {steps}")
}

/// Returns the two repairs of users whom `witness` may have deleted, or `None` for keys.
fn both_ways(session: &Session<'_>, items: &Items, source: usize, witness: usize) -> Option<String> {
    let Items::Users(names) = items else { return None };
    Some(format!(
        "Server {witness} may have deleted {}.\nIf server {source} missed a deletion: {}\n\
         If server {witness} missed a creation: {}",
        items.text(),
        in_server_mode(session, source, names.iter().map(delete_user_line)),
        in_server_mode(session, source, names.iter().map(|name| format!("syncUser {name} {witness}")))
    ))
}

/// Returns how to give back the users and keys that other clusters have deleted. While the source is behind, there is no
/// such hint, because the copy would also give back what the source's own cluster has deleted.
pub(super) fn restoration(session: &Session<'_>, source: usize, plans: &[DestinationPlan]) -> Option<String> {
    if plans.iter().flat_map(DestinationPlan::held_back).any(|(_, held_back)| held_back.is_source_behind) {
        return None;
    }
    let holding_back = plans.iter().filter(|plan| plan.held_back().any(|(_, it)| it.right.is_none()));
    let destinations: BTreeSet<_> = holding_back.map(|plan| plan.destination).collect();
    let lines = destinations.iter().map(|number| format!("syncHSM {number} -restore"));
    let steps = in_server_mode(session, source, lines);
    (!destinations.is_empty())
        .then(|| format!("If you mean to undo the other cluster's deletions and withdrawals: {steps}"))
}

/// Returns how to delete on the other servers what the source's cluster has deleted.
pub(super) fn mirroring(
    session: &Session<'_>,
    source: usize,
    plans: &[DestinationPlan],
    labels: &Labels,
) -> Option<String> {
    let deleted = Items::merged(plans.iter().flat_map(DestinationPlan::deleted_on_source));
    let steps = Steps::new(session).on_server(source, "syncHSM all -delete").text();
    (!deleted.is_empty())
        .then(|| format!("To repeat the deletion of {} everywhere: {steps}", format_lists(&deleted, labels)))
}

/// Returns how to end the logins that have kept `syncHSM` from replacing or deleting users.
pub(in crate::tools::cmu) fn ending_logins(
    session: &Session<'_>,
    results: &[TransferResult],
) -> Option<String> {
    let mut logins =
        results.iter().flat_map(|it| it.logged_in_users().map(|name| (it.destination, name))).peekable();
    logins.peek()?;
    let steps = logins.fold(Steps::new(session), |steps, (number, name)| {
        steps.on_server(number, format!("closeSessions {} {}", name.user_type, name.word()))
    });
    Some(format!("Log these users out, and then repeat syncHSM: {}", steps.text()))
}

pub(super) fn delete_user_line(name: &Name) -> String {
    format!("deleteUser {} {}", name.user_type, name.word())
}

/// The most users or keys that a hint names.
const MAX_NAMED: usize = 12;

fn format_lists(lists: &[Items], labels: &Labels) -> String {
    let format = |items: &Items| if items.len() > MAX_NAMED { items.brief() } else { labels.compact(items) };
    Vec::from_iter(lists.iter().map(format)).join(" and ")
}
