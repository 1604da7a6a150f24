//! Notices that a store's open file is no longer the file that the HSM's next start would open.
//!
//! That is so if the file is deleted, or if its name leads to another file. A file that was only renamed may get its
//! name back, and a renamed directory takes the name along, so neither of those counts.

use std::fs::File;
use std::io;
use std::path::{self, Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};

use rustix::fs::{AtFlags, Stat, fstat, stat, statat};
use rustix::io::Errno;

use crate::storage::private_files::parent;

/// The name under which a store's file was opened.
#[derive(Debug)]
pub(super) struct StoreName {
    /// The directory in which the file was opened, under whatever name that has now.
    pub(super) directory: File,
    /// The absolute path of the file when it was opened.
    path: PathBuf,
    /// The file's status when it was opened.
    opened: Stat,
    /// Some file systems give a name and its open file different inode numbers, so that a replacement cannot be noticed.
    identifies_files: bool,
    /// Whether the name was ever seen to have left the file. Changes are refused from then on, whatever happens later.
    was_seen_to_leave: AtomicBool,
}

impl StoreName {
    /// `file` has just been opened at `path`.
    pub(super) fn new(file: &File, path: &Path) -> io::Result<Self> {
        let opened = fstat(file)?;
        Ok(Self {
            directory: File::open(parent(path))?,
            path: path::absolute(path)?,
            identifies_files: stat(path).is_ok_and(|named| is_same_file(&named, &opened)),
            opened,
            was_seen_to_leave: AtomicBool::new(false),
        })
    }

    /// Returns whether `file` has been deleted or replaced. If the system cannot tell, the answer is no.
    ///
    /// Every commit calls this function, so it makes only one system call while the name leads to the file.
    pub(super) fn has_left(&self, file: &File) -> bool {
        let named = self.look_up().ok().filter(|_| self.identifies_files);
        let is_in_place = named.is_some_and(|named| is_same_file(&named, &self.opened));

        // The file is examined anew, because an overlay file system may have given it another inode number.
        if !is_in_place && let Ok(own) = fstat(file) {
            let is_replaced = named.is_some_and(|named| !is_same_file(&named, &own));
            // Some file systems report 0 links for every file.
            let is_deleted = own.st_nlink == 0 && self.opened.st_nlink > 0;
            if is_replaced || is_deleted {
                self.was_seen_to_leave.store(true, Ordering::Relaxed);
            }
        }
        self.was_seen_to_leave.load(Ordering::Relaxed)
    }

    /// Returns the status of the file that has the name now.
    fn look_up(&self) -> Result<Stat, Errno> {
        match statat(&self.directory, self.path.file_name().unwrap_or_default(), AtFlags::empty()) {
            // The whole directory may have been deleted, and another put in its place. On fuse-overlayfs, the file's
            // count of links does not show that.
            Err(Errno::NOENT) => stat(&self.path),
            result => result,
        }
    }
}

fn is_same_file(one: &Stat, other: &Stat) -> bool {
    (one.st_dev, one.st_ino) == (other.st_dev, other.st_ino)
}
