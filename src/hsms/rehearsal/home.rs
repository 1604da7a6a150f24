//! The temporary directory of a rehearsal. It has real keys, so it is private, and must not outlast its program.

use std::fs::{self, File, Permissions};
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::Path;
use std::{env, io};

use tempfile::TempDir;

use super::report::describe_leftovers;
use crate::ui;
use files::rehearsal::undo;

/// The subdirectory for the files that the tools write.
pub(super) const FILES: &str = "files";

const PREFIX: &str = "cloudhsm-rehearsal-";

/// A directory that is removed when this value is dropped, or a signal ends the program.
pub(super) struct Home {
    path: std::path::PathBuf,
    _directory: TempDir,
    /// The lock tells the next rehearsal that this one is still running.
    _lock: File,
}

impl Home {
    /// Creates the directory, and removes those that killed programs have left behind.
    pub(super) fn create() -> io::Result<Self> {
        remove_abandoned();
        let directory =
            tempfile::Builder::new().prefix(PREFIX).permissions(Permissions::from_mode(0o700)).tempdir()?;
        let path = directory.path().canonicalize()?;
        let lock = File::open(&path)?;
        lock.lock()?;
        fs::create_dir(path.join(FILES))?;

        let on_signal = path.clone();
        // Loses nothing: the directory has only copies.
        ui::before_exit_by_signal(move || drop(fs::remove_dir_all(on_signal)));
        Ok(Self { path, _directory: directory, _lock: lock })
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }
}

fn remove_abandoned() {
    for entry in fs::read_dir(env::temp_dir()).into_iter().flatten().flatten() {
        let path = entry.path();
        let is_own = |metadata: fs::Metadata| {
            metadata.is_dir() && metadata.uid() == rustix::process::geteuid().as_raw()
        };
        // A new directory is locked before it gets its subdirectory.
        if entry.file_name().as_encoded_bytes().starts_with(PREFIX.as_bytes())
            && entry.metadata().is_ok_and(is_own)
            && path.join(FILES).exists()
            && File::open(&path).is_ok_and(|directory| directory.try_lock().is_ok())
        {
            if let Some(warning) = describe_leftovers(&undo::left_by_killed(&path)) {
                ui::report(&warning);
            }
            // Loses nothing: the directory has only the copies of a rehearsal that has ended.
            drop(fs::remove_dir_all(path));
        }
    }
}
