//! `key replicate`: copies a key to every HSM of a cloned cluster.
//!
//! The key travels as a masked object, encrypted under a key that the source shares with its clones. The copy
//! keeps its handle. Most of this file only produces warnings, by comparing the
//! *original* on the source with the destination's key before and after the copy.

use std::collections::BTreeMap;

use clap::Args;

use super::Condition;
use super::file::KeyAndMessage;
use super::successors::{Barred, Successors};
use super::view::{UserNames, reference, view};
use crate::tools::advice::{
    KeyVersion, Passwords, explain_remaining_differences, key_attribute_changes, key_user_changes,
    remaining_differences,
};
use crate::tools::cli::replication::{HsmsByFinding, NEWEST_UNKNOWN, UsersByHsm, conflict_policy, recall};
use crate::tools::cli::response::{CliError, CliResult, success};
use crate::tools::cli::session::Session;
use crate::ui::sanitize::shown;
use client::{Coverage, Key};
use protocol::compare::UserFingerprint;
use protocol::direction::Planned;
use protocol::direction::RecallPast;
use protocol::masked::{ExtractKey, HandleChoice, InsertKey, InsertKeys, KeyCopy, MaskedObject, OnConflict};
use protocol::right::Right;

#[derive(Args)]
pub(in crate::tools::cli) struct Replicate {
    /// Key to replicate: key-reference=0x…, or attr.NAME=VALUE conditions that must all match
    #[arg(long, required = true, num_args = 0..)]
    filter: Vec<Condition>,
    /// ID of the source cluster
    #[arg(long)]
    source_cluster_id: String,
    /// ID of the destination cluster, a clone of the source
    #[arg(long)]
    destination_cluster_id: String,
    /// Replace a key that has other users or attributes in the destination cluster
    #[arg(long)]
    replace: bool,
}

/// A key's version on each HSM of a cluster that has the key, by the HSM's number.
type Versions = BTreeMap<usize, KeyVersion>;

impl Replicate {
    pub(in crate::tools::cli) fn clusters(&self) -> Vec<Option<String>> {
        vec![Some(self.source_cluster_id.clone()), Some(self.destination_cluster_id.clone())]
    }

    pub(super) fn run(self, session: &mut Session<'_>) -> CliResult {
        Condition::require_any(&self.filter)?;

        session.choose(Some(&self.source_cluster_id))?;
        session.connect()?;
        let key = Condition::single(session, &self.filter)?;
        let masked_objects = session
            .run(async |cluster| cluster.send_to_all(&[&key], ExtractKey { handle: key.handle }).await)?;
        let mut originals = read_versions(session, &key);
        let is_on_all = masked_objects.len() >= session.cluster().members().len();
        // The source may also be the destination. That is a way to repair a key whose copies differ.
        let is_repair = self.source_cluster_id == self.destination_cluster_id;
        let newest = match is_repair {
            true => newest_member(session, &key, masked_objects.iter().map(|(number, _)| *number)),
            false => masked_objects
                .first()
                .map(|(number, _)| *number)
                .filter(|_| are_equal_on_all(session, &originals)),
        };
        let (source_hsm, object) = masked_objects
            .into_iter()
            .find(|(number, _)| is_on_all && Some(*number) == newest)
            .ok_or_else(|| CliError::new("The selected key is not synchronized throughout the cluster"))?;
        let original = originals.remove(&source_hsm);
        let source_users = UsersByHsm::read(session);
        let successors = original.as_ref().map(|it| Successors::read(session, source_hsm, it));

        session.choose(Some(&self.destination_cluster_id))?;
        session.connect()?;
        let earlier = read_versions(session, &key);
        let existing = conflict_policy(&self.source_cluster_id, &self.destination_cluster_id, self.replace);
        let barred =
            successors.and_then(|it| it.find_barred(session, &earlier, &source_users, &self.copy_options()));
        if let Some(Barred { reason, shares }) = barred {
            if let (Some(left_out), OnConflict::Replace) = (shares, existing) {
                self.replace_without(session, &key, object, left_out, &earlier)?;
            }
            return Err(reason);
        }
        session.insert(
            "Key",
            InsertKey { object, place: HandleChoice::SameHandle, existing },
            Coverage::Reachable,
        )?;

        let names = UserNames::of(session)?;
        // If an admin copies a key that the destination did not have, the copy replaces nothing and equals the
        // original. Then there is no need to read the copies.
        let needs_comparison = session.is_crypto_user() || !earlier.is_empty();
        let copies = if needs_comparison { read_versions(session, &key) } else { Versions::new() };
        self.warn_of_replacement(session, &key, &names, &earlier, &copies);
        if let Some(original) = &original {
            self.warn_of_differences(session, &key, original, &copies);
            self.warn_of_other_credentials(session, &key, original, source_users.on(source_hsm));
        }

        let key = view(session, &names, &key)?;
        success(KeyAndMessage { key, message: "Successfully replicated key" })
    }

    /// Replaces a key without giving some shares, so that what the source has ended does not wait for them.
    fn replace_without(
        &self,
        session: &mut Session<'_>,
        key: &Key,
        object: MaskedObject,
        left_out: Vec<Right>,
        earlier: &Versions,
    ) -> Result<(), CliError> {
        let planned = Some(Planned { left_out, ..Planned::default() });
        let copies = vec![KeyCopy { object, existing: OnConflict::Replace, planned }];
        session.insert("Key", InsertKeys { copies }, Coverage::Reachable)?;
        let names = UserNames::of(session)?;
        let copies = read_versions(session, key);
        self.warn_of_replacement(session, key, &names, earlier, &copies);
        Ok(())
    }

    /// Returns the options with which `user replicate` replaces one of the key's users in the same direction.
    fn copy_options(&self) -> String {
        let Self { source_cluster_id: source, destination_cluster_id: destination, .. } = self;
        format!(
            "--role crypto-user --source-cluster-id {source} --destination-cluster-id {destination} --replace"
        )
    }

    /// Warns of what the copy has changed in a key that the destination already had.
    fn warn_of_replacement(
        &self,
        session: &mut Session<'_>,
        key: &Key,
        names: &UserNames,
        earlier: &Versions,
        copies: &Versions,
    ) {
        let mut replaced = HsmsByFinding::new();
        for (number, old) in earlier {
            let Some(new) = copies.get(number) else { continue };
            let mut changes = key_user_changes(&names.of_key(*number, old), &names.of_key(*number, new));
            changes.extend(key_attribute_changes(old, new));
            if !changes.is_empty() {
                replaced.add(*number, changes.join("; "));
            }
        }

        replaced.warn(session, &self.destination_cluster_id, |changes, place| {
            format!("The copy has replaced key {} on {place}, which {changes}", reference(key.handle))
        });
    }

    /// Warns of the attributes and the quorum value (M value) in which the copies still differ from the original.
    fn warn_of_differences(
        &self,
        session: &mut Session<'_>,
        key: &Key,
        original: &KeyVersion,
        copies: &Versions,
    ) {
        let Some(copier) = session.account() else { return };
        let source = &self.source_cluster_id;

        let mut differing = HsmsByFinding::new();
        for (number, copy) in copies {
            let Some(differences) = remaining_differences(original, copy) else { continue };
            let mut lines = vec![differences];
            lines.extend(explain_remaining_differences(original, copy, copier.user_type, source));
            differing.add(*number, lines.join("\n"));
        }

        differing.warn(session, &self.destination_cluster_id, |differences, place| {
            format!("Key {} on {place} still differs from {source}: {differences}", reference(key.handle))
        });
    }

    /// Warns of the key's users who have another password on the destination. The copy can then be used with a password
    /// that the source has retired. `source_users` is empty unless an admin is logged in on the source.
    fn warn_of_other_credentials(
        &self,
        session: &mut Session<'_>,
        key: &Key,
        (description, _): &KeyVersion,
        source_users: &[UserFingerprint],
    ) {
        if source_users.is_empty() {
            return;
        }
        let Self { source_cluster_id: source, destination_cluster_id: destination, .. } = self;
        let destination_users = UsersByHsm::read(session);

        for user in source_users {
            let can_use_key = user.id == description.owner || description.shared_with.contains(&user.id);
            if !can_use_key {
                continue;
            }
            let Some(on_source) = &user.details else { continue };

            let mut mismatches = HsmsByFinding::new();
            for (number, on_destination) in destination_users.details(user.user_type, &user.name) {
                if let Some(verb) = Passwords::compare(on_source, on_destination).mismatch_verb() {
                    mismatches.add(number, verb);
                }
            }

            let name = shown(&user.name);
            mismatches.warn(session, destination, |verb, place| {
                format!(
                    "crypto-user {name}, who can use key {}, {verb} different credentials on {place}; if those on \
                     {source} are right: user replicate --username {name} {}",
                    reference(key.handle),
                    self.copy_options()
                )
            });
        }
    }
}

/// Returns the HSM whose key has every change that the other `members` have.
fn newest_member(
    session: &mut Session<'_>,
    key: &Key,
    mut members: impl Iterator<Item = usize>,
) -> Option<usize> {
    let evidence = recall(session, RecallPast { users: Vec::new(), keys: vec![key.id()] });
    let first = members.next().filter(|_| members.all(|number| evidence.has_asked(number)))?;
    let newest = evidence.newest_key(key.id(), first);
    if newest.is_none() {
        session.console.hint(NEWEST_UNKNOWN);
    }
    newest
}

/// Returns whether every HSM of the selected cluster has the same version of a key.
fn are_equal_on_all(session: &mut Session<'_>, versions: &Versions) -> bool {
    // Users are compared by name, because their IDs can differ between HSMs. The owner is part of the key's identity.
    let is_shared = versions.values().any(|(description, _)| !description.shared_with.is_empty());
    let names = if is_shared { UserNames::read_uncounted(session) } else { UserNames::default() };
    let compared = |(number, version): (&usize, &KeyVersion)| {
        let (description, attributes) = version;
        (
            names.of_key(*number, version).shared_with,
            description.shared_with.len(),
            description.m_value,
            attributes.clone(),
        )
    };

    let all: Vec<_> = versions.iter().map(compared).collect();
    all.len() >= session.cluster().members().len() && all.iter().all(|version| Some(version) == all.first())
}

/// Reads a key on the HSMs of the selected cluster.
fn read_versions(session: &mut Session<'_>, key: &Key) -> Versions {
    session.wait(async |cluster| cluster.inspect_uncounted(key).await).into_iter().collect()
}
