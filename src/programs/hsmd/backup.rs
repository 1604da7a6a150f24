//! `hsmd backup` and `check-backup`: write, verify and read backup files.

use std::path::{Path, PathBuf};

use hsmd::provisioning::backup::{self, Backup, BackupDefect};
use hsmd::serving::socket::is_served;
use hsmd::storage::directory::is_cluster_directory;

use super::error::HsmdError;
use super::members::for_each_member;
use super::print;
use crate::console::report;
use crate::plural::counted;

/// The backup of one member of a cluster, in memory.
struct Candidate {
    directory: PathBuf,
    is_running: bool,
    backup: Backup,
    defect: Option<BackupDefect>,
}

/// Backs up a cluster, or one HSM.
pub(super) fn run(dir: &Path, out: &Path, key_file: Option<PathBuf>) -> Result<(), HsmdError> {
    let key_file = key_file.unwrap_or_else(|| backup::key_file(out));
    if is_cluster_directory(dir) {
        return back_up_cluster(dir, out, &key_file);
    }

    let backup = Backup::of(dir)?;
    write(&backup, out, &key_file)?;
    backup.verify().map_err(|defect| HsmdError::DefectiveBackup(out.to_owned(), defect))
}

/// Backs up the best member. A nightly job must leave a backup, so problems of the members fail the command only after
/// the file is written.
fn back_up_cluster(dir: &Path, out: &Path, key_file: &Path) -> Result<(), HsmdError> {
    let mut candidates = Vec::new();
    let reading =
        for_each_member(dir, |member| Candidate::read(&member.directory).map(|it| candidates.push(it)));
    let mut errors = Vec::from_iter(reading.err());

    candidates.sort_by_key(Candidate::drawbacks);
    let mut candidates = candidates.into_iter();
    let Some(chosen) = candidates.next() else {
        errors.push(HsmdError::NoBackup);
        return HsmdError::of_all(errors);
    };

    write(&chosen.backup, out, key_file)?;
    print(&format!("It is a backup of {}\n", chosen.directory.display()))?;

    for other in candidates {
        errors.extend(chosen.compare(&other).err());
        errors.extend(other.defect.map(|defect| HsmdError::DefectiveMember(other.directory, defect)));
    }
    errors.extend(chosen.defect.map(|defect| HsmdError::DefectiveBackup(out.to_owned(), defect)));
    HsmdError::of_all(errors)
}

impl Candidate {
    fn read(directory: &Path) -> Result<Self, HsmdError> {
        let is_running = is_served(directory).unwrap_or_default();
        let backup = Backup::of(directory)?;
        Ok(Self { directory: directory.to_owned(), is_running, defect: backup.verify().err(), backup })
    }

    /// Returns what speaks against this backup, the gravest first: it cannot be restored, it has any defect, or its HSM
    /// is stopped and may have missed changes.
    fn drawbacks(&self) -> [bool; 3] {
        let is_restorable = matches!(self.defect, None | Some(BackupDefect::InvalidCertificateFile(_)));
        [!is_restorable, self.defect.is_some(), !self.is_running]
    }

    /// Warns of what another member has that this backup lacks. Fails if the users differ, unless the other member's
    /// outage explains that. Unlike keys, users do not become equal by themselves.
    fn compare(&self, other: &Self) -> Result<(), HsmdError> {
        let name = other.directory.display();
        if self.backup.hsm.lacks_key_changes_of(&other.backup.hsm) {
            report(&format!(
                "hsmd: warning: {name} has new, changed or deleted keys that this backup misses; back up that HSM too"
            ));
        }

        if !self.backup.hsm.has_accounts_of(&other.backup.hsm) {
            if other.is_running || !self.is_running {
                return Err(HsmdError::UsersDiffer(self.directory.clone(), other.directory.clone()));
            }
            report(&format!("hsmd: warning: {name} is stopped, and its users differ from the backup's"));
        }
        Ok(())
    }
}

/// Writes a backup, even one that cannot be restored, because it may become the last copy of a damaged HSM.
fn write(backup: &Backup, out: &Path, key_file: &Path) -> Result<(), HsmdError> {
    backup.write(out, key_file)?;
    print(&format!("Created {}\nIts key is in {}; keep the two apart\n", out.display(), key_file.display()))
}

pub(super) fn check(file: &Path, key_file: Option<&Path>) -> Result<(), HsmdError> {
    let backup = read(file, key_file)?;
    // Reading accepts a backup with invalid certificates, so that its keys can still be restored.
    backup.verify().map_err(|defect| HsmdError::DefectiveBackup(file.to_owned(), defect))?;

    let (users, keys) = backup.hsm.counts();
    let hsm = &backup.hsm.identity().hsm_id;
    print(&format!(
        "{}: backup of {hsm}, {}, {}\n",
        file.display(),
        counted(users, "user"),
        counted(keys, "key")
    ))
}

/// Reads a backup, and warns if the HSMs that are restored from it will not start.
pub(super) fn read_to_restore(file: &Path, key_file: Option<&Path>) -> Result<Backup, HsmdError> {
    let backup = read(file, key_file)?;
    if let Err(defect) = backup.verify() {
        report(&format!("hsmd: warning: {}", HsmdError::DefectiveBackup(file.to_owned(), defect)));
    }
    Ok(backup)
}

/// Reads a backup. If the backup exists but its key is not in the default place, the error suggests `--key-file`.
fn read(file: &Path, key_file: Option<&Path>) -> Result<Backup, HsmdError> {
    let default_key_file = backup::key_file(file);
    Backup::read(file, key_file.unwrap_or(&default_key_file)).map_err(|error| match error {
        backup::BackupError::Unreadable(key)
            if key.path == default_key_file && key.is_missing() && file.exists() =>
        {
            HsmdError::NoBackupKey(key)
        }
        error => error.into(),
    })
}
