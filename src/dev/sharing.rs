//! How programs share the HSMs of a kept cluster: one runs them, the others find them and tell it that they use them.
//!
//! While they run, `dev.json` in the cluster's folder has the addresses of their sockets, in order. Locks say the rest, as
//! the system releases those of a program that is killed. Where a file system has no locks, the HSMs end with the program
//! that runs them.

use std::fs::{self, File, TryLockError};
use std::io;
use std::net::SocketAddr;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use hsmd::storage::directory::CONFIG;

const SOCKETS: &str = "dev.json";

/// Says where the HSMs are.
pub(super) fn write_sockets(folder: &Path, sockets: &[SocketAddr]) -> io::Result<()> {
    let written = tempfile::NamedTempFile::new_in(folder)?;
    serde_json::to_writer(&written, sockets)?;
    // Renamed when complete, so that nobody reads half of it. A temporary file is 0600, and so is this.
    written.persist(folder.join(SOCKETS)).map_err(|error| error.error)?;
    Ok(())
}

/// Where the HSMs are, or were: a program that is killed leaves its file behind.
pub(super) fn read_sockets(folder: &Path) -> Vec<SocketAddr> {
    let sockets = files::read(folder.join(SOCKETS), files::limit::CONFIG).ok();
    sockets.and_then(|sockets| serde_json::from_slice(&sockets).ok()).unwrap_or_default()
}

pub(super) fn remove_sockets(folder: &Path) {
    // If the file stays, it does no harm: whoever reads it finds nobody at the addresses.
    let _ = fs::remove_file(folder.join(SOCKETS));
}

/// Says that this program uses HSMs that another one runs, until the file is dropped.
pub(super) fn borrow(folder: &Path) -> io::Result<File> {
    let config = File::open(folder.join(CONFIG))?;
    let _ = config.lock_shared();
    Ok(config)
}

/// Whether other programs use the HSMs that this one runs.
pub(super) fn are_borrowed(folder: &Path) -> bool {
    let config = File::open(folder.join(CONFIG));
    config.is_ok_and(|config| matches!(config.try_lock(), Err(TryLockError::WouldBlock)))
}

/// Lets one program at a time start, join or stop the HSMs of a folder, until the file is dropped.
pub(super) fn take_turn(folder: &Path) -> io::Result<File> {
    let turn = File::open(folder)?;
    let _ = turn.lock();
    Ok(turn)
}

/// Restores the permissions of an HSM's directory, which git does not keep.
pub(super) fn make_private(hsm: &Path) -> io::Result<()> {
    let files = fs::read_dir(hsm)?.map(|entry| Ok(entry?.path())).collect::<io::Result<Vec<_>>>()?;
    for path in files.into_iter().chain([hsm.to_owned()]).filter(|path| !path.is_symlink()) {
        let mode = fs::metadata(&path)?.permissions().mode();
        if mode & 0o077 != 0 {
            fs::set_permissions(&path, fs::Permissions::from_mode(mode & 0o700))?;
        }
    }
    Ok(())
}
