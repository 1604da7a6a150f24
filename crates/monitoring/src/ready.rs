//! `hsmd wait`: blocks until HSMs accept connections.

use std::io;
use std::path::{Path, PathBuf};
use std::thread;
use std::time::{Duration, Instant};

use files::os_error_text;
use hsmd::serving::socket;
use hsmd::storage::directory::{DirectoryError, hsm_directories};

/// An error waiting for HSMs to start.
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the messages document the variants")]
pub enum WaitError {
    #[error(transparent)]
    Directory(#[from] DirectoryError),
    #[error("{directory}: not running after {1} s; the log of `hsmd run` or `hsmd service` may say why", directory = .0.display())]
    TimedOut(PathBuf, u64),
    #[error("{path}: {error}", path = .0.display(), error = os_error_text(.1))]
    Unreachable(PathBuf, io::Error),
}

const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// How long a service that has only just been started may take to create its directory.
const CREATION_TIMEOUT: Duration = Duration::from_secs(5);

/// Waits until every HSM in a directory is listening. If the directory belongs to `hsmd service`, waits until that API
/// service is listening instead.
///
/// # Errors
///
/// Fails if that takes longer than `limit`, or the directory does not exist.
pub fn wait(dir: &Path, limit: Duration) -> Result<(), WaitError> {
    let start = Instant::now();
    loop {
        let not_running = match hsm_directories(dir) {
            Ok(directories) => first_not_running(&directories)?,
            // The directory has no HSMs, so it may belong to `hsmd service`, whose control socket is directly in it.
            Err(DirectoryError::Foreign(directory)) => first_not_running(&[directory])?,
            Err(DirectoryError::Missing(_)) if start.elapsed() < CREATION_TIMEOUT.min(limit) => {
                Some(dir.to_owned())
            }
            Err(error) => return Err(error.into()),
        };
        let Some(directory) = not_running else { return Ok(()) };
        if start.elapsed() >= limit {
            return Err(WaitError::TimedOut(directory, limit.as_secs()));
        }
        thread::sleep(POLL_INTERVAL);
    }
}

/// Returns the first directory whose control socket is not being served. An HSM creates that socket once it accepts
/// connections.
fn first_not_running(directories: &[PathBuf]) -> Result<Option<PathBuf>, WaitError> {
    for directory in directories {
        let served = socket::is_served(directory);
        if !served.map_err(|error| WaitError::Unreachable(directory.clone(), error))? {
            return Ok(Some(directory.clone()));
        }
    }
    Ok(None)
}
