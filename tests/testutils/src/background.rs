//! Finds and kills the daemons that `hsmd start` has left in the background, so that no test leaves one behind.

use std::ffi::OsStr;
use std::fs;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

use rustix::process::{Pid, Signal, kill_process};

/// The daemons of `hsmd start` below a directory that belongs to one test. They are killed when this is dropped.
///
/// A daemon is found by its command line, which still has its HSM's path if the HSM has been moved or deleted.
pub struct BackgroundDaemons(PathBuf);

impl BackgroundDaemons {
    pub fn below(directory: &Path) -> Self {
        Self(directory.canonicalize().unwrap())
    }

    /// Returns the IDs of the processes that are running now.
    pub fn ids(&self) -> Vec<u32> {
        let entries = fs::read_dir("/proc").unwrap().flatten();
        let ids = entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok());
        ids.filter(|id| self.includes(*id)).collect()
    }

    fn includes(&self, id: u32) -> bool {
        let line = fs::read(format!("/proc/{id}/cmdline")).unwrap_or_default();
        let mut words = line.split(|byte| *byte == 0).map(OsStr::from_bytes);
        words.any(|word| word == "--child-of-start") && words.any(|word| Path::new(word).starts_with(&self.0))
    }
}

impl Drop for BackgroundDaemons {
    fn drop(&mut self) {
        for id in self.ids() {
            // The daemon may just have ended by itself.
            let _ = kill_process(Pid::from_raw(id.cast_signed()).unwrap(), Signal::KILL);
        }
    }
}
