//! Advice after `compareHSM`. No step changes the source, whose state is the one to survive.
//!
//! Removals are only ever advice: jobs run the plan unattended. They are offered only for other clusters, because the HSMs of
//! one cluster replicate deleted keys and revoked shares, which could reach the source.

use std::collections::{BTreeMap, BTreeSet};

use crate::cmu::Session;
use crate::cmu::compare::others::OtherDifference;
use crate::cmu::compare::{CopyPlan, Inventories, Inventory, Items, Labels, Name, SkipReason, servers};
use crate::cmu::steps::{Steps, on_each};
use crate::plural::counted;
use protocol::key::KeyHandle;

/// The advice without a source. The servers cannot tell what one has missed from what another has revoked.
pub(in crate::cmu) const NO_SOURCE: &str =
    "You must choose the source, the server whose users and keys are right: compareHSM <source-server>";

/// The advice for users who cannot be deleted yet.
const KEYS_FIRST: &str = "Keys must go before their owner. List them first, with listKeys, since others may use them. If \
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
    /// Whether the commands that copy are on the screen already.
    pub(in crate::cmu) is_plan_shown: bool,
}

/// The users and keys of another cluster that no server of the source's cluster has. A different key under one of the
/// source's handles is left out: with the wrong configuration file, its removal would delete the source's key.
#[derive(Default)]
struct Surplus<'a> {
    /// The servers that have each user.
    users: BTreeMap<&'a Name, Vec<usize>>,
    /// The keys of each owner.
    keys: BTreeMap<&'a Name, BTreeSet<KeyHandle>>,
}

impl Surplus<'_> {
    fn has_user_with_keys(&self) -> bool {
        self.keys.keys().any(|owner| self.users.contains_key(owner))
    }
}

impl Comparison<'_> {
    /// Returns the hints, in the order in which to follow them. A copy can give a key its owner back, and a user can be
    /// deleted only after the user's keys.
    pub(in crate::cmu) fn advice(&self, session: &Session<'_>) -> Vec<String> {
        let source = self.source;
        let mut hints = Vec::new();
        let can_copy = self.inventories.missing.is_empty() && !self.plans.iter().all(CopyPlan::is_empty);
        if can_copy && !self.is_plan_shown {
            let steps = Steps::new(session).in_mode(Some(source), "syncHSM all").text();
            hints.push(format!("To make the others match server {source}: {steps}"));
        }
        hints.extend(self.unlocks(session));
        let (own, foreign): (Vec<_>, Vec<_>) =
            session.clusters().into_iter().partition(|cluster| cluster.contains(&source));
        let own = own.concat();
        hints.extend(self.within_cluster(&own));
        let surpluses: Vec<_> = foreign.iter().map(|cluster| self.surplus(&own, cluster)).collect();
        let mut removals = Vec::new();
        for (cluster, surplus) in foreign.iter().zip(&surpluses) {
            removals.extend(self.removals(session, surplus, cluster));
            removals.extend(self.others.iter().filter_map(|other| other.removal(&own, cluster)));
        }
        if !removals.is_empty() {
            hints.push(format!(
                "What only another cluster has was deleted on server {source}, or never was there. Keep what is still needed."
            ));
        }
        if surpluses.iter().any(Surplus::has_user_with_keys) {
            hints.push(KEYS_FIRST.to_owned());
        }
        hints.extend(removals);
        hints
    }

    /// Unlocks users in server mode, because `changePswd` in global mode would reach the source.
    fn unlocks(&self, session: &Session<'_>) -> Vec<String> {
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
                servers(&numbers),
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

    /// Explains why there are no commands for what other servers of the source's own cluster have.
    fn within_cluster(&self, own: &[usize]) -> Option<String> {
        let source = self.source;
        let has_more = |plan: &&CopyPlan| {
            plan.skipped.iter().any(|skipped| skipped.reason == SkipReason::OnlyOnDestination)
        };
        let numbers = self.plans.iter().filter(has_more).map(|plan| plan.destination);
        let numbers: Vec<_> = numbers.filter(|number| own.contains(number)).collect();
        (!numbers.is_empty()).then(|| {
            format!(
                "There is more on {}, in the same cluster as server {source}, which a removal could change.\n\
                 If a deletion was missed there, repeat it. If server {source} has missed a creation, choose another source.",
                servers(&numbers)
            )
        })
    }

    fn removals(&self, session: &Session<'_>, surplus: &Surplus<'_>, cluster: &[usize]) -> Vec<String> {
        let users = surplus.users.len();
        let keys: usize = surplus.keys.values().map(BTreeSet::len).sum();
        let mut hints = Vec::new();
        if self.is_brief && users.saturating_add(keys) > MAX_ON_SCREEN {
            hints.push(format!(
                "For the commands that remove {} and {} from {}: compareHSM full {}",
                counted(users, "user"),
                counted(keys, "key"),
                servers(cluster),
                self.source
            ));
        } else {
            hints.extend(self.key_removals(session, surplus, cluster));
            hints.extend(user_removals(session, surplus));
        }
        hints
    }

    fn surplus(&self, own: &[usize], cluster: &[usize]) -> Surplus<'_> {
        let own: Vec<&Inventory> = own.iter().filter_map(|number| self.inventories.of(*number)).collect();
        let handles: BTreeSet<_> =
            own.iter().flat_map(|inventory| inventory.keys.iter()).map(|key| key.handle).collect();
        let is_surplus = |name: &&Name| !own.iter().any(|inventory| inventory.users.contains_key(*name));
        let mut surplus = Surplus::default();
        for inventory in cluster.iter().filter_map(|number| self.inventories.of(*number)) {
            for name in inventory.users.keys().filter(is_surplus).filter(|_| self.inventories.only.is_none())
            {
                surplus.users.entry(name).or_default().push(inventory.number);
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
            hints.push(format!("To remove {keys} from {}, the owner {name} {how}", servers(cluster)));
        }
        hints
    }
}

/// Deletes users in server mode, with one hint for those that are on the same servers.
fn user_removals(session: &Session<'_>, surplus: &Surplus<'_>) -> Vec<String> {
    let mut groups = BTreeMap::<&[usize], Vec<Name>>::new();
    for (name, numbers) in &surplus.users {
        groups.entry(numbers).or_default().push(Name::clone(name));
    }
    let removal = |(numbers, names): (&[usize], Vec<Name>)| {
        let lines: Vec<_> =
            names.iter().map(|name| format!("deleteUser {} {}", name.user_type, name.word())).collect();
        format!(
            "To remove {} from {}: {}",
            Items::Users(names).text(),
            servers(numbers),
            on_each(session, numbers, &lines)
        )
    };
    groups.into_iter().map(removal).collect()
}
