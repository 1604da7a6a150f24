//! Describes what `syncHSM` is about to do, before the operator confirms it.
//!
//! Replacing a user or key can undo a revocation, for example by bringing back an old password or sharing a key again.
//! So every replacement is listed with what it changes.

use std::collections::BTreeMap;

use super::difference::{format_servers, group_servers};
use super::gather::Inventories;
use super::inventory::{Inventory, Name};
use super::labels::Labels;
use super::plan::{DestinationPlan, Items, PlannedKey, PlannedUser};
use crate::tools::advice::{KeyUsers, key_user_changes, user_changes};
use crate::ui::plural::counted;
use protocol::compare::KeyFingerprint;
use protocol::direction::Kept;
use protocol::key::KeyHandle;
use protocol::masked::OnConflict;
use protocol::right::Right;

/// The maximum length, in bytes, of the list of added users or added keys. A longer list is replaced by a count.
const MAX_ADDITIONS_LENGTH: usize = 400;

/// Formats the additions and replacements of the plans. Servers with the same plan share one section.
pub(in crate::tools::cmu) fn format_preview(
    inventories: &Inventories,
    source: usize,
    plans: &[DestinationPlan],
    labels: &Labels,
) -> String {
    let texts = plans.iter().filter(|plan| !plan.is_empty()).filter_map(|plan| {
        let (from, to) = inventories.of(source).zip(inventories.of(plan.destination))?;
        Some((plan.destination, Preview { from, to, plan, labels }.text()))
    });
    let section = |(numbers, text): &(Vec<usize>, String)| {
        format!("Plan for {}, from server {source}: {text}", format_servers(numbers))
    };
    group_servers(texts).iter().map(section).collect()
}

/// The plan for one destination, with what is needed to describe it.
struct Preview<'a> {
    from: &'a Inventory,
    to: &'a Inventory,
    plan: &'a DestinationPlan<'a>,
    labels: &'a Labels,
}

impl Preview<'_> {
    /// Returns the counts, and then a line for each kind of copy. Replacements and deletions come last, next to the
    /// prompt.
    fn text(&self) -> String {
        let users = self.plan.users().filter(|user| user.on_conflict != OnConflict::Replace);
        let keys = self.plan.keys().filter(|key| key.on_conflict != OnConflict::Replace);
        let certificates = self.plan.certificates().filter(|change| !change.is_removal());
        let (changed, new): (Vec<_>, Vec<_>) = certificates.partition(|change| change.is_present);
        let [changed_certificates, new_certificates] = [changed, new]
            .map(|changes| Vec::from_iter(changes.into_iter().map(|change| change.label.clone())));
        let added = [
            Items::Users(users.map(|user| user.name.clone()).collect()),
            Items::Keys(keys.map(|key| key.handle).collect()),
            Items::Certificates(new_certificates),
        ];
        let mut replaced: Vec<_> = self.replaced_users().chain(self.replaced_keys()).collect();
        if !changed_certificates.is_empty() {
            replaced.push(("changes the content".to_owned(), Items::Certificates(changed_certificates)));
        }
        let deleted: usize = self.plan.deletions().map(|items| items.len()).sum();
        let deleted = if deleted > 0 { format!(", {deleted} to delete") } else { String::new() };
        let mut text = format!(
            "{} to add, {} to replace{deleted}\n",
            added.iter().map(Items::len).sum::<usize>(),
            replaced.iter().map(|(_, items)| items.len()).sum::<usize>()
        );
        for items in added.iter().filter(|items| items.len() > 0) {
            text.push_str(&format!("  add      {}\n", self.additions(items)));
        }
        for (changes, items) in &replaced {
            text.push_str(&format!("  replace  {}: {changes}\n", self.labels.compact(items)));
        }
        for items in self.plan.deletions() {
            text.push_str(&format!("  delete   {}\n", self.labels.text(&items)));
        }
        text
    }

    fn additions(&self, items: &Items) -> String {
        let names = self.labels.compact(items);
        let noun = match items {
            Items::Users(_) => "user",
            Items::Keys(_) => "key",
            Items::Certificates(_) => "certificate",
        };
        match names.len() {
            ..=MAX_ADDITIONS_LENGTH => names,
            _ => format!("{}; compareHSM full names them", counted(items.len(), noun)),
        }
    }

    /// Groups the replaced users by what changes.
    fn replaced_users(&self) -> impl Iterator<Item = (String, Items)> + use<> {
        let mut groups = BTreeMap::<String, Vec<Name>>::new();
        for PlannedUser { name, .. } in self.plan.users() {
            if let Some((new, old)) = self.from.details(name).zip(self.to.details(name)) {
                groups.entry(user_changes(old, new)).or_default().push(name.clone());
            }
        }
        groups.into_iter().map(|(changes, names)| (changes, Items::Users(names)))
    }

    /// Groups the replaced keys by what changes.
    fn replaced_keys(&self) -> impl Iterator<Item = (String, Items)> + use<> {
        let mut groups = BTreeMap::<String, Vec<KeyHandle>>::new();
        for copy @ PlannedKey { handle, .. } in self.plan.keys() {
            if let Some((new, old)) = self.from.keys.get(*handle).zip(self.to.keys.get(*handle))
                && new.value == old.value
            {
                groups.entry(self.key_changes(copy, old, new)).or_default().push(*handle);
            }
        }
        groups.into_iter().map(|(changes, handles)| (changes, Items::Keys(handles)))
    }

    fn key_changes(&self, copy: &PlannedKey, old: &KeyFingerprint, new: &KeyFingerprint) -> String {
        let Self { from, to, labels, .. } = self;
        let old_users = key_users(to, old);
        let mut new_users = key_users(from, new);
        let is_left_out = |name: &String| copy.terms.left_out.iter().any(|right| right.user() == Some(name));
        new_users.shared_with.retain(|name| old_users.shared_with.contains(name) || !is_left_out(name));
        let keeps = |part: Kept| copy.kept.contains(&part);
        let kept_users =
            old_users.shared_with.iter().filter(|name| keeps(Kept::Right(Right::Share(name.to_string()))));
        new_users.shared_with.extend(kept_users.cloned());
        let mut changes = key_user_changes(&old_users, &new_users);

        // A key's marks are flags with which the HSM records that the key may protect other keys. They are shown as
        // part of the attributes.
        if (old.attributes, old.marks()) != (new.attributes, new.marks()) {
            changes.push(match labels.on(to.number, old.handle).zip(labels.on(from.number, new.handle)) {
                Some((old, new)) if old != new && !keeps(Kept::Label) => {
                    format!("changes attributes, including the label from \"{old}\" to \"{new}\"")
                }
                Some(_) | None => "changes attributes".to_owned(),
            });
        }

        if old.m_value != new.m_value {
            changes.push(format!("changes the M value from {} to {}", old.m_value, new.m_value));
        }
        // The HSM counts the changes to a key that a quorum has approved.
        if old.approved_changes() != new.approved_changes() {
            changes.push(format!(
                "goes from {} to {} approved changes",
                old.approved_changes(),
                new.approved_changes()
            ));
        }

        changes.join("; ")
    }
}

fn key_users(inventory: &Inventory, key: &KeyFingerprint) -> KeyUsers {
    KeyUsers {
        owner: inventory.owner(key).map(Name::word),
        shared_with: inventory.shared_with(key).into_iter().map(Name::word).collect(),
    }
}
