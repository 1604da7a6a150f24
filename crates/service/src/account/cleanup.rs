//! Cleans up the files in an account's directory that the state does not list.
//!
//! Such a file may be a user's only copy of an HSM, for example after an older state file was restored. So the name of
//! the file decides what happens:
//!
//! * If the name is an ID that this account has issued, the resource was deleted, or its creation failed. The file is
//!   erased.
//! * If the name is any other ID, the file is moved into `unlisted/`, where it keeps its name.
//! * Any other file stays, unless it is one of the service's temporary files or an obsolete backup in a cluster's
//!   directory.
//!
//! Once the files of a deleted resource are gone, the account [forgets its ID](erased_ids). If a user then puts a copy
//! of those files back, the second rule applies, and the copy is kept.

use std::collections::BTreeSet;
use std::fs;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use super::directory::{Paths, create_private_directory};
use super::state::{Cluster, Phase, State};
use crate::model::names::{BackupId, ClusterId, HsmId};
use hsmd::provisioning::backup::key_file;

/// The cleanup of one account, with what it must remember between its runs.
pub(super) struct Cleanup {
    paths: Paths,
    /// The IDs that this process has generated since the last run. If an operation fails before its commit, the state
    /// has no record of its IDs.
    generated: BTreeSet<String>,
    /// The paths that could not be moved into `unlisted/`. Each run tries again, but only the first failure is logged.
    immovable: BTreeSet<PathBuf>,
}

impl Cleanup {
    pub(super) fn new(paths: Paths) -> Self {
        Self { paths, generated: BTreeSet::new(), immovable: BTreeSet::new() }
    }

    /// Records a new ID, so that the next run erases its files unless the state lists the ID by then.
    pub(super) fn record_generated(&mut self, id: &str) {
        self.generated.insert(id.to_owned());
    }

    /// Erases or moves the files that the state does not list. No operation may be waiting for its commit.
    pub(super) fn run(&mut self, state: &State) {
        for id in names(&self.paths.clusters()).filter_map(|name| ClusterId::parse(&name).ok()) {
            if state.clusters.contains_key(&id) || self.was_issued(state, id.as_str()) {
                self.clean_hsms(state, &id);
                self.clean_cluster(state, &id);
            } else {
                self.set_aside(&[self.paths.cluster(&id)]);
            }
        }

        let backups: BTreeSet<_> = names(&self.paths.backups()).filter_map(|name| backup_id(&name)).collect();
        for id in backups.iter().filter(|id| !state.backups.contains_key(id)) {
            let backup = self.paths.backup(id);
            if self.was_issued(state, id.as_str()) {
                erase_backup(&backup);
            } else {
                self.set_aside(&with_key(&backup));
            }
        }

        self.generated.clear();
    }

    fn was_issued(&self, state: &State, id: &str) -> bool {
        state.used.contains(id) || self.generated.contains(id)
    }

    /// Erases or moves the HSMs in a cluster's directory that the state does not list in that cluster.
    fn clean_hsms(&mut self, state: &State, cluster: &ClusterId) {
        for id in names(&self.paths.cluster(cluster)).filter_map(|name| HsmId::parse(&name).ok()) {
            let directory = self.paths.hsm(cluster, &id);
            match state.clusters.iter().find(|(_, record)| record.hsms.contains_key(&id)) {
                Some((listed_in, _)) if listed_in == cluster => {}
                None if self.was_issued(state, id.as_str()) => erase(&directory),
                // An HSM that another cluster lists was not deleted. A user has put that HSM here.
                Some(_) | None => self.set_aside(&[directory]),
            }
        }
    }

    /// Erases the obsolete backups in a cluster's directory, and the directory of a deleted cluster.
    fn clean_cluster(&self, state: &State, id: &ClusterId) {
        let live = state.clusters.get(id).filter(|cluster| is_live(cluster));
        if live.is_none_or(|cluster| cluster.rollback.is_none()) {
            erase_backup(&self.paths.before_type_change(id));
        }

        if live.is_none() {
            erase_backup(&self.paths.seed(id));
            // Loses nothing: this fails if the directory still has a user's files.
            let _ = fs::remove_dir(self.paths.cluster(id));
        }
    }

    /// Moves the files of one resource into `unlisted/`, and logs one warning for them.
    fn set_aside(&mut self, files: &[PathBuf]) {
        let present: Vec<_> = files.iter().filter(|file| is_present(file)).collect();
        let Some(&first) = present.first() else { return };

        let path = first.display();
        match move_into(&self.paths.unlisted(), &present) {
            Ok(()) => tracing::warn!(
                %path,
                "is not in account.json, and was moved into unlisted/; see \"Unlisted HSMs and backups\" in the \
                 manual's service.md"
            ),
            Err(error) => {
                if self.immovable.insert(first.clone()) {
                    tracing::warn!(%path, %error, "is not in account.json, and cannot be moved into unlisted/");
                }
            }
        }
    }
}

/// Returns the issued IDs of the clusters, HSMs and backups that the state no longer lists, and that have no file left.
pub(super) fn erased_ids(paths: &Paths, state: &State) -> BTreeSet<String> {
    let mut remaining = BTreeSet::new();
    for (id, cluster) in &state.clusters {
        remaining.insert(id.to_string());
        remaining.extend(cluster.hsms.keys().map(ToString::to_string));
    }
    remaining.extend(state.backups.keys().map(ToString::to_string));

    for id in names(&paths.clusters()).filter_map(|name| ClusterId::parse(&name).ok()) {
        remaining.insert(id.to_string());
        remaining.extend(names(&paths.cluster(&id)));
    }
    remaining.extend(names(&paths.backups()).filter_map(|name| backup_id(&name)).map(|id| id.to_string()));

    // The other IDs, such as those of network interfaces, name no file.
    let names_files =
        |id: &str| ClusterId::parse(id).is_ok() || HsmId::parse(id).is_ok() || BackupId::parse(id).is_ok();
    state.used.difference(&remaining).filter(|id| names_files(id)).cloned().collect()
}

/// Moves whatever the state lists from `unlisted/` back to its place, if that place is free.
pub(super) fn move_back_listed(paths: &Paths, state: &State) {
    let unlisted = paths.unlisted();
    for (id, cluster) in state.clusters.iter().filter(|(_, cluster)| is_live(cluster)) {
        move_back(&unlisted, &paths.cluster(id));
        for directory in cluster.hsms.keys().map(|hsm| paths.hsm(id, hsm)) {
            move_back(&unlisted, &directory);
            // If the cluster's place was not free, the cluster's unlisted directory may still have the HSM.
            move_back(&unlisted.join(id.as_str()), &directory);
        }
    }

    for file in state.backups.keys().flat_map(|id| with_key(&paths.backup(id))) {
        move_back(&unlisted, &file);
    }
}

fn move_back(unlisted: &Path, place: &Path) {
    let source = namesake_in(unlisted, place);
    if !is_present(&source) || is_present(place) {
        return;
    }

    let Some(directory) = place.parent() else { return };
    match move_into(directory, &[&source]) {
        Ok(()) => tracing::info!(path = %place.display(), "is in account.json again, and was moved back"),
        Err(error) => tracing::warn!(path = %source.display(), %error, "cannot be moved back"),
    }
}

/// Erases the temporary files that a killed service has left.
///
/// Call this only at the start. A running service leaves no temporary files, so any that appear later belong to
/// another program, such as an `hsmd backup` that is writing into `backups/`.
pub(super) fn erase_temporary_files(paths: &Paths) {
    let clusters = names(&paths.clusters()).filter_map(|name| ClusterId::parse(&name).ok());
    for directory in clusters.map(|id| paths.cluster(&id)).chain([paths.backups()]) {
        for name in names(&directory) {
            let path = directory.join(&name);
            // A temporary name is a prefix and six random letters or digits, as in `.tmpA7bX0q`.
            let prefix = if path.is_dir() { ".hsmd-init-" } else { ".tmp" };
            let is_random =
                |rest: &str| rest.len() == 6 && rest.bytes().all(|byte| byte.is_ascii_alphanumeric());
            if name.strip_prefix(prefix).is_some_and(is_random) {
                erase(&path);
            }
        }
    }
}

fn is_live(cluster: &Cluster) -> bool {
    cluster.phase != Phase::Deleted
}

/// Returns the ID in a file name that is exactly `ID.backup` or `ID.backup.key`.
fn backup_id(name: &str) -> Option<BackupId> {
    let id = name.strip_suffix(".backup").or_else(|| name.strip_suffix(".backup.key"))?;
    BackupId::parse(id).ok()
}

fn with_key(backup: &Path) -> [PathBuf; 2] {
    [backup.to_owned(), key_file(backup)]
}

/// Returns the names in a directory. Whatever cannot be read is left out.
fn names(directory: &Path) -> impl Iterator<Item = String> + use<> {
    let entries = fs::read_dir(directory).into_iter().flatten().flatten();
    entries.filter_map(|entry| entry.file_name().into_string().ok())
}

/// Returns the path in `directory` that has the same file name as `path`.
fn namesake_in(directory: &Path, path: &Path) -> PathBuf {
    directory.join(path.file_name().unwrap_or_default())
}

/// Returns whether a path exists, even as a symbolic link whose target is missing.
fn is_present(path: &Path) -> bool {
    path.symlink_metadata().is_ok()
}

/// Moves files or directories into `directory`, which is created if necessary. If any of their names is taken there,
/// nothing is moved, so that a backup stays with its key.
fn move_into(directory: &Path, sources: &[&PathBuf]) -> io::Result<()> {
    if sources.iter().any(|source| is_present(&namesake_in(directory, source))) {
        return Err(ErrorKind::AlreadyExists.into());
    }
    create_private_directory(directory)?;
    // Loses nothing: each new name is free.
    sources.iter().try_for_each(|source| fs::rename(source, namesake_in(directory, source)))
}

fn erase_backup(backup: &Path) {
    for file in with_key(backup).iter().filter(|file| is_present(file)) {
        erase(file);
    }
}

/// Removes a file or directory. A failure is only logged, because a later cleanup finds the file again.
fn erase(path: &Path) {
    // Loses nothing: the callers pass only the service's own files, by the rules at the top of this module.
    let removed = if path.is_dir() { fs::remove_dir_all(path) } else { fs::remove_file(path) };
    if let Err(error) = removed
        && error.kind() != ErrorKind::NotFound
    {
        tracing::warn!(path = %path.display(), %error, "cannot remove a deleted resource");
    }
}
