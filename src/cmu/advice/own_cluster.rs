//! Advice about users and keys that the source lacks, but other HSMs of its own cluster have. One side has missed a change,
//! and only the operator knows which.

use std::collections::{BTreeMap, BTreeSet};

use super::comparison::{Comparison, KEYS_FIRST, Surplus, delete_user_line};
use super::steps::Steps;
use crate::cmu::Session;
use crate::cmu::compare::{Items, Name, format_servers};

impl Comparison<'_> {
    /// Returns the hints for the surplus in the source's cluster. The way out that destroys nothing comes first.
    pub(super) fn within_cluster(&self, session: &Session<'_>, own: &[usize]) -> Vec<String> {
        let source = self.source;
        let surplus = self.surplus(&[source], own);
        let parts = self.by_holders(&surplus, own);
        if !self.fits(&surplus) {
            let holders =
                Vec::from_iter(parts.into_iter().flat_map(|(holders, _)| holders).collect::<BTreeSet<_>>());
            let rest = format!(
                "If {} missed a deletion, list the commands: compareHSM full {source}",
                format_servers(&holders)
            );
            return vec![self.missed_creation_hint(&surplus, &holders, Items::brief), rest];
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

    /// Divides a surplus by the servers that have each user and key. Parts on fewer servers come first, so that no user
    /// comes before their keys.
    fn by_holders<'s>(&self, surplus: &Surplus<'s>, own: &[usize]) -> Vec<(Vec<usize>, Surplus<'s>)> {
        let mut parts = BTreeMap::<Vec<usize>, Surplus<'s>>::new();
        for (name, holders) in &surplus.users {
            parts.entry(holders.clone()).or_default().users.insert(name, holders.clone());
        }
        for (owner, handles) in &surplus.keys {
            for handle in handles {
                let holds = |number: &usize| {
                    self.inventories.of(*number).is_some_and(|it| it.keys.get(*handle).is_some())
                };
                let part = parts.entry(own.iter().copied().filter(holds).collect()).or_default();
                part.keys.entry(owner).or_default().insert(*handle);
            }
        }
        let mut parts = Vec::from_iter(parts);
        parts.sort_by_key(|(holders, _)| holders.len());
        parts
    }

    /// Names a surplus, and the comparison that keeps it.
    fn missed_creation_hint(
        &self,
        surplus: &Surplus<'_>,
        holders: &[usize],
        name: impl Fn(&Items) -> String,
    ) -> String {
        let source = self.source;
        let handles: BTreeSet<_> = surplus.keys.values().flatten().copied().collect();
        let items = [
            Items::Users(surplus.users.keys().copied().cloned().collect()),
            Items::Keys(Vec::from_iter(handles)),
        ];
        let names: Vec<_> = items.iter().filter(|items| items.len() > 0).map(name).collect();
        format!(
            "Unlike server {source}, {} {} {}.\nIf server {source} missed a creation, choose another source: compareHSM {}",
            format_servers(holders),
            if holders.len() == 1 { "has" } else { "have" },
            names.join(" and "),
            holders.first().unwrap_or(&source)
        )
    }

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
            // That tool logs in on all of its servers, and the source must not get the owner back for that.
            let scope = if self.source_admits(owner) {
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

    /// Returns whether the user can log in on the source.
    fn source_admits(&self, name: &Name) -> bool {
        self.inventories.of(self.source).is_some_and(|source| {
            source.users.contains_key(name) && source.details(name).is_none_or(|details| !details.locked)
        })
    }

    /// Returns the steps that delete the surplus users. That revokes their shares, and replication would merge a key that is
    /// changed in this way into the source's version. So a server with such a key first gets that version.
    fn user_deletions(&self, session: &Session<'_>, surplus: &Surplus<'_>, holders: &[usize]) -> String {
        let mut steps = Steps::new(session);
        for number in holders.iter().filter(|number| self.has_shares(**number, surplus)) {
            steps = steps.in_mode(Some(self.source), format!("syncHSM {number}"));
        }
        for number in holders {
            for name in surplus.users.keys() {
                steps = steps.in_mode(Some(*number), delete_user_line(name));
            }
        }
        steps.text()
    }

    /// Returns whether a server shares one of the source's keys with a surplus user.
    fn has_shares(&self, number: usize, surplus: &Surplus<'_>) -> bool {
        let Some((source, holder)) = self.inventories.of(self.source).zip(self.inventories.of(number)) else {
            return false;
        };
        let mut common = holder.keys.iter().filter(|key| source.keys.get(key.handle).is_some());
        common.any(|key| holder.shared_with(key).into_iter().any(|name| surplus.users.contains_key(name)))
    }
}
