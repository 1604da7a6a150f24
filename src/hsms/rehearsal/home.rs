//! The temporary directory of a rehearsal. It has real keys, so it is private, and must not outlast its program.

use std::fs::{self, File, Permissions};
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::{env, io, mem};

use crate::ui;

/// The subdirectory for the files that the tools write.
const FILES: &str = "files";

const PREFIX: &str = "cloudhsm-rehearsal-";

/// The most attempts to remove the directory. On NFS, a directory with an open file never becomes empty.
const MAX_REMOVALS: usize = 1000;

/// The directory, while it exists. The lock is held while the directory is created or removed.
static EXISTING: Mutex<Option<PathBuf>> = Mutex::new(None);

/// A directory that is removed when this value is dropped, or a signal ends the program. A program has at most one.
pub(super) struct Home {
    path: PathBuf,
    /// The lock tells the next rehearsal that this one is still running.
    _lock: File,
}

impl Home {
    /// Creates the directory, and removes those that killed programs have left behind.
    pub(super) fn create() -> io::Result<Self> {
        remove_abandoned();
        ui::before_exit_by_signal(|| {
            let mut existing = existing();
            remove(existing.take());
            // The lock is never released. The main thread then cannot create the directory, or report the errors that
            // its removal has caused, before the signal has ended the program.
            mem::forget(existing);
        });

        let mut existing = existing();
        let directory =
            tempfile::Builder::new().prefix(PREFIX).permissions(Permissions::from_mode(0o700)).tempdir()?;
        let path = directory.path().canonicalize()?;
        let lock = File::open(&path)?;
        lock.lock()?;
        fs::create_dir(path.join(FILES))?;
        *existing = Some(directory.keep());
        Ok(Self { path, _lock: lock })
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    /// Returns the directory for the files that the tools write.
    pub(super) fn scratch_directory(&self) -> PathBuf {
        self.path.join(FILES)
    }
}

impl Drop for Home {
    fn drop(&mut self) {
        let mut existing = existing();
        remove(existing.take());
    }
}

fn existing() -> MutexGuard<'static, Option<PathBuf>> {
    EXISTING.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Removes a directory in which other threads may still create files. Once it is gone, they can create no more.
fn remove(directory: Option<PathBuf>) {
    let Some(directory) = directory else { return };
    for _ in 0..MAX_REMOVALS {
        // Loses nothing: the directory has only copies.
        match fs::remove_dir_all(&directory) {
            Err(error) if error.kind() == io::ErrorKind::DirectoryNotEmpty => {}
            Ok(()) | Err(_) => return,
        }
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
            // Loses nothing: the directory has only the copies of a rehearsal that has ended.
            drop(fs::remove_dir_all(path));
        }
    }
}
