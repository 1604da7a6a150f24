//! Advice after `compareHSM`, about users and keys that the source lacks but other HSMs of its own cluster have.
//!
//! The source is the server that the operator has declared to be right. What it lacks is the [`Surplus`], and the
//! servers that have a surplus user or key are its *holders*. Either the source has missed a creation, or the holders
//! have missed a deletion. The advice covers both cases, unless the deletion is known. A deletion that `syncHSM
//! -delete` can repeat is no surplus; see [`direction`](super::direction).

use std::collections::{BTreeMap, BTreeSet};

use super::comparison::{Comparison, KEYS_FIRST, Surplus};
use super::direction::delete_user_line;
use super::steps::Steps;
use crate::tools::cmu::Session;
use crate::tools::cmu::compare::{Items, Name, format_servers};
use protocol::direction::Route;

impl Comparison<'_> {
    /// Returns the hints for the surplus in `cluster`, the servers of the source's cluster. The hint for a missed
    /// creation comes first, because it destroys nothing.
    pub(super) fn within_cluster(&self, session: &Session<'_>, cluster: &[usize]) -> Vec<String> {
        let source = self.source;
        let surplus = self.surplus(&[source], cluster);
        let parts = self.by_holders(&surplus, cluster);
        if !self.has_room_for(&surplus) {
            let holders =
                Vec::from_iter(parts.into_iter().flat_map(|(holders, _)| holders).collect::<BTreeSet<_>>());
            let deletion_hint = format!(
                "If {} missed a deletion, list the commands: compareHSM full {source}",
                format_servers(&holders)
            );
            return vec![self.missed_creation_hint(&surplus, &holders, Items::brief), deletion_hint];
        }
        let mut hints = Vec::new();
        for (holders, part) in &parts {
            hints.push(self.missed_creation_hint(part, holders, |items| self.labels.compact(items)));
            hints.extend(self.missed_deletion_hints(session, part, holders));
        }
        if surplus.has_user_with_keys() {
            hints.push(KEYS_FIRST.to_owned());
        }
        hints
    }

    /// Divides a surplus into parts whose users and keys have the same holders.
    ///
    /// The parts with fewer holders come first, so that keys are deleted before their owner. That works because every
    /// server with a key also has the key's owner: a key never has more holders than its owner.
    fn by_holders<'s>(&self, surplus: &Surplus<'s>, cluster: &[usize]) -> Vec<(Vec<usize>, Surplus<'s>)> {
        let mut parts = BTreeMap::<Vec<usize>, Surplus<'s>>::new();
        for (name, holders) in &surplus.users {
            parts.entry(holders.clone()).or_default().users.insert(name, holders.clone());
        }
        for (owner, handles) in &surplus.keys {
            for handle in handles {
                let holds = |number: &usize| {
                    self.inventories
                        .of(*number)
                        .is_some_and(|inventory| inventory.keys.get(*handle).is_some())
                };
                let part = parts.entry(cluster.iter().copied().filter(holds).collect()).or_default();
                part.keys.entry(owner).or_default().insert(*handle);
            }
        }
        let mut parts = Vec::from_iter(parts);
        parts.sort_by_key(|(holders, _)| holders.len());
        parts
    }

    /// Returns the hint that lists a surplus, and suggests running `compareHSM` again with a holder as the source. That
    /// comparison then plans to copy the surplus to the servers that lack it.
    fn missed_creation_hint(
        &self,
        surplus: &Surplus<'_>,
        holders: &[usize],
        format_items: impl Fn(&Items) -> String,
    ) -> String {
        let source = self.source;
        let handles: BTreeSet<_> = surplus.keys.values().flatten().copied().collect();
        let items = [
            Items::Users(surplus.users.keys().copied().cloned().collect()),
            Items::Keys(Vec::from_iter(handles)),
        ];
        let names: Vec<_> = items.iter().filter(|items| items.len() > 0).map(format_items).collect();
        let holder = *holders.first().unwrap_or(&source);
        let verb = if holders.len() == 1 { "has" } else { "have" };
        let listing =
            format!("Unlike server {source}, {} {verb} {}.", format_servers(holders), names.join(" and "));
        if self.is_deleted(surplus, holder) {
            return listing;
        }
        format!("{listing}\nIf server {source} missed a creation, choose another source: compareHSM {holder}")
    }

    /// Returns whether the source's cluster is known to have deleted all of a holder's surplus.
    fn is_deleted(&self, surplus: &Surplus<'_>, holder: usize) -> bool {
        let route = Route { source: self.source, destination: holder };
        let evidence = &self.inventories.evidence;
        let key = |handle| Some(self.inventories.of(holder)?.keys.get(handle)?.reference());
        surplus.users.keys().all(|name| matches!(evidence.user_deletion(&name.account(), route), Ok(Some(_))))
            && surplus.keys.values().flatten().all(|handle| {
                key(*handle).is_some_and(|key| matches!(evidence.key_deletion(key, route), Ok(Some(_))))
            })
    }

    /// Returns the hints that delete a surplus from its holders.
    fn missed_deletion_hints(
        &self,
        session: &Session<'_>,
        surplus: &Surplus<'_>,
        holders: &[usize],
    ) -> Vec<String> {
        let place = format_servers(holders);
        let condition = format!("If {place} missed a deletion");
        let mut hints = Vec::new();
        for (owner, handles) in &surplus.keys {
            let keys = self.labels.compact(&Items::Keys(handles.iter().copied().collect()));
            // `key_mgmt_util` logs in on all servers of its configuration. That fails if the owner is missing or locked
            // on the source. Advice never changes the source, so the configuration then has to omit it.
            let scope = if self.can_log_in_on_source(owner) {
                "on that cluster".to_owned()
            } else {
                format!("with a configuration that lists only {place}")
            };
            let owner = owner.word();
            hints.push(format!(
                "{condition}, the owner {owner} removes {keys} with deleteKey in key_mgmt_util, {scope}."
            ));
        }
        if !surplus.users.is_empty() {
            hints.push(format!("{condition}: {}", self.user_deletions(session, surplus, holders)));
        }
        hints
    }

    fn can_log_in_on_source(&self, name: &Name) -> bool {
        self.inventories.of(self.source).is_some_and(|source| {
            source.users.contains_key(name) && source.details(name).is_none_or(|details| !details.locked)
        })
    }

    /// Returns the steps that delete the surplus users.
    ///
    /// Deleting a user also changes each key that is shared with the user. If the source has that key too, replication
    /// would carry the change to the source, which must stay as it is. So `syncHSM` first gives the holder the source's
    /// version of the key, which is not shared with that user.
    fn user_deletions(&self, session: &Session<'_>, surplus: &Surplus<'_>, holders: &[usize]) -> String {
        let mut steps = Steps::new(session);
        for number in holders.iter().filter(|number| self.shares_key_with_surplus_user(**number, surplus)) {
            steps = steps.on_server(self.source, format!("syncHSM {number}"));
        }
        for number in holders {
            for name in surplus.users.keys() {
                steps = steps.on_server(*number, delete_user_line(name));
            }
        }
        steps.text()
    }

    /// Returns whether server `number` has a key that is shared with a surplus user there, and that the source has too.
    fn shares_key_with_surplus_user(&self, number: usize, surplus: &Surplus<'_>) -> bool {
        let Some((source, holder)) = self.inventories.of(self.source).zip(self.inventories.of(number)) else {
            return false;
        };
        let mut common = holder.keys.iter().filter(|key| source.keys.get(key.handle).is_some());
        common.any(|key| holder.shared_with(key).into_iter().any(|name| surplus.users.contains_key(name)))
    }
}
