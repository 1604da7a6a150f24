//! The process of `hsmd run`, as the control sockets of its HSMs present it.
//!
//! Such a process is a *daemon*: it exists only to serve HSMs, so a request may stop it. Other programs, such as
//! `hsmd service`, also run HSMs, but no request stops those programs.

use std::path::Path;

use serde::{Deserialize, Serialize};
use tokio_util::sync::{CancellationToken, DropGuard};

use files::FileId;

/// This process as a daemon. Its HSMs each have a clone of this value.
#[derive(Clone)]
pub struct Daemon {
    pub(super) info: DaemonInfo,
    stop: CancellationToken,
}

impl Daemon {
    /// Describes this process, which is to serve `hsm_count` HSMs from the directory of a cluster or of an HSM.
    #[must_use]
    pub fn new(directory: &Path, hsm_count: usize) -> Self {
        let info = DaemonInfo {
            directory: FileId::of(directory),
            hsm_count,
            process_id: std::process::id(),
            pid_namespace: own_pid_namespace(),
        };
        Self { info, stop: CancellationToken::new() }
    }

    /// Waits until one of the HSMs has answered a request to stop the daemon.
    pub async fn stop_requested(&self) {
        self.stop.cancelled().await;
    }

    /// Returns a guard that completes [`stop_requested`](Self::stop_requested) when it is dropped.
    pub(super) fn stop_on_drop(&self) -> DropGuard {
        self.stop.clone().drop_guard()
    }
}

/// What a daemon tells other processes about itself.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DaemonInfo {
    directory: Option<FileId>,
    hsm_count: usize,
    process_id: u32,
    pid_namespace: Option<FileId>,
}

impl DaemonInfo {
    /// Returns whether this is the directory that `hsmd run` was given, even if it has been renamed since.
    #[must_use]
    pub fn was_started_on(&self, directory: &Path) -> bool {
        self.directory.is_some() && self.directory == FileId::of(directory)
    }

    /// Returns how many HSMs stop with the daemon.
    #[must_use]
    pub fn hsm_count(&self) -> usize {
        self.hsm_count
    }

    /// Returns the daemon's process ID. Returns `None` if the daemon is in another container, because the same number
    /// may belong to an unrelated process here.
    #[must_use]
    pub fn process_id(&self) -> Option<u32> {
        (self.pid_namespace == own_pid_namespace()).then_some(self.process_id)
    }
}

fn own_pid_namespace() -> Option<FileId> {
    FileId::of(Path::new("/proc/self/ns/pid"))
}
