//! `hsmd backup` and `check-backup`: write, verify and read backup files.

use std::path::{Path, PathBuf};

use hsmd::provisioning::backup::{self, Backup};
use hsmd::provisioning::source::{self, Candidate, Choice};
use hsmd::storage::directory::is_cluster_directory;

use super::error::HsmdError;
use super::members::for_each_member;
use super::output::report;
use super::path_argument::{NewFile, PathArgument};
use super::print;
use super::taken_address::warn_if_stopped_but_taken;
use crate::ui::plural::counted;

#[derive(clap::Args)]
pub(super) struct BackupArguments {
    /// Cluster directory, or the data directory of one HSM
    dir: PathBuf,
    #[command(flatten)]
    out: PathArgument<NewFile>,
    /// Encryption key file, which must exist unless --new-key is given [default: a new key in the backup's path plus
    /// .key]
    #[arg(long)]
    key_file: Option<PathBuf>,
    /// Create the file of --key-file if it does not exist
    #[arg(long, requires = "key_file")]
    new_key: bool,
}

/// Backs up a cluster, or one HSM. A nightly job must leave a backup, so whatever is wrong fails the command only after
/// the file is written.
pub(super) fn run(arguments: &BackupArguments) -> Result<(), HsmdError> {
    let dir = &arguments.dir;
    let out = &arguments.out.path;
    let mut errors = Vec::new();
    let mut members = Vec::new();
    let is_cluster = is_cluster_directory(dir);
    if is_cluster {
        let listed = for_each_member(dir, |member| {
            members.push(member.directory.clone());
            Ok(())
        });
        errors.extend(listed.err());
    } else {
        members.push(dir.clone());
    }
    warn_if_stopped_but_taken(&members);

    let readings = Candidate::read_all(&members).into_iter();
    let candidates = readings.filter_map(|read| read.map_err(|error| errors.push(error.into())).ok());
    let Some(Choice { source, others, gaps }) = source::choose(candidates.collect()) else {
        errors.extend(is_cluster.then_some(HsmdError::NoBackup));
        return HsmdError::of_all(errors);
    };

    let key_file = arguments.key_file.clone().unwrap_or_else(|| backup::key_file(out));
    // Whoever names a key file may have a copy of it in a safe, and not know that the file is gone.
    let lacks_named_key = arguments.key_file.is_some() && !arguments.new_key && !key_file.exists();
    // Even a backup that cannot be restored is written, because it may become the last copy of a damaged HSM.
    let written = source.backup.write(out, &key_file);
    // A write that fails may have created the key too, and the next backup then finds the file.
    errors.extend((lacks_named_key && key_file.exists()).then(|| HsmdError::NewBackupKey(key_file.clone())));
    if let Err(error) = written {
        errors.push(error.into());
        return HsmdError::of_all(errors);
    }

    print(&format!("Created {}\nIts key is in {}; keep the two apart\n", out.display(), key_file.display()))?;
    if is_cluster {
        print(&format!("It is a backup of {}\n", source.directory.display()))?;
    }
    errors.extend(gaps.map(HsmdError::IncompleteBackup));
    let defect_of = |other: Candidate| Some(HsmdError::DefectiveMember(other.directory, other.defect?));
    errors.extend(others.into_iter().filter_map(defect_of));
    errors.extend(source.defect.map(|defect| HsmdError::DefectiveBackup(out.clone(), defect)));
    HsmdError::of_all(errors)
}

pub(super) fn check(file: &Path, key_file: Option<&Path>) -> Result<(), HsmdError> {
    let backup = read(file, key_file)?;
    // Reading accepts a backup with invalid certificates, so that its keys can still be restored.
    backup.verify().map_err(|defect| HsmdError::DefectiveBackup(file.to_owned(), defect))?;

    let (users, keys) = backup.hsm.counts();
    let hsm = &backup.hsm.identity().hsm_id;
    let made = backup.time_made();
    let made = made
        .map_or_else(|| "by a release that did not record the time".to_owned(), |time| format!("at {time}"));
    print(&format!(
        "{}: backup of {hsm}, {}, {}\nIt was made {made}\n",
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
