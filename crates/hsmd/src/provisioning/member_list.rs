//! Lists the members of a cluster's directory, for the commands that must work while part of the cluster is broken. No
//! store is opened, and no request is sent.

use std::path::{Path, PathBuf};

use super::foreign_hsms::foreign_directories;
use crate::storage::directory::{
    DirectoryError, hsm_directories, is_cluster_directory, member_number, numbered_directories, read_removed,
    read_settings,
};
use crate::storage::removed::Removed;
use crate::storage::settings::Settings;
use protocol::device::Member;
use wire::listening::is_in_use;

/// A member of a cluster, whose directory may be missing or damaged.
#[derive(Debug)]
#[non_exhaustive]
pub struct ListedMember {
    /// The directory that has the HSM, or should have it.
    pub directory: PathBuf,
    /// The member's node ID and address, if the settings of any HSM list them.
    pub entry: Option<Member>,
    /// The HSM's settings, or the reason why the HSM cannot be used.
    pub settings: Result<Settings, MemberDefect>,
}

/// The reason why a member cannot be used.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum MemberDefect {
    /// The member's directory does not exist.
    #[error(transparent)]
    Missing(DirectoryError),
    /// The member's settings cannot be read.
    #[error(transparent)]
    UnreadableSettings(DirectoryError),
    /// The member's directory has an HSM of another cluster.
    #[error("{}: another cluster's HSM is in the place of this member", .0.display())]
    Foreign(PathBuf),
}

/// Returns the members of a cluster in the order of their directories. For the directory of an HSM, returns that HSM.
///
/// # Errors
///
/// Fails if the directory has no HSM at all.
pub fn list_members(cluster: &Path) -> Result<Vec<ListedMember>, DirectoryError> {
    if !is_cluster_directory(cluster) {
        return Ok(hsm_directories(cluster)?.into_iter().map(ListedMember::read).collect());
    }
    let removed = read_removed(cluster).unwrap_or_else(|error| {
        tracing::warn!("{error}");
        Removed::default()
    });
    let present = numbered_directories(cluster)?;
    let foreign = foreign_directories(cluster, &present, &removed);
    let own = present.into_iter().filter(|directory| directory.is_dir() && !foreign.contains(directory));
    let mut listed: Vec<_> =
        own.map(ListedMember::read).filter(|hsm| removed.find(&hsm.name()).is_none()).collect();

    // If a directory is a copy of another, both claim the same entry, and only their order can tell them apart.
    let claims: Vec<_> = listed.iter().filter_map(|hsm| hsm.entry.clone()).collect();
    for hsm in &mut listed {
        hsm.entry.take_if(|entry| claims.iter().filter(|claim| *claim == entry).count() > 1);
    }

    // After an interrupted addition, only some settings have the new member, so take the longest list.
    let lists = listed.iter().flat_map(|hsm| &hsm.settings).map(|it| removed.remaining(it.members.clone()));
    let mut unplaced = lists.max_by_key(Vec::len).unwrap_or_default();
    unplaced
        .retain(|member| !listed.iter().flat_map(|hsm| &hsm.entry).any(|it| it.node_id == member.node_id));

    // The members that no HSM has claimed by its address belong to the remaining directories, in order.
    let claimed: Vec<_> = listed.iter().filter(|hsm| hsm.entry.is_some()).map(ListedMember::name).collect();
    for (member, name) in unplaced.into_iter().zip(removed.directories().filter(|it| !claimed.contains(it))) {
        let directory = cluster.join(&name);
        if let Some(hsm) = listed.iter_mut().find(|hsm| hsm.directory == directory) {
            hsm.entry = Some(member);
            continue;
        }
        let defect = if foreign.contains(&directory) {
            MemberDefect::Foreign(directory.clone())
        } else {
            MemberDefect::Missing(DirectoryError::HalfMade(cluster.to_owned(), name))
        };
        listed.push(ListedMember { directory, entry: Some(member), settings: Err(defect) });
    }

    listed.sort_by_key(|hsm| member_number(&hsm.name()));
    if listed.is_empty() { Err(DirectoryError::Foreign(cluster.to_owned())) } else { Ok(listed) }
}

impl ListedMember {
    /// Returns the name of the member's directory, such as `hsm1`.
    #[must_use]
    pub fn name(&self) -> String {
        self.directory.file_name().unwrap_or(self.directory.as_os_str()).to_string_lossy().into_owned()
    }

    /// Returns whether any program, perhaps the HSM itself, listens on the address in the HSM's settings.
    #[must_use]
    pub fn is_address_in_use(&self) -> bool {
        self.settings.as_ref().is_ok_and(|settings| is_in_use(settings.listen))
    }

    fn read(directory: PathBuf) -> Self {
        let settings = read_settings(&directory).map_err(MemberDefect::UnreadableSettings);
        Self { directory, entry: settings.as_ref().ok().and_then(own_entry).cloned(), settings }
    }
}

/// Returns an HSM's own entry among the members in its settings: the one with the address on which the HSM listens, or
/// else the only one with that port.
fn own_entry(Settings { listen, members, .. }: &Settings) -> Option<&Member> {
    let on_port: Vec<_> = members.iter().filter(|member| member.port == listen.port()).collect();
    match on_port.as_slice() {
        [only] => Some(only),
        several => several.iter().copied().find(|member| member.hostname.parse() == Ok(listen.ip())),
    }
}
