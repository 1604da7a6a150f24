//! The file to which an HSM writes its log if it runs in the background.

use std::fs::{File, Permissions};
use std::io;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::Path;

use rustix::fs::{Mode, OFlags, open};
use rustix::io::Errno;

use super::ownership::HsmOwner;

/// The name of the log in an HSM's directory.
pub const LOG_FILE: &str = "hsmd.log";

/// Opens or creates the log in an HSM's directory, to append to it. Only the directory's owner can read the log.
///
/// # Errors
///
/// Fails if the log cannot be written, or is a link or a special file. Root may start another user's HSM, and a link
/// would let that user choose which file root writes to.
pub fn open_log_file(hsm: &Path) -> io::Result<File> {
    // Without `NONBLOCK`, opening a named pipe would wait for a reader.
    let flags = OFlags::WRONLY
        | OFlags::APPEND
        | OFlags::CREATE
        | OFlags::NOFOLLOW
        | OFlags::NONBLOCK
        | OFlags::CLOEXEC;
    let log = match open(hsm.join(LOG_FILE), flags, Mode::RUSR | Mode::WUSR) {
        Err(Errno::LOOP) => return Err(io::Error::other("a symbolic link")),
        opened => File::from(opened?),
    };
    let metadata = log.metadata()?;
    if !metadata.is_file() || metadata.nlink() != 1 {
        return Err(io::Error::other("a hard link, or not a regular file"));
    }

    log.set_permissions(Permissions::from_mode(0o600))?;
    HsmOwner::of(hsm).change_owner(&log)?;
    Ok(log)
}
