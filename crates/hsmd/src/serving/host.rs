//! Finds out what an HSM tells its clients about its [`Host`].

use std::fs;
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;

use crate::storage::directory::{HARDWARE, read_cluster_name};
use files::creation_time;
use protocol::device::Member;
use wire::link::Host;

/// The kind of program that starts an HSM.
#[derive(Clone, Copy, Default)]
pub enum Starter {
    /// `hsmd run` or `hsmd service`.
    #[default]
    Daemon,
    /// A tool or `hsmd exec`.
    Tool,
}

impl Starter {
    /// Returns the host of the HSM in this directory, whose cluster has these members.
    pub(super) fn host(self, directory: &Path, members: &[Member]) -> Host {
        if let Self::Tool = self {
            return Host::Tool;
        }
        // A new member passes its changes on to the others, so it counts as no younger than they are.
        let fellows = if members.len() > 1 { fellows_beside(directory) } else { Vec::new() };
        let directories = fellows.iter().map(PathBuf::as_path).chain([directory]);
        // The hardware certificate is written only when a directory is made. The directory's own time would not do,
        // because a container's file system makes a directory anew when a file in it first changes.
        let times = directories.map(|hsm| creation_time(&hsm.join(HARDWARE)));
        Host::Daemon { created: times.min().flatten().unwrap_or(UNIX_EPOCH) }
    }
}

/// Returns the directories of this HSM's cluster that lie beside its own.
fn fellows_beside(directory: &Path) -> Vec<PathBuf> {
    let Ok(name) = read_cluster_name(directory) else { return Vec::new() };
    let neighbours = fs::read_dir(directory.join("..")).into_iter().flatten().flatten().map(|it| it.path());
    neighbours.filter(|other| read_cluster_name(other).is_ok_and(|other| other == name)).collect()
}
