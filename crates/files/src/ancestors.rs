//! Walks over the ancestors of this process, by what Linux shows of each process to every user.

use std::os::unix::process::parent_id;

use procfs_core::FromRead;
use procfs_core::process::Stat;

/// The most ancestors that are examined. A reused process ID could otherwise make the search go round in a circle.
const MAX_ANCESTORS: usize = 256;

/// A running process.
pub(crate) struct Process {
    pub(crate) id: u32,
    parent: u32,
    /// When the process has started, in clock ticks since the system has.
    pub(crate) start: u64,
}

/// Asks `examine` about the parent of this process, then about the parent's parent, and so on, and returns its first
/// finding. Without `/proc`, there are no ancestors.
pub(crate) fn find_in_ancestors<T>(examine: impl Fn(&Process) -> Option<T>) -> Option<T> {
    let mut id = parent_id();
    for _ in 0..MAX_ANCESTORS {
        let ancestor = Process::read(id)?;
        if let Some(finding) = examine(&ancestor) {
            return Some(finding);
        }
        id = ancestor.parent;
    }
    None
}

impl Process {
    pub(crate) fn read(id: u32) -> Option<Self> {
        let stat = Stat::from_file(format!("/proc/{id}/stat")).ok()?;
        Some(Self { id, parent: u32::try_from(stat.ppid).ok()?, start: stat.starttime })
    }
}
