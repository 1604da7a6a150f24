//! Creates the HSMs of a cluster one at a time: the first, and those that join later.

use std::path::Path;

use super::backup::Backup;
use super::clone::fill_member;
use super::comments::keep_copy_unless_plain;
use super::init::{InitError, NewHsm, fill, listen_address, make_pki, new_family};
use super::pki::CaChoice;
use crate::storage::directory::{CLUSTER_NAME, DirectoryError, SETTINGS, read_settings};
use crate::storage::ownership::HsmOwner;
use crate::storage::private_files::{WriteError, create_directory, replace_json};
use crate::storage::settings::{HashCost, Settings};
use hsm::Identity;
use protocol::device::Member;

/// Creates the directory of a cluster's first HSM, with a CSR for the owner to sign.
///
/// # Errors
///
/// Fails if a file cannot be written or a key cannot be generated. Nothing is then left at `dir`.
pub fn first(
    dir: &Path,
    identity: &Identity,
    member: &Member,
    password_hash: HashCost,
) -> Result<(), InitError> {
    let listen = listen_address(member)?;
    let pki = make_pki(std::slice::from_ref(identity), CaChoice::SignsCsr)?;
    create_directory(dir, |staging, _| {
        let Some(hardware) = pki.manufacturer.hardware.first() else { return Ok(()) };
        let hsm = NewHsm { listen, identity, hardware, cluster_type: None };
        fill(staging, &hsm, std::slice::from_ref(member), password_hash, &pki, &new_family()?)
    })
}

/// Creates the directory of an HSM that joins a cluster, with the users and keys of a backup. `members` lists
/// all HSMs of the cluster, including this one.
///
/// # Errors
///
/// Fails if a file cannot be written, or the backup's keys cannot be decrypted. Nothing is then left at
/// `dir`.
pub fn joining(
    dir: &Path,
    identity: &Identity,
    members: &[Member],
    backup: &Backup,
) -> Result<(), InitError> {
    let own_entry = members.iter().find(|member| member.node_id == identity.node_id);
    let own_entry = own_entry.ok_or(InitError::FirstNode(identity.node_id))?;
    let settings =
        Settings { listen: listen_address(own_entry)?, members: members.to_vec(), ..backup.settings.clone() };
    create_directory(dir, |staging, _| fill_member(staging, dir, identity, &settings, backup))
}

/// Writes the list of members to an HSM's settings. A running HSM reads it at its next start.
///
/// # Errors
///
/// Fails if the settings cannot be read or written.
pub fn set_members(directory: &Path, members: &[Member]) -> Result<(), MembersError> {
    let settings = read_settings(directory)?;
    if settings.members == members {
        return Ok(());
    }
    let settings = Settings { members: members.to_vec(), ..settings };
    let path = directory.join(SETTINGS);
    keep_copy_unless_plain(&path)?;
    Ok(replace_json(&path, &settings)?)
}

/// Assigns an HSM to the cluster with this name, effective from the HSM's next start. A cluster's name is a string of
/// bytes that tells it from every other cluster, even from its clones.
///
/// # Errors
///
/// Fails if the file cannot be written.
pub fn set_cluster_name(directory: &Path, name: &[u8]) -> Result<(), WriteError> {
    let path = directory.join(CLUSTER_NAME);
    let existing = files::read_regular(&path, files::limit::CONFIG);
    if existing.is_ok_and(|existing| existing == name) {
        Ok(())
    } else {
        HsmOwner::of(directory).replace(&path, name)
    }
}

/// An error from updating the list of members. The settings are unchanged.
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the error messages describe the variants")]
pub enum MembersError {
    #[error(transparent)]
    Directory(#[from] DirectoryError),
    #[error(transparent)]
    Write(#[from] WriteError),
}
