//! Applies a command to each member of a cluster. If the command fails on one member, it still runs on the others.

use std::path::Path;

use hsmd::provisioning::member_list::{ListedMember, MemberDefect, list_members};
use hsmd::serving::socket::is_served;

use super::error::HsmdError;

/// Calls `work` for each member that can be used. Afterwards, fails with the errors of `work`, and with the
/// members' defects.
pub(super) fn for_each_member(
    cluster: &Path,
    mut work: impl FnMut(&ListedMember) -> Result<(), HsmdError>,
) -> Result<(), HsmdError> {
    let mut errors = Vec::new();
    for member in list_members(cluster)? {
        let is_usable = match member.settings {
            Ok(_) => true,
            // A running HSM has read its settings before they were damaged.
            Err(MemberDefect::UnreadableSettings(_)) => is_served(&member.directory).unwrap_or_default(),
            Err(_) => false,
        };
        if is_usable {
            errors.extend(work(&member).err());
        }
        errors.extend(member.settings.err().map(HsmdError::from));
    }
    HsmdError::of_all(errors)
}
