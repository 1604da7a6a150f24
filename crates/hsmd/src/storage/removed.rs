//! `removed.json`: the members that were removed from a cluster's directory.
//!
//! When a member is removed, the other members' directories keep their names: without `hsm1`, a cluster has `hsm0` and
//! `hsm2`. This file distinguishes that gap from a directory that was lost.
//!
//! The file also keeps a new member from getting the node ID (the number within the cluster) of a removed member. The
//! node ID is part of the handle of every key that an HSM generates, so it must not be reused.

use std::path::Path;

use serde::{Deserialize, Serialize};

use super::ownership::HsmOwner;
use super::private_files::{WriteError, json};
use protocol::device::Member;

pub(super) const REMOVED: &str = "removed.json";

/// The former members of a cluster directory.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Removed(pub(crate) Vec<MemberEntry>);

/// A member, and the name of its directory.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct MemberEntry {
    pub(crate) directory: String,
    pub(crate) member: Member,
}

impl Removed {
    pub(crate) fn write(&self, cluster: &Path, owner: HsmOwner) -> Result<(), WriteError> {
        let path = cluster.join(REMOVED);
        let text = json(self).map_err(|error| WriteError::Unwritable(path.clone(), error))?;
        owner.replace(&path, &text)
    }

    pub(crate) fn find(&self, directory: &str) -> Option<&MemberEntry> {
        self.0.iter().find(|entry| entry.directory == directory)
    }

    /// Returns the names of the current members' directories in order, followed by those that new members will get.
    pub(crate) fn directories(&self) -> impl Iterator<Item = String> {
        (0..u32::MAX).map(|number| format!("hsm{number}")).filter(|name| self.find(name).is_none())
    }

    /// Takes the `members` from an HSM's settings, and returns those that were not removed, in the order of their
    /// directories. The settings still list a removed member only if the removal was interrupted.
    pub(crate) fn remaining(&self, mut members: Vec<Member>) -> Vec<Member> {
        members.retain(|member| self.0.iter().all(|entry| entry.member.node_id != member.node_id));
        members.sort_by_key(|member| member.node_id);
        members
    }
}
