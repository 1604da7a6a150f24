//! Creates a cluster from a backup: new HSMs with the same users, keys, handles and CA.
//!
//! The new cluster is a *clone* of the source cluster. A cluster and its clones form a *clone family*, within which
//! users and keys can be copied.

use std::net::SocketAddr;
use std::path::Path;

use super::backup::{Backup, SHARED};
use super::client_ca;
use super::client_files::write_configs;
use super::init::{InitError, MAX_NODES, Names, NewCluster, Options, identity, members, write_certificates};
use super::pki::{Hardware, ManufacturerPki};
use crate::engine::clock::Clock;
use crate::storage::directory::{CA, MASTER, SETTINGS, STORE};
use crate::storage::private_files::{
    Durability, create_directory_as, create_subdirectory, write, write_json,
};
use crate::storage::settings::Settings;
use crate::storage::store::Store;
use crate::storage::vault::{CryptoError, random_key};
use hsm::audit::AuditRecord;
use hsm::{Event, Hsm, Identity};
use protocol::device::Member;
use protocol::key::HANDLES_PER_NODE;

/// The highest node ID that a cluster's first HSM may have. The node ID is the high part of a key handle, and the
/// handles of all HSMs that follow the first must still fit in 32 bits.
pub(super) const MAX_FIRST_NODE: u32 = u32::MAX / HANDLES_PER_NODE - MAX_NODES;

/// Creates the directory of a cloned cluster.
///
/// The new HSMs get their own IDs, and node IDs from `first_node` on; by default, those after the source cluster's. Two
/// HSMs of a clone family must not share a node ID: they would give the same handle to different keys, which could then
/// not be copied between them. This function rejects the source's node IDs, but cannot know the node IDs of the
/// source's other clones.
///
/// # Errors
///
/// Fails if a file cannot be written, the backup's keys cannot be decrypted, or the backup cannot be restored to the
/// requested cluster type. Nothing is then left at `dir`.
pub fn clone_cluster(
    dir: &Path,
    new: &NewCluster,
    backup: &mut Backup,
    first_node: Option<u32>,
    options: &Options,
) -> Result<(), InitError> {
    let source = backup.hsm.cluster_type();
    let wanted = options.cluster_type.unwrap_or(source);
    if !source.restores_to(wanted) {
        return Err(InitError::OtherType(source, wanted));
    }
    backup.hsm.apply(&Event::TypeSet(wanted));
    create_clone(dir, new, backup, first_node, options)
}

/// Like [`clone_cluster`], for a directory that is deleted when the process exits. Nothing is synced.
///
/// # Errors
///
/// See [`clone_cluster`].
pub fn clone_temporarily(dir: &Path, new: &NewCluster, backup: &Backup) -> Result<(), InitError> {
    create_clone(dir, new, backup, None, &Options { durability: Durability::Temporary, ..Options::default() })
}

fn create_clone(
    dir: &Path,
    new: &NewCluster,
    backup: &Backup,
    first_node: Option<u32>,
    options: &Options,
) -> Result<(), InitError> {
    if !(1..=MAX_NODES).contains(&new.nodes) {
        return Err(InitError::Nodes(new.nodes));
    }

    let source_members = &backup.settings.members;
    let first_id = first_node.unwrap_or(next_node_id(source_members));
    check_node_ids(first_id, new.nodes, source_members)?;

    let mut members = members(new, options)?;
    members.iter_mut().for_each(|member| member.node_id = member.node_id.saturating_add(first_id));
    write_cluster(
        dir,
        backup,
        &members,
        |member| options.listen_address(member),
        new.names,
        options.durability,
    )
}

/// Fails if `count` node IDs from `first` on are too high, or if a member of the source cluster has any of them.
pub(super) fn check_node_ids(first: u32, count: u32, source_members: &[Member]) -> Result<(), InitError> {
    if first > MAX_FIRST_NODE {
        return Err(InitError::FirstNode(first));
    }
    let node_ids = first..first.saturating_add(count);
    match source_members.iter().find(|member| node_ids.contains(&member.node_id)) {
        Some(taken) => Err(InitError::NodeTaken(taken.node_id, next_node_id(source_members))),
        None => Ok(()),
    }
}

/// Writes the directory of a cluster with these members, each of which gets the backup's users and keys.
pub(super) fn write_cluster(
    dir: &Path,
    backup: &Backup,
    members: &[Member],
    listen_address: impl Fn(&Member) -> Result<SocketAddr, InitError>,
    names: Names,
    durability: Durability,
) -> Result<(), InitError> {
    let hsms = members.iter().map(|member| identity(names, member.node_id));
    let hsms: Vec<Identity> = hsms.collect::<Result<_, _>>()?;
    let manufacturer = certify(&hsms, backup)?;

    create_directory_as(durability, dir, |staging, destination| {
        let ca = backup.files.get(CA).map(|ca| ca.as_slice());
        write(&staging.join(CA), ca.unwrap_or_default())?;
        write_configs(staging, members, destination)?;

        for (number, ((member, identity), hardware)) in
            members.iter().zip(hsms).zip(&manufacturer.hardware).enumerate()
        {
            let name = format!("hsm{number}");
            let directory = staging.join(&name);
            create_subdirectory(&directory)?;
            let listen = listen_address(member)?;
            let members = members.to_vec();
            let settings = Settings { listen, members, ..backup.settings.clone() };
            write_files(&directory, &settings, backup, &manufacturer, hardware)?;
            create_store(&directory, backup, |source| source.clone_as(identity))?;
            client_ca::restore(&directory, &dir.join(name), &settings, backup)?;
        }
        Ok(())
    })
}

/// Returns the node ID that follows those of all these members.
pub(super) fn next_node_id(members: &[Member]) -> u32 {
    members.iter().map(|member| member.node_id.saturating_add(1)).max().unwrap_or_default()
}

/// Issues the manufacturer's certificates for new HSMs that share the backup's cluster key.
fn certify(hsms: &[Identity], backup: &Backup) -> Result<ManufacturerPki, InitError> {
    let key =
        backup.cluster_key().ok_or_else(|| InitError::Key("the backup has no cluster key".to_owned()))?;
    ManufacturerPki::certify(hsms, key).map_err(|error| InitError::Key(error.to_string()))
}

/// Populates the directory of an HSM that joins the cluster of the backup. The directory will be renamed to
/// `destination`.
pub(super) fn fill_member(
    directory: &Path,
    destination: &Path,
    identity: &Identity,
    settings: &Settings,
    backup: &Backup,
) -> Result<(), InitError> {
    let manufacturer = certify(std::slice::from_ref(identity), backup)?;
    let hardware =
        manufacturer.hardware.first().ok_or_else(|| InitError::Key("no certificate".to_owned()))?;
    write_files(directory, settings, backup, &manufacturer, hardware)?;
    create_store(directory, backup, |source| source.new_member(identity.clone()))?;
    Ok(client_ca::restore(directory, destination, settings, backup)?)
}

/// Writes a new HSM's settings, its manufacturer's certificates, and the backup's files, which the clone family shares.
fn write_files(
    directory: &Path,
    settings: &Settings,
    backup: &Backup,
    manufacturer: &ManufacturerPki,
    hardware: &Hardware,
) -> Result<(), InitError> {
    write_json(&directory.join(SETTINGS), settings)?;
    write_certificates(directory, manufacturer, hardware)?;
    for (name, bytes) in backup.files.iter().filter(|(name, _)| SHARED.contains(&name.as_str())) {
        write(&directory.join(name), bytes)?;
    }
    Ok(())
}

/// Writes a new master key, and a store with the keys encrypted under it. `copy` makes the new HSM from the backup's.
fn create_store(directory: &Path, backup: &Backup, copy: impl FnOnce(&Hsm) -> Hsm) -> Result<(), InitError> {
    let unusable = |error: CryptoError| InitError::Key(error.to_string());
    let master = random_key().map_err(unusable)?;
    write(&directory.join(MASTER), master.as_slice())?;
    let mut hsm = copy(&backup.hsm_under(&master).map_err(unusable)?);
    let first_record = AuditRecord::first(Clock::default().now()).into();
    hsm.apply(&first_record);
    Ok(Store::create_unsynced_from(&directory.join(STORE), &hsm, &first_record)?)
}
