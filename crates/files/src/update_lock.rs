//! Lets programs take turns to update a file, so that no program replaces the file with content that lacks another
//! program's change.

use std::fs::{File, TryLockError};
use std::path::Path;
use std::thread;
use std::time::{Duration, Instant};

use crate::standard_stream::{is_descriptor_or_proc_path, resolve_links};
use crate::warning::report_warning;
use crate::{parent_directory, scratch};

/// The longest wait for the lock. The lock's holder may be this program's own caller, as in `flock . PROGRAM`, and then
/// never releases the lock while this program waits.
const MAX_WAIT: Duration = Duration::from_secs(5);

const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// An advisory lock for reading a file, changing its content, and [writing](crate::write()) it again. Dropping this
/// value releases the lock.
///
/// A write replaces the file by a rename, so a lock on the file itself would stay with the old file. The lock is
/// therefore on the file's directory, and a program should hold only one such lock at a time.
#[must_use = "dropping this value releases the lock"]
pub struct UpdateLock {
    _directory: Option<File>,
}

impl UpdateLock {
    /// Waits for the lock of the file that `path` leads to. The file need not exist yet.
    ///
    /// The caller can always go on, because the result holds no lock in these cases:
    ///
    /// * The path names an open descriptor, such as `/dev/stdout`.
    /// * The directory cannot be read, or its file system has no locks.
    /// * Another program still has the lock after five seconds. Only this case causes a warning.
    pub fn acquire(path: &str) -> Self {
        Self { _directory: locked_directory(path) }
    }
}

fn locked_directory(path: &str) -> Option<File> {
    let target = resolve_links(&scratch::path_to_write(Path::new(path))).ok()?;
    let directory = parent_directory(&target);
    if is_descriptor_or_proc_path(&target) || !directory.is_dir() {
        return None;
    }
    let directory = File::open(directory).ok()?;

    let start = Instant::now();
    while start.elapsed() < MAX_WAIT {
        match directory.try_lock() {
            Ok(()) => return Some(directory),
            Err(TryLockError::WouldBlock) => thread::sleep(POLL_INTERVAL),
            Err(TryLockError::Error(_)) => return None,
        }
    }
    report_warning(&format!(
        "warning: {path} is written although another program has locked its directory; if that program writes the \
         file too, one change may be lost"
    ));
    None
}
