//! Advice after `compareHSM`, on how to make the other servers match the *source*: the server whose users and keys the
//! operator has declared to be right. No suggested step changes the source, except to give it what it has missed in
//! its own cluster.
//!
//! `compareHSM` itself prints a plan, which is a list of copy commands. Scripts may run that plan unattended, so it
//! removes nothing, and removals appear only in this advice.
//!
//! The console's servers can belong to several clusters, such as an original and its clone. This file suggests the
//! removals from clusters other than the source's. In the source's own cluster, removals need more care, because
//! replication carries each change of a key to the source as well; see [`own_cluster`](super::own_cluster).

use std::collections::{BTreeMap, BTreeSet};

use super::direction::{delete_user_line, kept_repairs, mirroring, restoration, source_repairs};
use super::steps::{Steps, in_server_mode, on_each};
use crate::tools::advice::{SECOND_FACTOR_OPTION, WHO_SIGNS, has_newer_credentials};
use crate::tools::cmu::Session;
use crate::tools::cmu::compare::others::OtherDifference;
use crate::tools::cmu::compare::{
    DestinationPlan, Inventories, Inventory, Items, Labels, Name, NewerCopy, format_servers,
};
use crate::ui::plural::counted;
use protocol::direction::{Fate, Route};
use protocol::key::KeyHandle;

/// The advice if the operator has named no source. The console cannot tell which of two clusters is to survive.
pub(in crate::tools::cmu) const NO_SOURCE: &str =
    "You must choose the source, the server whose users and keys are right: compareHSM <source-server>";

/// The advice for users who cannot be deleted yet, because they own keys.
pub(super) const KEYS_FIRST: &str = "Keys must go before their owner. List them first, with listKeys, since others may use them. If \
    the owner has left, a CO can take over the account on those servers with changePswd.";

/// The maximum number of users and keys whose removal is spelled out if the advice has to fit a screen.
const MAX_ON_SCREEN: usize = 8;

/// The result of a comparison with a source.
pub(in crate::tools::cmu) struct Comparison<'a> {
    pub(in crate::tools::cmu) source: usize,
    /// The users and keys of each server.
    pub(in crate::tools::cmu) inventories: &'a Inventories,
    /// The copies that each of the other servers needs.
    pub(in crate::tools::cmu) plans: &'a [DestinationPlan<'a>],
    /// The copies of the credentials that the source has missed.
    pub(in crate::tools::cmu) newer_copies: &'a [NewerCopy],
    /// The differences in stored certificates and mutual TLS.
    pub(in crate::tools::cmu) others: &'a [OtherDifference],
    /// The labels with which the advice names keys.
    pub(in crate::tools::cmu) labels: &'a Labels,
    /// Whether the advice has to fit a screen.
    pub(in crate::tools::cmu) is_brief: bool,
    /// Whether the plan was too long for the screen, so that `compareHSM` has suggested `syncHSM all` already.
    pub(in crate::tools::cmu) is_plan_condensed: bool,
}

/// The users and keys that some servers would have to lose in order to match the source. In the source's cluster, that
/// is what the source lacks. In another cluster, it is what all servers of the source's cluster lack.
///
/// A key does not count as surplus if the source has a different key with the same handle. The advice would be
/// `deleteKey` with that handle. If the operator ran it on the source's cluster by mistake, it would delete the
/// source's key.
#[derive(Default)]
pub(super) struct Surplus<'a> {
    /// The servers that have each user.
    pub(super) users: BTreeMap<&'a Name, Vec<usize>>,
    /// The keys of each owner.
    pub(super) keys: BTreeMap<&'a Name, BTreeSet<KeyHandle>>,
}

impl Surplus<'_> {
    /// Returns whether a surplus user owns a surplus key.
    pub(super) fn has_user_with_keys(&self) -> bool {
        self.keys.keys().any(|owner| self.users.contains_key(owner))
    }

    fn key_count(&self) -> usize {
        self.keys.values().map(BTreeSet::len).sum()
    }
}

impl Comparison<'_> {
    /// Returns the hints, in the order in which to follow them. A user who owns keys cannot be deleted, so the removal
    /// of users comes last. Before that, the copies give each of the source's keys its right owner, and the surplus
    /// keys are removed.
    pub(in crate::tools::cmu) fn advice(&self, session: &Session<'_>) -> Vec<String> {
        let source = self.source;
        let mut hints = self.keys_of_leavers();
        hints.extend(source_repairs(session, source, self.plans, self.labels));
        hints.extend(kept_repairs(session, source, self.plans, &[], self.labels));
        hints.extend(restoration(session, source, self.plans));
        hints.extend(self.older_credentials_hint(session));
        if !self.newer_copies.is_empty() {
            let copies = self.newer_copies.iter();
            let steps =
                copies.fold(Steps::new(session), |steps, copy| steps.on_server(copy.from, &copy.line));
            hints.push(format!("To give server {source} the newer credentials first: {}", steps.text()));
        }
        let are_all_compared = self.inventories.missing.is_empty();
        let can_copy = are_all_compared && !self.plans.iter().all(DestinationPlan::is_empty);
        if can_copy && !self.is_plan_condensed {
            let steps = Steps::new(session).on_server(source, "syncHSM all").text();
            hints.push(format!("To make the others match server {source}: {steps}"));
        }
        hints.extend(self.unlock_hints(session));
        hints.extend(mirroring(session, source, self.plans, self.labels));

        let (with_source, other_clusters): (Vec<_>, Vec<_>) =
            session.clusters().into_iter().partition(|cluster| cluster.contains(&source));
        // Only one cluster contains the source.
        let source_cluster = with_source.concat();
        hints.extend(self.within_cluster(session, &source_cluster));

        let surpluses: Vec<_> =
            other_clusters.iter().map(|cluster| self.surplus(&source_cluster, cluster)).collect();
        let mut removals = Vec::new();
        for (cluster, surplus) in other_clusters.iter().zip(&surpluses) {
            removals.extend(self.removal_hints(session, surplus, cluster));
            removals.extend(self.others.iter().filter_map(|other| other.removal(&source_cluster, cluster)));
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

    /// If the source has missed the deletion of a user who has made keys there since, no repair can delete that user.
    /// This returns how to remove those keys first.
    fn keys_of_leavers(&self) -> Vec<String> {
        let Some(source) = self.inventories.of(self.source) else { return Vec::new() };
        let held_back = self.plans.iter().flat_map(DestinationPlan::held_back);
        let missed = Vec::from_iter(
            held_back.filter(|(_, it)| it.is_source_behind && it.objection.fate == Fate::Deleted),
        );
        let deleted_keys =
            missed.iter().filter(|(_, it)| it.right.is_none()).flat_map(|(items, _)| items.keys());
        let deleted_keys = BTreeSet::from_iter(deleted_keys);
        let mut hints = Vec::new();
        // If the user has a successor, the keys may be hers, and a copy of her is the repair.
        let is_replaced = |name: &&Name| {
            let Inventories { compared, evidence, .. } = self.inventories;
            compared.iter().any(|it| {
                evidence
                    .has_predecessor(&name.account(), Route { source: it.number, destination: source.number })
                    && it.users.contains_key(name)
            })
        };
        for owner in BTreeSet::from_iter(
            missed.iter().flat_map(|(items, _)| items.users()).filter(|it| !is_replaced(it)),
        ) {
            let owned =
                source.keys.iter().filter(|key| source.owner(key) == Some(owner)).map(|key| key.handle);
            let handles = Vec::from_iter(owned.filter(|handle| !deleted_keys.contains(handle)));
            if !handles.is_empty() {
                hints.push(format!(
                    "To repair server {0}, the owner {1} first removes {2} with deleteKey in key_mgmt_util, with a \
                     configuration that lists only server {0}. That tool then reports the other members as missed. \
                     To keep the keys instead, undo the deletion of {1} with syncUser from server {0}.",
                    source.number,
                    owner.word(),
                    self.labels.compact(&Items::Keys(handles))
                ));
            }
        }
        hints
    }

    /// Returns how to replace the credentials that are newer than the source's, which `syncHSM` leaves as they are.
    /// If the source has merely missed them, no hint offers to undo them.
    fn older_credentials_hint(&self, session: &Session<'_>) -> Option<String> {
        let source = self.inventories.of(self.source)?;
        let mut steps = Steps::new(session);
        let mut names = BTreeSet::new();
        for destination in &self.inventories.compared {
            let is_settled = |name: &Name| {
                self.newer_copies.iter().any(|copy| copy.name == *name)
                    || self.plans.iter().any(|plan| plan.holds_back_user(name))
            };
            for name in source.users.keys().filter(|name| !is_settled(name)) {
                if destination
                    .details(name)
                    .zip(source.details(name))
                    .is_some_and(|(its, own)| has_newer_credentials(its, own))
                {
                    steps = steps.on_server(self.source, format!("syncUser {name} {}", destination.number));
                    names.insert(name.to_string());
                }
            }
        }
        let names = Vec::from_iter(names).join(", ");
        (!names.is_empty())
            .then(|| format!("If you mean to put back the older credentials of {names}: {}", steps.text()))
    }

    /// Returns a hint for each user who would stay locked out on some servers. The hint unlocks the user in server
    /// mode, because `changePswd` in global mode would reach the source too.
    fn unlock_hints(&self, session: &Session<'_>) -> Vec<String> {
        // Group the servers by the locked user, and by whether that user has a second factor there, for which
        // `changePswd` needs another option.
        let mut locked = BTreeMap::<(&Name, bool), Vec<usize>>::new();
        for plan in self.plans {
            let Some(destination) = self.inventories.of(plan.destination) else { continue };
            for name in self.still_locked(plan) {
                let has_second_factor = destination.is_co_with_second_factor(name);
                locked.entry((name, has_second_factor)).or_default().push(plan.destination);
            }
        }

        let mut hints = Vec::new();
        for ((name, has_second_factor), numbers) in locked {
            let mut line = format!("changePswd {} {} -hpswd", name.user_type, name.word());
            if has_second_factor {
                line = format!("{line} {SECOND_FACTOR_OPTION}");
            }
            hints.push(format!(
                "To unlock {name} on {}, set the same {} again: {}",
                format_servers(&numbers),
                session.secret_word(),
                on_each(session, &numbers, &[line])
            ));
            if has_second_factor {
                hints.push(WHO_SIGNS.to_owned());
            }
        }
        hints
    }

    /// Returns the users who are locked on the plan's destination but not on the source, and whom the plan does not
    /// overwrite with the source's unlocked version.
    fn still_locked(&self, plan: &DestinationPlan) -> Vec<&Name> {
        let Some((from, to)) = self.inventories.of(self.source).zip(self.inventories.of(plan.destination))
        else {
            return Vec::new();
        };
        let stays_locked = |name: &&Name| {
            from.details(name)
                .zip(to.details(name))
                .is_some_and(|(on_source, on_destination)| on_destination.locked && !on_source.locked)
                && !plan.users().any(|user| user.name == **name)
        };
        to.users.keys().filter(stays_locked).collect()
    }

    /// Returns whether there is room to spell out the removal of a surplus.
    pub(super) fn has_room_for(&self, surplus: &Surplus<'_>) -> bool {
        !self.is_brief || surplus.users.len().saturating_add(surplus.key_count()) <= MAX_ON_SCREEN
    }

    /// Returns the hints that remove a surplus from the servers of a cluster other than the source's.
    fn removal_hints(&self, session: &Session<'_>, surplus: &Surplus<'_>, cluster: &[usize]) -> Vec<String> {
        if !self.has_room_for(surplus) {
            return vec![format!(
                "For the commands that remove {} and {} from {}: compareHSM full {}",
                counted(surplus.users.len(), "user"),
                counted(surplus.key_count(), "key"),
                format_servers(cluster),
                self.source
            )];
        }
        let mut hints = Vec::new();
        // Owners who are copied only in order to delete their keys. Those copies are removed again at the end.
        let mut temporary_owners = BTreeMap::new();
        for owner in surplus.keys.keys() {
            if let Some((hint, destinations)) = self.owner_copy(session, owner, cluster) {
                hints.push(hint);
                temporary_owners.insert(*owner, destinations);
            }
        }
        hints.extend(self.key_removals(session, surplus, cluster));
        hints.extend(user_removals(session, &surplus.users));
        hints.extend(user_removals(session, &temporary_owners));
        hints
    }

    /// To delete keys, their owner has to log in with `key_mgmt_util`, which logs in on all servers of the cluster. If
    /// some of those servers lack the owner, this function returns the hint that copies the owner there, together with
    /// the numbers of those servers.
    ///
    /// If the source has the owner, no hint is needed, because the plan makes the copy.
    fn owner_copy(
        &self,
        session: &Session<'_>,
        owner: &Name,
        cluster: &[usize],
    ) -> Option<(String, Vec<usize>)> {
        // This is `None` for a server that was not compared.
        let has_owner = |number: usize| Some(self.inventories.of(number)?.users.contains_key(owner));
        let donor = cluster.iter().copied().find(|number| has_owner(*number) == Some(true))?;
        let lacking: Vec<_> =
            cluster.iter().copied().filter(|number| has_owner(*number) == Some(false)).collect();
        if lacking.is_empty() || has_owner(self.source)? {
            return None;
        }
        let steps =
            in_server_mode(session, donor, lacking.iter().map(|number| format!("syncUser {owner} {number}")));
        let servers = format_servers(&lacking);
        Some((
            format!("To delete keys, their owner {owner} must first be on {servers} too: {steps}"),
            lacking,
        ))
    }

    /// Returns the users and keys that a server of `cluster` has, and no server of `baseline` has. Those that
    /// `syncHSM -delete` would delete are left out.
    pub(super) fn surplus(&self, baseline: &[usize], cluster: &[usize]) -> Surplus<'_> {
        let baseline: Vec<&Inventory> =
            baseline.iter().filter_map(|number| self.inventories.of(*number)).collect();
        let baseline_handles: BTreeSet<_> =
            baseline.iter().flat_map(|inventory| inventory.keys.iter()).map(|key| key.handle).collect();
        let is_surplus = |name: &&Name| !baseline.iter().any(|inventory| inventory.users.contains_key(*name));
        let mut surplus = Surplus::default();
        for inventory in cluster.iter().filter_map(|number| self.inventories.of(*number)) {
            let plan = self.plans.iter().filter(|plan| plan.destination == inventory.number);
            let deleted = plan.flat_map(DestinationPlan::deleted_on_source);
            let deleted_users: BTreeSet<_> = deleted.clone().flat_map(Items::users).collect();
            let deleted_keys: BTreeSet<_> = deleted.flat_map(Items::keys).collect();
            // If a CU has run `compareHSM`, only keys were compared.
            if self.inventories.crypto_user.is_none() {
                for name in
                    inventory.users.keys().filter(is_surplus).filter(|name| !deleted_users.contains(name))
                {
                    surplus.users.entry(name).or_default().push(inventory.number);
                }
            }
            let is_own = |handle| !baseline_handles.contains(&handle) && !deleted_keys.contains(&handle);
            for key in inventory.keys.iter().filter(|key| is_own(key.handle)) {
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
            let how = if session.console.audience().screen.is_some() {
                // A person is reading, and might paste the command lines of `key_mgmt_util` into this console, where
                // they do not work. So the advice only names the command.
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

/// Returns the hints that delete each user from the given servers. Users who are on the same servers share one hint.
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
