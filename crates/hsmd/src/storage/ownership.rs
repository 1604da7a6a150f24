//! Changes the owner of the files that root adds to a cluster's directory.
//!
//! Root may run a command on a cluster whose HSMs run as another user. That user could not read the private files that
//! root creates, so this module makes the user their owner.
//!
//! That user can also rename the entries of the cluster's directories, and so could put a link to any other file in
//! place of a new file. An owner is therefore changed only through an open file, never through a path.

use std::fs::{self, File};
use std::io::{self, Write};
use std::os::fd::AsFd;
use std::os::unix::fs::{MetadataExt, fchown};
use std::path::Path;

use rustix::fs::{CWD, Mode, OFlags, openat};
use rustix::process::geteuid;
use tempfile::NamedTempFile;

use super::private_files::{WriteError, replace};
use files::os_error_text;

/// The user ID and the group ID that new files get, or `None` to leave their owner unchanged. Only root can change the
/// owner of a file, so this is `None` in the process of any other user.
#[derive(Clone, Copy)]
pub(crate) struct HsmOwner(Option<(u32, u32)>);

impl HsmOwner {
    /// Returns the owner of an existing HSM directory.
    pub(crate) fn of(hsm: &Path) -> Self {
        match fs::metadata(hsm) {
            Ok(directory) if geteuid().is_root() => Self(Some((directory.uid(), directory.gid()))),
            Ok(_) | Err(_) => Self(None),
        }
    }

    /// Works like [`replace`], but a new file gets this owner. An existing file keeps its owner.
    pub(crate) fn replace(self, path: &Path, bytes: &[u8]) -> Result<(), WriteError> {
        if self.0.is_none() || path.symlink_metadata().is_ok() {
            return replace(path, bytes);
        }
        self.create(path, bytes).map_err(|error| WriteError::Unwritable(path.to_owned(), error))
    }

    /// Sets this owner on a file, or on a directory and its files, that this process has just created. A failure is
    /// only logged as a warning.
    pub(crate) fn give(self, path: &Path) {
        if self.0.is_some() {
            warn_on_failure(path, self.try_to_give(path));
        }
    }

    /// Creates a file atomically and durably. The file has this owner before it gets its final name.
    fn create(self, path: &Path, bytes: &[u8]) -> io::Result<()> {
        let directory = path.with_file_name(".");
        let mut new = NamedTempFile::new_in(&directory)?;
        new.write_all(bytes)?;
        warn_on_failure(path, self.change_owner(new.as_file()));

        new.as_file().sync_all()?;
        // Loses nothing: the caller has found no file at this path.
        new.persist(path)?;
        File::open(directory)?.sync_all()
    }

    fn try_to_give(self, path: &Path) -> io::Result<()> {
        let created = open_without_link(CWD, path)?;
        if created.metadata()?.is_dir() {
            for entry in fs::read_dir(path)? {
                self.change_owner(&open_without_link(&created, entry?.file_name().as_ref())?)?;
            }
        }

        // Change a directory's owner last, because the new owner could replace entries that are still to be changed.
        self.change_owner(&created)
    }

    pub(super) fn change_owner(self, file: &File) -> io::Result<()> {
        fchown(file, self.0.map(|(user, _)| user), self.0.map(|(_, group)| group))
    }
}

/// Opens a file or directory that this process has just created. Refuses a symbolic link, and a file with several hard
/// links: this process creates no links, so someone else must have put the link there.
fn open_without_link(directory: impl AsFd, path: &Path) -> io::Result<File> {
    let flags = OFlags::NOFOLLOW | OFlags::NONBLOCK | OFlags::CLOEXEC;
    let file = File::from(openat(directory, path, flags, Mode::empty())?);
    let metadata = file.metadata()?;
    if metadata.is_dir() || metadata.nlink() == 1 {
        Ok(file)
    } else {
        Err(io::ErrorKind::TooManyLinks.into())
    }
}

fn warn_on_failure(path: &Path, result: io::Result<()>) {
    if let Err(error) = result {
        tracing::warn!(
            "{}: new files here still belong to root: {}; use chown to give them to the user who runs the HSMs",
            path.parent().unwrap_or(path).display(),
            os_error_text(&error)
        );
    }
}
