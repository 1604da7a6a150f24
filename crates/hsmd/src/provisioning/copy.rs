//! Makes a throw-away copy of an HSM for a rehearsal. Unlike a clone, the copy has its original's identity and
//! settings.

use std::path::Path;

use super::backup::{Backup, BackupError, read_hsm};
use super::clone::write_cluster;
use super::init::{InitError, Names};
use super::restore::listen_address;
use crate::engine::clock::Clock;
use crate::serving::control::{self, Activity, ControlRequest};
use crate::storage::directory::{
    CA, CERTIFICATE, CLUSTER_NAME, CSR, DirectoryError, FAMILY, HARDWARE, HARDWARE_SIGNED, KEY,
    MANUFACTURER_ROOT, MASTER, SETTINGS, STORE, read_settings,
};
use crate::storage::private_files::{Durability, create_subdirectory, write, write_json};
use crate::storage::settings::Settings;
use crate::storage::store::Store;
use files::unreadable;
use hsm::Hsm;
use hsm::audit::AuditRecord;

/// The files that an HSM may have besides its store and its settings.
const FILES: [&str; 10] =
    [KEY, CERTIFICATE, CA, CSR, MASTER, FAMILY, MANUFACTURER_ROOT, HARDWARE, HARDWARE_SIGNED, CLUSTER_NAME];

/// What the original of a copy is doing.
#[expect(missing_docs, reason = "the names say it")]
pub enum OriginalState {
    Stopped,
    Running(Activity),
}

impl OriginalState {
    /// Asks the HSM of a directory.
    ///
    /// # Errors
    ///
    /// Fails if the HSM runs, but does not respond.
    pub fn of(original: &Path) -> Result<Self, BackupError> {
        match control::request(original, &ControlRequest::Activity) {
            Ok(activity) => Ok(activity.map_or(Self::Stopped, Self::Running)),
            Err(error) => Err(BackupError::Running(original.to_owned(), error)),
        }
    }
}

/// Copies a running or stopped HSM into the new directory `copy`, and returns its state. The copy begins a new audit
/// log.
///
/// # Errors
///
/// Fails if the HSM cannot be read, or the copy cannot be written.
pub fn copy_hsm(original: &Path, copy: &Path) -> Result<Hsm, BackupError> {
    let settings = read_settings(original)?;
    let mut hsm = read_hsm(original)?;
    create_subdirectory(copy)?;
    for name in FILES.into_iter().filter(|name| original.join(name).exists()) {
        let file = original.join(name);
        write(
            &copy.join(name),
            &zeroize::Zeroizing::new(
                files::read_regular(&file, files::limit::CONFIG).map_err(unreadable(&file))?,
            ),
        )?;
    }
    let client_ca = settings.client_ca.as_ref().map(|file| original.join(file));
    write_json(&copy.join(SETTINGS), &Settings { client_ca, ..settings })?;

    let first_record = AuditRecord::first(Clock::default().now()).into();
    hsm.apply(&first_record);
    let store = copy.join(STORE);
    Store::create_unsynced_from(&store, &hsm, &first_record)
        .map_err(|error| DirectoryError::Store(store, error))?;
    Ok(hsm)
}

/// Creates the cluster of a backup in `directory`, with the same node IDs and addresses. That cluster must never run,
/// because the backup's own cluster may. It only stands for that cluster as the original of a rehearsal.
///
/// # Errors
///
/// Fails if a file cannot be written.
pub fn unpack(backup: &Backup, directory: &Path) -> Result<(), InitError> {
    let members = &backup.settings.members;
    let listen_address = |member: &_| listen_address(member, &backup.settings);
    write_cluster(directory, backup, members, listen_address, Names::Random, Durability::Temporary)
}
