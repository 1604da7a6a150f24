//! Gives what root adds to a cluster to the user who runs its HSMs, which could not read it otherwise.
//!
//! That user can rename what is in the cluster's directories, so owners are changed only through open files.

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

/// The user and the group that new files get. Only root can give files away, so for others this changes nothing.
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

    /// Works like [`replace`], but a new file gets this owner. An existing one keeps its own.
    pub(crate) fn replace(self, path: &Path, bytes: &[u8]) -> Result<(), WriteError> {
        if self.0.is_none() || path.symlink_metadata().is_ok() {
            return replace(path, bytes);
        }
        self.create(path, bytes).map_err(|error| WriteError::Unwritable(path.to_owned(), error))
    }

    /// Gives away a file, or a directory of files, that this process has just created. A failure is only a warning.
    pub(crate) fn give(self, path: &Path) {
        if self.0.is_some() {
            warn_on_failure(path, self.try_to_give(path));
        }
    }

    fn create(self, path: &Path, bytes: &[u8]) -> io::Result<()> {
        let directory = path.with_file_name(".");
        let mut new = NamedTempFile::new_in(&directory)?;
        new.write_all(bytes)?;
        warn_on_failure(path, self.change_owner(new.as_file()));

        new.as_file().sync_all()?;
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

        // A directory comes last, because its new owner can replace its entries.
        self.change_owner(&created)
    }

    fn change_owner(self, file: &File) -> io::Result<()> {
        fchown(file, self.0.map(|(user, _)| user), self.0.map(|(_, group)| group))
    }
}

/// Refuses a symbolic or a hard link, which this process cannot have created.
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
