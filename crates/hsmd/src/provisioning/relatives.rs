//! Finds the *relatives* of a cluster: the directories near it that have a cluster of the same clone family.
//!
//! Relatives have the same certificate, and often the same passwords. If two of them share an address, the clients of
//! one use the other without an error. If they share a node ID, they give the same handle to different keys.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use zeroize::Zeroizing;

use super::addresses::Addresses;
use super::backup::Backup;
use super::clone::MAX_FIRST_NODE;
use crate::storage::directory::{FAMILY, present_hsm_directories, read_removed, read_settings};
use crate::storage::private_files::parent;
use crate::storage::removed::MemberEntry;

/// A cluster nearby, which may be running or stopped. Only [`clusters_beside`] returns clusters of other clone families.
pub(super) struct Relative {
    pub(super) directory: PathBuf,
    pub(super) addresses: Addresses,
    /// The node IDs of the current members, and of the removed members, whose keys may still exist.
    pub(super) node_ids: BTreeSet<u32>,
}

/// Returns the clusters of a backup's family that lie beside any of `clusters`, except for those clusters themselves.
pub(super) fn relatives(backup: &Backup, clusters: &[&Path]) -> Vec<Relative> {
    let Some(family_key) = backup.files.get(FAMILY) else { return Vec::new() };
    find(clusters, |hsm| {
        let key = files::read_regular(hsm.join(FAMILY), files::limit::CONFIG).map(Zeroizing::new);
        key.is_ok_and(|key| key.as_slice() == family_key.as_slice())
    })
}

/// Returns the other clusters that lie beside a cluster, whatever their families.
pub(super) fn clusters_beside(cluster: &Path) -> Vec<Relative> {
    find(&[cluster], |_| true)
}

/// Returns the clusters beside any of `clusters` that have an HSM whose directory `is_wanted`. Whatever cannot be read
/// is skipped, because most directories there have nothing to do with HSMs.
fn find(clusters: &[&Path], is_wanted: impl Fn(&Path) -> bool) -> Vec<Relative> {
    let resolved: Vec<_> = clusters.iter().filter_map(|cluster| cluster.canonicalize().ok()).collect();
    let mut seen: BTreeSet<_> = resolved.iter().cloned().collect();
    // If a path is a symbolic link, relatives may lie beside the link or beside its target.
    let places = clusters.iter().copied().chain(resolved.iter().map(PathBuf::as_path));

    let mut relatives = Vec::new();
    for cluster in places.filter(|place| place.file_name().is_some()) {
        for entry in fs::read_dir(parent(cluster)).into_iter().flatten().flatten() {
            if let Some(relative) = Relative::read(cluster.with_file_name(entry.file_name()), &is_wanted)
                && let Ok(resolved) = relative.directory.canonicalize()
                && seen.insert(resolved)
            {
                relatives.push(relative);
            }
        }
    }
    relatives.sort_by(|one, other| one.directory.cmp(&other.directory));
    relatives
}

/// Returns the default node ID of a cluster's new member: `lowest`, or if a relative has that ID, the ID after those of
/// all relatives. `backup` is that of any member.
pub(super) fn free_node_id(cluster: &Path, lowest: u32, backup: &Backup) -> u32 {
    let relatives = relatives(backup, &[cluster]);
    let is_taken = relatives.iter().any(|relative| relative.node_ids.contains(&lowest));
    let free = node_id_after(&relatives);
    if is_taken && free <= MAX_FIRST_NODE { free } else { lowest }
}

/// Warns if a relative has the node ID of a cluster's new member. `backup` is that of any member.
pub(super) fn warn_of_taken_node_id(cluster: &Path, new: &MemberEntry, backup: &Backup) {
    let relatives = relatives(backup, &[cluster]);
    if let Some(holder) = relatives.iter().find(|relative| relative.node_ids.contains(&new.member.node_id)) {
        tracing::warn!(
            "{} also has node ID {}; such HSMs give the same handle to different keys. To avoid that, remove the \
             member {}, and add one with `--node-id {}`",
            holder.directory.display(),
            new.member.node_id,
            new.directory,
            node_id_after(&relatives)
        );
    }
}

/// Says which relatives have any of `count` node IDs from `first` on, and why that matters. The sentence has no full
/// stop.
pub(super) fn describe_taken_nodes(relatives: &[Relative], first: u32, count: u32) -> Option<String> {
    let clause = |relative: &Relative| match relative.shared_nodes(first, count).as_slice() {
        [] => None,
        [id] => Some(format!("{} also has node ID {id}", relative.directory.display())),
        ids => Some(format!("{} also has node IDs {}", relative.directory.display(), ids.join(", "))),
    };
    let clauses: Vec<_> = relatives.iter().filter_map(clause).collect();
    (!clauses.is_empty())
        .then(|| format!("{}; such HSMs give the same handle to different keys", clauses.join("; ")))
}

/// Returns the node ID that follows those of all these relatives.
pub(super) fn node_id_after(relatives: &[Relative]) -> u32 {
    let highest = relatives.iter().filter_map(|relative| relative.node_ids.last()).max();
    highest.map_or(0, |id| id.saturating_add(1))
}

impl Relative {
    /// Returns, as text, those of `count` node IDs from `first` on that this cluster has.
    pub(super) fn shared_nodes(&self, first: u32, count: u32) -> Vec<String> {
        self.node_ids.range(first..first.saturating_add(count)).map(u32::to_string).collect()
    }

    fn read(directory: PathBuf, is_wanted: impl Fn(&Path) -> bool) -> Option<Self> {
        let mut members = Vec::new();
        let mut listeners = Vec::new();
        for hsm in present_hsm_directories(&directory) {
            if is_wanted(&hsm)
                && let Ok(settings) = read_settings(&hsm)
            {
                members.extend(settings.members);
                listeners.push(settings.listen);
            }
        }
        if listeners.is_empty() {
            return None;
        }

        let removed = read_removed(&directory).unwrap_or_default();
        let former = removed.0.iter().map(|entry| &entry.member);
        let node_ids = members.iter().chain(former).map(|member| member.node_id).collect();
        Some(Self { directory, addresses: Addresses::new(&members, listeners), node_ids })
    }
}
