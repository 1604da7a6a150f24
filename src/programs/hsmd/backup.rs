//! `hsmd backup` and `check-backup`: write, verify and read backup files.

use std::mem;
use std::path::{Path, PathBuf};

use hsmd::provisioning::backup::{self, Backup, BackupDefect};
use hsmd::serving::socket::is_served;
use hsmd::storage::directory::is_cluster_directory;

use super::error::HsmdError;
use super::members::for_each_member;
use super::output::report;
use super::print;
use super::taken_address::warn_if_stopped_but_taken;
use crate::ui::plural::counted;

/// The backup of one member of a cluster, in memory.
struct Candidate {
    directory: PathBuf,
    is_running: bool,
    backup: Backup,
    defect: Option<BackupDefect>,
}

/// The kind of member whose users a cluster's backup has, even if the backup is that of another member.
#[derive(Clone, Copy, PartialEq, Eq)]
enum UsersOf {
    /// The users are a running member's. If a stopped member has other users, its outage explains that.
    RunningMember,
    /// The users are a stopped member's, because each running member, if there is any, has a worse defect.
    StoppedMember,
}

/// Backs up a cluster, or one HSM. `key_file` is that of `--key-file`.
pub(super) fn run(dir: &Path, out: &Path, key_file: Option<&Path>) -> Result<(), HsmdError> {
    if is_cluster_directory(dir) {
        return back_up_cluster(dir, out, key_file);
    }

    warn_if_stopped_but_taken(&[dir.to_owned()]);
    let backup = Backup::of(dir)?;
    write(&backup, out, key_file)?;
    backup.verify().map_err(|defect| HsmdError::DefectiveBackup(out.to_owned(), defect))
}

/// Backs up the best member. A nightly job must leave a backup, so problems of the members fail the command only after
/// the file is written.
fn back_up_cluster(dir: &Path, out: &Path, key_file: Option<&Path>) -> Result<(), HsmdError> {
    let mut candidates = Vec::new();
    let mut members = Vec::new();
    let reading = for_each_member(dir, |member| {
        members.push(member.directory.clone());
        Candidate::read(&member.directory).map(|it| candidates.push(it))
    });
    warn_if_stopped_but_taken(&members);
    let mut errors = Vec::from_iter(reading.err());

    candidates.sort_by_key(Candidate::drawbacks);
    let mut candidates = candidates.into_iter();
    let Some(first) = candidates.next() else {
        errors.push(HsmdError::NoBackup);
        return HsmdError::of_all(errors);
    };
    let users = if first.is_running { UsersOf::RunningMember } else { UsersOf::StoppedMember };
    let (chosen, others) = with_newest_keys(first, candidates.collect(), users);

    write(&chosen.backup, out, key_file)?;
    print(&format!("It is a backup of {}\n", chosen.directory.display()))?;

    for other in others {
        errors.extend(chosen.compare(&other, users).err());
        errors.extend(other.defect.map(|defect| HsmdError::DefectiveMember(other.directory, defect)));
    }
    errors.extend(chosen.defect.map(|defect| HsmdError::DefectiveBackup(out.to_owned(), defect)));
    HsmdError::of_all(errors)
}

/// Replaces the chosen member for as long as one of `rest` has newer keys. Returns the last choice, and all others.
///
/// Each choice is compared with all of `rest` anew. For example, hsm0 never had a key, hsm1 has deleted that key, and hsm2
/// still has it. Then hsm1 does not replace hsm0. But hsm2 replaces hsm0, and hsm1 must then replace hsm2.
fn with_newest_keys(
    mut chosen: Candidate,
    mut rest: Vec<Candidate>,
    users: UsersOf,
) -> (Candidate, Vec<Candidate>) {
    let mut others = Vec::new();
    while let Some(position) = rest.iter().position(|other| other.may_replace(&chosen, users)) {
        others.push(mem::replace(&mut chosen, rest.remove(position)));
    }

    others.append(&mut rest);
    (chosen, others)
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

    /// Returns whether this member has key changes that the chosen member lacks, and lacks none in return.
    fn may_replace(&self, chosen: &Self, users: UsersOf) -> bool {
        let own_hsm = &self.backup.hsm;
        let chosen_hsm = &chosen.backup.hsm;
        let has_stale_users = self.may_be_outdated(users) && !own_hsm.has_accounts_of(chosen_hsm);

        self.defect.is_none()
            && !has_stale_users
            && chosen_hsm.lacks_key_changes_of(own_hsm)
            && !own_hsm.lacks_key_changes_of(chosen_hsm)
    }

    /// Returns whether this member may have missed changes of the backup's users, because it is stopped.
    fn may_be_outdated(&self, users: UsersOf) -> bool {
        !self.is_running && users == UsersOf::RunningMember
    }

    /// Warns of what another member has that this backup lacks. Fails if the users differ, unless the other member's
    /// outage explains that. Unlike keys, users do not become equal by themselves.
    fn compare(&self, other: &Self, users: UsersOf) -> Result<(), HsmdError> {
        let name = other.directory.display();
        if self.backup.hsm.lacks_key_changes_of(&other.backup.hsm) {
            report(&format!(
                "hsmd: warning: {name} has new, changed or deleted keys that this backup misses; back up that HSM too"
            ));
        }

        if !self.backup.hsm.has_accounts_of(&other.backup.hsm) {
            if !other.may_be_outdated(users) {
                return Err(HsmdError::UsersDiffer(self.directory.clone(), other.directory.clone()));
            }
            report(&format!("hsmd: warning: {name} is stopped, and its users differ from the backup's"));
        }
        Ok(())
    }
}

/// Writes a backup, even one that cannot be restored, because it may become the last copy of a damaged HSM.
fn write(backup: &Backup, out: &Path, named_key_file: Option<&Path>) -> Result<(), HsmdError> {
    let key_file = named_key_file.map_or_else(|| backup::key_file(out), Path::to_owned);
    // Whoever names a key file may have a copy of it in a safe, and not know that the file is gone.
    let lacks_named_key = named_key_file.is_some_and(|file| !file.exists());

    let written = backup.write(out, &key_file);
    // A write that fails may have created the key too, and the next backup then finds the file.
    if lacks_named_key && key_file.exists() {
        report(&format!(
            "hsmd: warning: {} did not exist, so it now has a new key; an earlier copy of that file does not open the new backups",
            key_file.display()
        ));
    }
    written?;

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
