//! Replaces a file, so that it is either old or new, and keeps its owner, links and mode.
//!
//! The new content is written beside the file, and renamed over it. Where that is impossible, or would change more than
//! the content, the file is overwritten in place.

use std::fs::{self, File, Metadata, OpenOptions, Permissions};
use std::io::{self, Read, Write};
use std::os::fd::BorrowedFd;
use std::os::unix::fs::{FileExt, MetadataExt, OpenOptionsExt, PermissionsExt, fchown};
use std::path::{Path, PathBuf};

use rustix::fs::{Access, OFlags, access, getxattr};
use rustix::io::Errno;
use tempfile::NamedTempFile;
use zeroize::Zeroizing;

use crate::standard_stream::{self, is_open_file, resolve_links};
use crate::{Readers, parent_directory, read_regular};

/// Creates or replaces a file that belongs to the program, such as a transcript. It follows any symbolic link, and ignores
/// the thread's [`Protection`](crate::Protection). Commands use [`write`](crate::write()).
///
/// # Errors
///
/// Fails if the file cannot be written, or is read-only. It then has its old content.
pub fn replace(path: impl AsRef<Path>, content: &[u8], readers: Readers) -> io::Result<()> {
    check_writable(path.as_ref())?;
    StagedFile::new(path.as_ref(), content, readers)?.commit()
}

/// Like [`replace`], for a report that other users' jobs may replace: only the umask limits the mode of a new file.
///
/// # Errors
///
/// Fails if the file cannot be written, or is read-only. It then has its old content.
pub fn replace_report(path: &Path, content: &[u8]) -> io::Result<()> {
    let target = resolve_links(path)?;
    check_writable(&target)?;
    StagedFile::at(target, content, Readers::Everybody, REPORT_MODE)?.commit()
}

/// A rename would also replace a file that its owner has made read-only.
pub(crate) fn check_writable(path: &Path) -> io::Result<()> {
    // An open descriptor needs no permission, and may be another user's, as under sudo.
    if standard_stream::named_by(path).is_some() {
        return Ok(());
    }
    match access(path, Access::WRITE_OK) {
        Ok(()) | Err(Errno::NOENT) => Ok(()),
        // The cause must not depend on who asks: a transcript that root has recorded also runs for others.
        Err(_) if path.is_dir() => Err(Errno::ISDIR.into()),
        Err(error) => Err(error.into()),
    }
}

/// The new content of a file. Dropping it leaves the file as it is.
pub struct StagedFile {
    target: PathBuf,
    content: Zeroizing<Vec<u8>>,
    readers: Readers,
    method: Method,
}

enum Method {
    Rename(NamedTempFile),
    Overwrite,
    /// The target is a pipe, a device or one of this process's other open files.
    Stream,
    /// The target is standard output or standard error.
    Descriptor(BorrowedFd<'static>),
}

/// The modes of new files, before the umask.
pub(crate) const NEW_MODE: u32 = 0o644;
const REPORT_MODE: u32 = 0o666;
const SECRET_MODE: u32 = 0o600;

/// Refuses a link that has appeared since the path was resolved: somebody else has planted it.
const NO_LINK: i32 = OFlags::NOFOLLOW.bits().cast_signed();

impl StagedFile {
    /// Prepares to replace the file that `path` leads to.
    ///
    /// # Errors
    ///
    /// Fails if neither the file nor its directory can be written, or if the disk is full.
    pub fn new(path: &Path, content: &[u8], readers: Readers) -> io::Result<Self> {
        Self::at(resolve_links(path)?, content, readers, NEW_MODE)
    }

    /// Like [`new`](Self::new), for a path whose links have been resolved. `mode` is that of a new file without a secret.
    pub(crate) fn at(target: PathBuf, content: &[u8], readers: Readers, mode: u32) -> io::Result<Self> {
        let method = match fs::symlink_metadata(&target) {
            _ if let Some(descriptor) = standard_stream::named_by(&target) => Method::Descriptor(descriptor),
            Ok(old) if old.is_file() => method_for(&target, &old, content, readers)?,
            Ok(_) => Method::Stream,
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
            Err(_) => {
                let mode = if readers == Readers::Owner { SECRET_MODE } else { mode };
                Method::Rename(write_beside(&target, content, mode)?)
            }
        };
        Ok(Self { target, content: Zeroizing::new(content.to_vec()), readers, method })
    }

    /// Returns whether the content goes to a pipe, a device or an open file, where it replaces nothing that could be kept.
    pub(crate) fn is_stream(&self) -> bool {
        matches!(self.method, Method::Stream | Method::Descriptor(_))
    }

    /// Returns whether the old file has the new content already.
    pub(crate) fn is_unchanged(&self) -> bool {
        let old = read_regular(&self.target, self.content.len() as u64);
        old.is_ok_and(|old| Zeroizing::new(old) == self.content)
    }

    /// Gives the old file the mode that the new one would have. Its content and modification time stay.
    pub(crate) fn commit_mode(self) -> io::Result<()> {
        restrict(&OpenOptions::new().read(true).custom_flags(NO_LINK).open(&self.target)?, self.readers)
    }

    /// Keeps the old file, with its owner, mode and modification time, under the first unused name. `name` makes one from
    /// the file's path and a number, which is empty at first.
    ///
    /// # Errors
    ///
    /// Fails if there is no old file, or its directory cannot be written.
    pub fn back_up(&self, name: impl Fn(&Path, &str) -> PathBuf) -> io::Result<PathBuf> {
        let old = File::open(&self.target)?;
        let metadata = old.metadata()?;
        let mut copy = write_beside(&self.target, &old, SECRET_MODE)?;
        // A copy that looked new would not be kept in its turn. Some file systems cannot set the time.
        let _ = metadata.modified().and_then(|time| copy.as_file().set_modified(time));
        // Only root can give a file away. Anyone else owns the copy.
        let _ = imitate(copy.as_file(), &metadata, Readers::Everybody);
        for count in 1_u32.. {
            let name = name(&self.target, &if count == 1 { String::new() } else { count.to_string() });
            match copy.persist_noclobber(&name) {
                Ok(_) => return Ok(name),
                Err(error) if error.error.kind() == io::ErrorKind::AlreadyExists => copy = error.file,
                Err(error) => return Err(error.error),
            }
        }
        Err(io::ErrorKind::AlreadyExists.into())
    }

    /// Gives the file its new content, durably.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be written.
    pub fn commit(self) -> io::Result<()> {
        let Self { target, content, readers, method } = self;
        match method {
            Method::Rename(new) => match new.persist(&target).map_err(|error| error.error) {
                Ok(_) => sync_directory(parent_directory(&target)),
                // A file that is mounted into a container cannot be renamed over.
                Err(error) if is_forbidden(&error) && target.is_file() => {
                    overwrite(&target, &content, readers)
                }
                Err(error) => Err(error),
            },
            Method::Overwrite => overwrite(&target, &content, readers),
            Method::Stream => {
                let mut options = OpenOptions::new();
                if !is_open_file(&target) {
                    options.custom_flags(NO_LINK);
                }
                let mut file = options.write(true).truncate(true).open(&target)?;
                restrict(&file, readers)?;
                file.write_all(&content)
            }
            Method::Descriptor(descriptor) => {
                restrict(&descriptor.try_clone_to_owned()?.into(), readers)?;
                standard_stream::write_all(descriptor, &content)
            }
        }
    }
}

fn method_for(target: &Path, old: &Metadata, content: &[u8], readers: Readers) -> io::Result<Method> {
    let is_writable = access(target, Access::WRITE_OK).is_ok();
    let new = match write_beside(target, content, SECRET_MODE) {
        Err(error) if is_writable && is_forbidden(&error) => return Ok(Method::Overwrite),
        new => new?,
    };
    let has_acl = getxattr(target, "system.posix_acl_access", &mut [0_u8; 0]).is_ok();
    let is_equivalent = imitate(new.as_file(), old, readers).is_ok() && old.nlink() == 1 && !has_acl;
    Ok(if is_equivalent || !is_writable { Method::Rename(new) } else { Method::Overwrite })
}

fn is_forbidden(error: &io::Error) -> bool {
    use io::ErrorKind::{CrossesDevices, PermissionDenied, ReadOnlyFilesystem, ResourceBusy};
    matches!(error.kind(), PermissionDenied | ReadOnlyFilesystem | ResourceBusy | CrossesDevices)
}

/// Writes a temporary file in the target's directory, because a rename is atomic only within one file system.
fn write_beside(target: &Path, mut content: impl Read, mode: u32) -> io::Result<NamedTempFile> {
    // The errors of `tempfile`'s own functions would name the temporary file.
    let create = |path: &Path| OpenOptions::new().write(true).create_new(true).mode(mode).open(path);
    let mut file = tempfile::Builder::new().make_in(parent_directory(target), create)?;
    io::copy(&mut content, file.as_file_mut())?;
    // Otherwise a power failure could leave an empty file under the final name.
    file.as_file().sync_all()?;
    Ok(file)
}

/// Gives a new file the old one's owner and, unless it holds a secret, its mode.
fn imitate(new: &File, old: &Metadata, readers: Readers) -> io::Result<()> {
    let owned = fchown(new, Some(old.uid()), Some(old.gid()));
    // The mode comes last, because a change of owner clears some of its bits.
    if readers == Readers::Everybody {
        new.set_permissions(old.permissions())?;
    }
    owned
}

/// Overwrites a file in place. It is not truncated first, so that a full disk still has room for the old content.
fn overwrite(target: &Path, content: &[u8], readers: Readers) -> io::Result<()> {
    let file = OpenOptions::new().write(true).custom_flags(NO_LINK).open(target)?;
    restrict(&file, readers)?;
    let length = file.metadata()?.len();
    let mut old = Zeroizing::new(Vec::with_capacity(content.len()));
    // A file that may only be written cannot be restored.
    let _ = File::open(target).and_then(|file| file.take(content.len() as u64).read_to_end(&mut old));
    if let Err(error) = file.write_all_at(content, 0).and_then(|()| file.sync_all()) {
        // If this fails too, the first error is the one to report.
        let _ = file.set_len(length).and_then(|()| file.write_all_at(&old, 0));
        return Err(error);
    }
    file.set_len(content.len() as u64)?;
    file.sync_all()
}

fn restrict(file: &File, readers: Readers) -> io::Result<()> {
    // A device, such as /dev/null, is everybody's.
    if readers == Readers::Owner && file.metadata()?.is_file() {
        file.set_permissions(Permissions::from_mode(SECRET_MODE))?;
    }
    Ok(())
}

/// Makes a rename durable. Some directories cannot be opened, and some file systems cannot sync one.
fn sync_directory(directory: &Path) -> io::Result<()> {
    use io::ErrorKind::{InvalidInput, PermissionDenied, Unsupported};
    match File::open(directory).and_then(|directory| directory.sync_all()) {
        Err(error) if matches!(error.kind(), PermissionDenied | InvalidInput | Unsupported) => Ok(()),
        synced => synced,
    }
}
