//! Finds out whether an HSM runs, and in which process, for `hsmd start` and `hsmd stop`.
//!
//! A running HSM has locked its store, and listens on its control socket. The lock comes first and goes last, so an HSM
//! that is starting or stopping has only the lock.

use std::fs::{File, TryLockError};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use std::{io, panic, thread};

use files::os_error_text;
use hsmd::serving::control::{self, ControlRequest};
use hsmd::serving::daemon::DaemonInfo;
use hsmd::serving::socket::is_served;
use hsmd::storage::directory::{KEY, STORE};

const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// How long a store may be locked without a socket. A stopping HSM takes up to five seconds to finish its requests.
const LOCK_TIMEOUT: Duration = Duration::from_secs(10);

/// The reason why an HSM can be neither started nor stopped.
#[derive(Debug, thiserror::Error)]
pub(super) enum ControlError {
    #[error(
        "{}: served by `hsmd service`, `hsmd exec` or a console's --dev-dir; such a program controls its own HSMs, and \
         they stop when it ends",
        .0.display()
    )]
    InOtherProgram(PathBuf),
    #[error(
        "{}: its store is locked by a process without a control socket, such as a waiting `hsmd zeroize`",
        .0.display()
    )]
    Locked(PathBuf),
    #[error("{}: {}", .0.display(), os_error_text(.1))]
    Unreachable(PathBuf, io::Error),
}

/// Returns the `hsmd run` that serves an HSM, or `None` if the HSM is stopped. If the HSM is starting or stopping, this
/// waits for the result.
pub(super) fn find_daemon(hsm: &Path) -> Result<Option<DaemonInfo>, ControlError> {
    let deadline = Instant::now() + LOCK_TIMEOUT;
    loop {
        match control::request::<Option<DaemonInfo>>(hsm, &ControlRequest::DescribeDaemon) {
            Ok(Some(Some(daemon))) => return Ok(Some(daemon)),
            Ok(Some(None)) => return Err(ControlError::InOtherProgram(hsm.to_owned())),
            Ok(None) if !is_locked(hsm) => return Ok(None),
            Ok(None) if Instant::now() > deadline => return Err(ControlError::Locked(hsm.to_owned())),
            Ok(None) => {}
            Err(error) if is_stopped_despite(&error, hsm) => return Ok(None),
            // A daemon that has just begun to stop closes the connection without a response.
            Err(error) if error.kind() == io::ErrorKind::InvalidData && Instant::now() < deadline => {}
            Err(error) => return Err(ControlError::Unreachable(hsm.to_owned(), error)),
        }
        thread::sleep(POLL_INTERVAL);
    }
}

/// Waits until an HSM has neither a socket nor a locked store. Returns `false` if the deadline passes first.
pub(super) fn wait_until_stopped(hsm: &Path, deadline: Instant) -> bool {
    while is_served(hsm).unwrap_or_else(|error| !is_stopped_despite(&error, hsm)) || is_locked(hsm) {
        if Instant::now() > deadline {
            return false;
        }
        thread::sleep(POLL_INTERVAL);
    }
    true
}

/// Waits until no other `hsmd start` is starting this HSM, and keeps later ones waiting until the result is dropped.
/// Returns `None` if the wait takes too long, or the file system has no locks.
///
/// If two starts each made a process, the second process would wait for the store. It would then bring the HSM back
/// right after a `hsmd stop`.
pub(super) fn take_turn_to_start(hsm: &Path) -> Option<File> {
    // The lock is on a file that nothing else locks. The HSM locks its store, and the caller may have locked its directory.
    let file = open_regular(&hsm.join(KEY))?;
    let deadline = Instant::now() + LOCK_TIMEOUT;
    loop {
        match file.try_lock() {
            Ok(()) => return Some(file),
            Err(TryLockError::WouldBlock) if Instant::now() < deadline => thread::sleep(POLL_INTERVAL),
            Err(_) => return None,
        }
    }
}

/// Returns whether an HSM is stopped although this error has kept its socket from being tried. For example, a killed
/// daemon of root leaves a socket to which the HSM's owner cannot connect.
fn is_stopped_despite(error: &io::Error, hsm: &Path) -> bool {
    match error.kind() {
        io::ErrorKind::NotADirectory => true,
        io::ErrorKind::PermissionDenied => matches!(probe_store_lock(hsm), Some(Ok(()))),
        _ => false,
    }
}

/// Returns whether a process has locked an HSM's store.
pub(super) fn is_locked(hsm: &Path) -> bool {
    matches!(probe_store_lock(hsm), Some(Err(TryLockError::WouldBlock)))
}

/// Tries to lock an HSM's store for a moment. Returns `None` if the store cannot be opened.
fn probe_store_lock(hsm: &Path) -> Option<Result<(), TryLockError>> {
    // The lock is shared, so that two commands that ask at once do not take each other for the HSM.
    open_regular(&hsm.join(STORE)).map(|store| store.try_lock_shared())
}

/// Opens a file to lock it. Opening a named pipe would block, so anything but a regular file gives `None`.
fn open_regular(path: &Path) -> Option<File> {
    if path.is_file() { File::open(path).ok() } else { None }
}

/// Calls `work` for all HSMs at once, so that an HSM that does not respond delays no other. Keeps their order.
pub(super) fn in_parallel<H: Send, R: Send>(
    hsms: impl IntoIterator<Item = H>,
    work: impl Fn(H) -> R + Sync,
) -> Vec<R> {
    let work = &work;
    thread::scope(|scope| {
        let threads: Vec<_> = hsms.into_iter().map(|hsm| scope.spawn(move || work(hsm))).collect();
        threads
            .into_iter()
            .map(|thread| thread.join().unwrap_or_else(|it| panic::resume_unwind(it)))
            .collect()
    })
}
