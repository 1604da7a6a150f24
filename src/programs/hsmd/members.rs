//! Applies a command to each member of a cluster. If the command fails on one member, it still runs on the others.

use std::path::Path;

use hsmd::provisioning::member_list::{ListedMember, list_members};

use super::error::HsmdError;

/// Calls `work` for each member that has its directory and its settings. Afterwards, fails with the errors of `work`,
/// and with the defects of the other members.
pub(super) fn for_each_member(
    cluster: &Path,
    mut work: impl FnMut(&ListedMember) -> Result<(), HsmdError>,
) -> Result<(), HsmdError> {
    let (members, mut errors) = usable_members(cluster)?;
    for member in &members {
        errors.extend(work(member).err());
    }
    HsmdError::of_all(errors)
}

/// Returns the members that have their directory and their settings, and an error for each other member.
pub(super) fn usable_members(cluster: &Path) -> Result<(Vec<ListedMember>, Vec<HsmdError>), HsmdError> {
    let mut usable = Vec::new();
    let mut errors = Vec::new();
    for member in list_members(cluster)? {
        match member.settings {
            Ok(_) => usable.push(member),
            Err(defect) => errors.push(defect.into()),
        }
    }
    Ok((usable, errors))
}
