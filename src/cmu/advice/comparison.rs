//! Advice after `compareHSM`. No step changes the source, whose state is the one to survive.
//!
//! Removals are only ever advice: jobs run the plan unattended. Those in the source's own cluster need more care, because
//! its HSMs replicate deleted keys and revoked shares; see [`own_cluster`](super::own_cluster).

use std::collections::{BTreeMap, BTreeSet};

use super::steps::{Steps, on_each};
use crate::cmu::Session;
use crate::cmu::compare::others::OtherDifference;
use crate::cmu::compare::{CopyPlan, Inventories, Inventory, Items, Labels, Name, format_servers};
use crate::plural::counted;
use protocol::key::KeyHandle;

/// The advice without a source. The servers cannot tell what one has missed from what another has revoked.
pub(in crate::cmu) const NO_SOURCE: &str =
    "You must choose the source, the server whose users and keys are right: compareHSM <source-server>";

/// The advice for users who cannot be deleted yet.
pub(super) const KEYS_FIRST: &str = "Keys must go before their owner. List them first, with listKeys, since others may use them. If \
    the owner has left, a CO can take over the account on those servers with changePswd.";

/// The number of users and keys whose removal is spelled out on a screen.
const MAX_ON_SCREEN: usize = 8;

/// The result of a comparison with a source.
pub(in crate::cmu) struct Comparison<'a> {
    pub(in crate::cmu) source: usize,
    pub(in crate::cmu) inventories: &'a Inventories,
    pub(in crate::cmu) plans: &'a [CopyPlan],
    pub(in crate::cmu) others: &'a [OtherDifference],
    pub(in crate::cmu) labels: &'a Labels,
    /// Whether the advice has to fit a screen.
    pub(in crate::cmu) is_brief: bool,
    /// Whether the plan on the screen is `syncHSM all` already.
    pub(in crate::cmu) is_plan_condensed: bool,
}

/// The users and keys that some servers have, and the source or its whole cluster lacks. A different key under one of the
/// source's handles is left out: with the wrong configuration file, its removal would delete the source's key.
#[derive(Default)]
pub(super) struct Surplus<'a> {
    /// The servers that have each user.
    pub(super) users: BTreeMap<&'a Name, Vec<usize>>,
    /// The keys of each owner.
    pub(super) keys: BTreeMap<&'a Name, BTreeSet<KeyHandle>>,
}

impl Surplus<'_> {
    pub(super) fn has_user_with_keys(&self) -> bool {
        self.keys.keys().any(|owner| self.users.contains_key(owner))
    }

    fn key_count(&self) -> usize {
        self.keys.values().map(BTreeSet::len).sum()
    }
}

impl Comparison<'_> {
    /// Returns the hints, in the order in which to follow them. A copy can give a key its owner back, and a user can be
    /// deleted only after the user's keys.
    pub(in crate::cmu) fn advice(&self, session: &Session<'_>) -> Vec<String> {
        let source = self.source;
        let mut hints = Vec::new();
        let can_copy = self.inventories.missing.is_empty() && !self.plans.iter().all(CopyPlan::is_empty);
        if can_copy && !self.is_plan_condensed {
            let steps = Steps::new(session).in_mode(Some(source), "syncHSM all").text();
            hints.push(format!("To make the others match server {source}: {steps}"));
        }
        hints.extend(self.unlock_hints(session));

        let (own, foreign): (Vec<_>, Vec<_>) =
            session.clusters().into_iter().partition(|cluster| cluster.contains(&source));
        let own = own.concat();
        hints.extend(self.within_cluster(session, &own));

        let surpluses: Vec<_> = foreign.iter().map(|cluster| self.surplus(&own, cluster)).collect();
        let mut removals = Vec::new();
        for (cluster, surplus) in foreign.iter().zip(&surpluses) {
            removals.extend(self.removal_hints(session, surplus, cluster));
            removals.extend(self.others.iter().filter_map(|other| other.removal(&own, cluster)));
        }

        if !removals.is_empty() {
            hints.push(format!(
                "What only another cluster has was deleted on server {source}, or never was there. Keep what is still needed."
            ));
        }
        if surpluses.iter().any(Surplus::has_user_with_keys) && !hints.iter().any(|hint| hint == KEYS_FIRST) {
            hints.push(KEYS_FIRST.to_owned());
        }
        hints.extend(removals);
        hints
    }

    /// Unlocks users in server mode, because `changePswd` in global mode would reach the source.
    fn unlock_hints(&self, session: &Session<'_>) -> Vec<String> {
        let mut locked = BTreeMap::<&Name, Vec<usize>>::new();
        for plan in self.plans {
            for name in self.still_locked(plan) {
                locked.entry(name).or_default().push(plan.destination);
            }
        }
        let unlock = |(name, numbers): (&Name, Vec<usize>)| {
            let line = format!("changePswd {} {} -hpswd", name.user_type, name.word());
            format!(
                "To unlock {name} on {}, set the same {} again: {}",
                format_servers(&numbers),
                session.secret_word(),
                on_each(session, &numbers, &[line])
            )
        };
        locked.into_iter().map(unlock).collect()
    }

    /// Returns the users who are locked on the plan's destination but not on the source, and whom it does not replace.
    fn still_locked(&self, plan: &CopyPlan) -> Vec<&Name> {
        let Some((from, to)) = self.inventories.of(self.source).zip(self.inventories.of(plan.destination))
        else {
            return Vec::new();
        };
        let stays_locked = |name: &&Name| {
            from.details(name)
                .zip(to.details(name))
                .is_some_and(|(ours, theirs)| theirs.locked && !ours.locked)
                && !plan.users.iter().any(|(_, copied, _)| copied == *name)
        };
        to.users.keys().filter(stays_locked).collect()
    }

    /// Returns whether there is room to spell out the removal of a surplus.
    pub(super) fn fits(&self, surplus: &Surplus<'_>) -> bool {
        !self.is_brief || surplus.users.len().saturating_add(surplus.key_count()) <= MAX_ON_SCREEN
    }

    fn removal_hints(&self, session: &Session<'_>, surplus: &Surplus<'_>, cluster: &[usize]) -> Vec<String> {
        if !self.fits(surplus) {
            return vec![format!(
                "For the commands that remove {} and {} from {}: compareHSM full {}",
                counted(surplus.users.len(), "user"),
                counted(surplus.key_count(), "key"),
                format_servers(cluster),
                self.source
            )];
        }
        let mut hints = Vec::new();
        let mut copied = BTreeMap::new();
        for owner in surplus.keys.keys() {
            if let Some((hint, destinations)) = self.owner_copy(session, owner, cluster) {
                hints.push(hint);
                copied.insert(*owner, destinations);
            }
        }
        hints.extend(self.key_removals(session, surplus, cluster));
        hints.extend(user_removals(session, &surplus.users));
        hints.extend(user_removals(session, &copied));
        hints
    }

    /// Returns the hint that copies a key's owner to the servers of a cluster that lack the user, and those servers.
    /// `key_mgmt_util` has to log in on all of them. An owner whom the source has is copied by the plan.
    fn owner_copy(
        &self,
        session: &Session<'_>,
        owner: &Name,
        cluster: &[usize],
    ) -> Option<(String, Vec<usize>)> {
        let has_owner = |number: usize| Some(self.inventories.of(number)?.users.contains_key(owner));
        let donor = cluster.iter().copied().find(|number| has_owner(*number) == Some(true))?;
        let lacking: Vec<_> =
            cluster.iter().copied().filter(|number| has_owner(*number) == Some(false)).collect();
        if lacking.is_empty() || has_owner(self.source)? {
            return None;
        }
        let copy = |steps: Steps, number| steps.in_mode(Some(donor), format!("syncUser {owner} {number}"));
        let steps = lacking.iter().fold(Steps::new(session), copy).text();
        Some((
            format!(
                "To delete keys, their owner {owner} must first be on {} too: {steps}",
                format_servers(&lacking)
            ),
            lacking,
        ))
    }

    /// Returns what the servers `cluster` have, and the servers `own` do not.
    pub(super) fn surplus(&self, own: &[usize], cluster: &[usize]) -> Surplus<'_> {
        let own: Vec<&Inventory> = own.iter().filter_map(|number| self.inventories.of(*number)).collect();
        let handles: BTreeSet<_> =
            own.iter().flat_map(|inventory| inventory.keys.iter()).map(|key| key.handle).collect();
        let is_surplus = |name: &&Name| !own.iter().any(|inventory| inventory.users.contains_key(*name));
        let mut surplus = Surplus::default();
        for inventory in cluster.iter().filter_map(|number| self.inventories.of(*number)) {
            // A CU compares only keys.
            if self.inventories.only.is_none() {
                for name in inventory.users.keys().filter(is_surplus) {
                    surplus.users.entry(name).or_default().push(inventory.number);
                }
            }
            for key in inventory.keys.iter().filter(|key| !handles.contains(&key.handle)) {
                let Some(owner) = inventory.owner(key) else { continue };
                surplus.keys.entry(owner).or_default().insert(key.handle);
            }
        }
        surplus
    }

    fn key_removals(&self, session: &Session<'_>, surplus: &Surplus<'_>, cluster: &[usize]) -> Vec<String> {
        let mut hints = Vec::new();
        for (owner, handles) in &surplus.keys {
            let name = owner.word();
            let keys = self.labels.compact(&Items::Keys(handles.iter().copied().collect()));
            let how = if session.console.screen().is_some() {
                // On a screen, every command that is spelled out can be pasted at this prompt.
                "uses deleteKey in key_mgmt_util, on that cluster.".to_owned()
            } else {
                let deletions: String =
                    handles.iter().map(|handle| format!(", then deleteKey -k {handle}")).collect();
                format!("runs key_mgmt_util on that cluster: loginHSM -u CU -s {name} -hpswd{deletions}")
            };
            hints.push(format!("To remove {keys} from {}, the owner {name} {how}", format_servers(cluster)));
        }
        hints
    }
}

/// Deletes users in server mode, with one hint for those that are on the same servers.
fn user_removals(session: &Session<'_>, users: &BTreeMap<&Name, Vec<usize>>) -> Vec<String> {
    let mut groups = BTreeMap::<&[usize], Vec<Name>>::new();
    for (name, numbers) in users {
        groups.entry(numbers).or_default().push(Name::clone(name));
    }
    let removal = |(numbers, names): (&[usize], Vec<Name>)| {
        let lines: Vec<_> = names.iter().map(delete_user_line).collect();
        format!(
            "To remove {} from {}: {}",
            Items::Users(names).text(),
            format_servers(numbers),
            on_each(session, numbers, &lines)
        )
    };
    groups.into_iter().map(removal).collect()
}

pub(super) fn delete_user_line(name: &Name) -> String {
    format!("deleteUser {} {}", name.user_type, name.word())
}
