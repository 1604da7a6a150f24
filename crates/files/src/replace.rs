//! Replaces a file's content, atomically where possible. The file keeps its links and its [`Attributes`].
//!
//! The new content is written to a temporary file in the same directory, which is then renamed over the old file. Where
//! that is impossible, or would change more than the content, the file is overwritten in place, which is not atomic.

use std::fs::{self, File, Metadata, OpenOptions, Permissions};
use std::io::{self, Read, Write};
use std::os::fd::BorrowedFd;
use std::os::unix::fs::{FileExt, MetadataExt, OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};

use rustix::fs::{Access, OFlags, access};
use rustix::io::Errno;
use tempfile::NamedTempFile;
use zeroize::Zeroizing;

use crate::attributes::Attributes;
use crate::standard_stream::{self, is_descriptor_or_proc_path, resolve_links};
use crate::{Readers, parent_directory, read_regular};

/// Creates or replaces a file that the program itself produces, such as a transcript of a session. This function
/// follows any symbolic link, and ignores the thread's [`Protection`](crate::Protection). For a file that a command
/// names, use [`write`](crate::write()).
///
/// # Errors
///
/// Fails if the file cannot be written, or is read-only. The file then still has its old content.
pub fn replace(path: impl AsRef<Path>, content: &[u8], readers: Readers) -> io::Result<()> {
    check_writable(path.as_ref())?;
    StagedFile::new(path.as_ref(), content, readers)?.commit()
}

/// Like [`replace`], but for a report that jobs of other users may have to replace later. A new file is therefore
/// writable by everybody, as far as the umask allows.
///
/// # Errors
///
/// Fails if the file cannot be written, or is read-only. The file then still has its old content.
pub fn replace_report(path: &Path, content: &[u8]) -> io::Result<()> {
    let target = resolve_links(path)?;
    check_writable(&target)?;
    StagedFile::at(target, content, Readers::Everybody, REPORT_MODE)?.commit()
}

/// Fails if a file exists and may not be written. A rename needs no permission on the file that it replaces, so without
/// this check a read-only file would be replaced too.
pub(crate) fn check_writable(path: &Path) -> io::Result<()> {
    // Standard output and standard error are already open, so they need no permission. They may even belong to another
    // user, as under sudo.
    if standard_stream::output_named_by(path).is_some() {
        return Ok(());
    }
    match access(path, Access::WRITE_OK) {
        Ok(()) | Err(Errno::NOENT) => Ok(()),
        // For a directory, root passes this check and gets `EISDIR` later, whereas another user may get `EACCES` here.
        // Report `EISDIR` to everybody, so that a session that root has recorded prints the same message for other
        // users.
        Err(_) if path.is_dir() => Err(Errno::ISDIR.into()),
        Err(error) => Err(error.into()),
    }
}

/// The new content of a file, ready to be [committed](Self::commit). Dropping this value leaves the file as it is.
pub struct StagedFile {
    target: PathBuf,
    content: Zeroizing<Vec<u8>>,
    readers: Readers,
    method: Method,
}

/// How the new content gets into the target.
enum Method {
    /// This temporary file already has the new content, and is renamed over the target.
    Rename(NamedTempFile),
    /// The target is overwritten in place.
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

/// The flag that makes `open` refuse a symbolic link. The target's links have already been resolved, so if it is a link
/// now, somebody else has planted that link.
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

    /// Like [`new`](Self::new), for a path whose links have been resolved. `mode` applies only if the file does not
    /// exist yet and `readers` is [`Readers::Everybody`].
    pub(crate) fn at(target: PathBuf, content: &[u8], readers: Readers, mode: u32) -> io::Result<Self> {
        let method = match fs::symlink_metadata(&target) {
            _ if let Some(descriptor) = standard_stream::output_named_by(&target) => {
                Method::Descriptor(descriptor)
            }
            Ok(old) if old.is_file() => choose_method(&target, &old, content, readers)?,
            Ok(_) => Method::Stream,
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
            Err(_) => {
                let mode = if readers == Readers::Owner { SECRET_MODE } else { mode };
                Method::Rename(write_beside(&target, content, mode)?)
            }
        };
        Ok(Self { target, content: Zeroizing::new(content.to_vec()), readers, method })
    }

    /// Returns whether the content goes to a pipe, a device or an open descriptor. There is then no old file to back
    /// up.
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
        let file = OpenOptions::new().read(true).custom_flags(NO_LINK).open(self.target)?;
        restrict_if_secret(&file, self.readers)
    }

    /// Copies the old file, with its attributes and its modification time, to the first unused name, and returns that
    /// name. The function `name` builds each candidate from the file's path and a number, which is `""`, then `"2"`,
    /// `"3"` and so on. The copy gets a narrower mode if the same mode would let more users read it.
    ///
    /// # Errors
    ///
    /// Fails if there is no old file, or its directory cannot be written.
    pub fn back_up(&self, name: impl Fn(&Path, &str) -> PathBuf) -> io::Result<PathBuf> {
        back_up(&self.target, name)
    }

    /// Gives the file its new content, durably.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be written.
    pub fn commit(self) -> io::Result<()> {
        let Self { target, content, readers, method } = self;
        match method {
            // Loses nothing: the caller has staged this content in order to replace the target.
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
                // A path such as `/dev/fd/3` is itself a link, which must be followed.
                if !is_descriptor_or_proc_path(&target) {
                    options.custom_flags(NO_LINK);
                }
                let mut file = options.write(true).truncate(true).open(&target)?;
                restrict_if_secret(&file, readers)?;
                file.write_all(&content)
            }
            Method::Descriptor(descriptor) => {
                restrict_if_secret(&descriptor.try_clone_to_owned()?.into(), readers)?;
                standard_stream::write_all(descriptor, &content)
            }
        }
    }
}

/// Does the work of [`StagedFile::back_up`], for a path whose links have been resolved.
pub(crate) fn back_up(target: &Path, name: impl Fn(&Path, &str) -> PathBuf) -> io::Result<PathBuf> {
    let source = File::open(target)?;
    let attributes = Attributes::of(target)?;
    let mut copy = write_beside(target, &source, SECRET_MODE)?;
    // A `Protection` may keep only key files with an old modification time. The copy needs the old time too, so
    // that it is kept if a command later overwrites it. Some file systems cannot set the time, so an error is
    // ignored.
    let _ = source.metadata()?.modified().and_then(|time| copy.as_file().set_modified(time));
    attributes.give_to(copy.as_file(), copy.path());
    for count in 1_u32.. {
        let name = name(target, &if count == 1 { String::new() } else { count.to_string() });
        match copy.persist_noclobber(&name) {
            Ok(_) => return Ok(name),
            Err(error) if error.error.kind() == io::ErrorKind::AlreadyExists => copy = error.file,
            Err(error) => return Err(error.error),
        }
    }
    Err(io::ErrorKind::AlreadyExists.into())
}

/// Chooses how to replace an existing regular file. A rename is preferred, because it is atomic.
fn choose_method(target: &Path, old: &Metadata, content: &[u8], readers: Readers) -> io::Result<Method> {
    let is_writable = access(target, Access::WRITE_OK).is_ok();
    let new = match write_beside(target, content, SECRET_MODE) {
        // The directory does not accept a temporary file, but the target itself can be written.
        Err(error) if is_writable && is_forbidden(&error) => return Ok(Method::Overwrite),
        new => new?,
    };
    let mut attributes = Attributes::of(target)?;
    if readers == Readers::Owner {
        attributes.mode = SECRET_MODE;
        attributes.acl = None;
    }
    // A rename would lose the old file's other hard links, and whatever the new file cannot be given. In these cases,
    // the file is overwritten in place, provided that it can be written.
    let rename_loses_nothing = attributes.give_to(new.as_file(), new.path()) && old.nlink() == 1;
    Ok(if rename_loses_nothing || !is_writable { Method::Rename(new) } else { Method::Overwrite })
}

pub(crate) fn is_forbidden(error: &io::Error) -> bool {
    use io::ErrorKind::{CrossesDevices, PermissionDenied, ReadOnlyFilesystem, ResourceBusy};
    matches!(error.kind(), PermissionDenied | ReadOnlyFilesystem | ResourceBusy | CrossesDevices)
}

/// Writes a temporary file in the target's directory, because a rename is atomic only within one file system.
fn write_beside(target: &Path, mut content: impl Read, mode: u32) -> io::Result<NamedTempFile> {
    // The file is opened by this closure, because the errors of `tempfile`'s own functions would name the temporary
    // file.
    let create = |path: &Path| OpenOptions::new().write(true).create_new(true).mode(mode).open(path);
    let mut file = tempfile::Builder::new().make_in(parent_directory(target), create)?;
    io::copy(&mut content, file.as_file_mut())?;
    // Otherwise a power failure could leave an empty file under the final name.
    file.as_file().sync_all()?;
    Ok(file)
}

/// Overwrites a file in place, and tries to restore the old content if that fails. The file is not truncated first, so
/// it keeps its blocks, and the old content still fits even if the disk is full.
fn overwrite(target: &Path, content: &[u8], readers: Readers) -> io::Result<()> {
    let file = OpenOptions::new().write(true).custom_flags(NO_LINK).open(target)?;
    restrict_if_secret(&file, readers)?;
    let old_length = file.metadata()?.len();
    let mut old = Zeroizing::new(Vec::with_capacity(content.len()));
    // Save the bytes that will be overwritten. If the file is write-only, go on without a way to restore them.
    let _ = File::open(target).and_then(|file| file.take(content.len() as u64).read_to_end(&mut old));
    if let Err(error) = file.write_all_at(content, 0).and_then(|()| file.sync_all()) {
        // If restoring fails too, the first error is the one to report.
        let _ = file.set_len(old_length).and_then(|()| file.write_all_at(&old, 0));
        return Err(error);
    }
    file.set_len(content.len() as u64)?;
    file.sync_all()
}

/// Makes a file accessible only to its owner, if it is to hold a secret.
fn restrict_if_secret(file: &File, readers: Readers) -> io::Result<()> {
    // A device, such as /dev/null, is shared by all users, so its mode must not change.
    if readers == Readers::Owner && file.metadata()?.is_file() {
        file.set_permissions(Permissions::from_mode(SECRET_MODE))?;
    }
    Ok(())
}

/// Makes a rename durable. Some directories cannot be opened, and some file systems cannot sync a directory, so these
/// errors are ignored.
fn sync_directory(directory: &Path) -> io::Result<()> {
    use io::ErrorKind::{InvalidInput, PermissionDenied, Unsupported};
    match File::open(directory).and_then(|directory| directory.sync_all()) {
        Err(error) if matches!(error.kind(), PermissionDenied | InvalidInput | Unsupported) => Ok(()),
        synced => synced,
    }
}

#[cfg(test)]
mod tests {
    use std::fs::{self, Permissions};
    use std::os::unix::fs::{PermissionsExt, symlink};

    use rustix::fs::{CWD, Mode, mkfifoat};

    use super::{Readers, StagedFile};

    #[test]
    fn a_file_keeps_its_hard_links_and_becomes_private_for_a_secret() {
        let directory = tempfile::tempdir().unwrap();
        let [file, link] = ["file", "link"].map(|name| directory.path().join(name));
        fs::write(&file, "the old content").unwrap();
        fs::set_permissions(&file, Permissions::from_mode(0o644)).unwrap();
        fs::hard_link(&file, &link).unwrap();

        for (content, readers, mode) in
            [("public", Readers::Everybody, 0o644), ("secret", Readers::Owner, 0o600)]
        {
            StagedFile::new(&file, content.as_bytes(), readers).unwrap().commit().unwrap();

            assert_eq!(fs::read_to_string(&link).unwrap(), content);
            assert_eq!(fs::metadata(&file).unwrap().permissions().mode() & 0o777, mode);
        }
    }

    #[test]
    fn a_link_that_replaces_a_pipe_before_the_commit_is_not_followed() {
        let directory = tempfile::tempdir().unwrap();
        let [pipe, other] = ["pipe", "other"].map(|name| directory.path().join(name));
        fs::write(&other, "precious").unwrap();
        mkfifoat(CWD, &pipe, Mode::RUSR | Mode::WUSR).unwrap();
        let staged = StagedFile::new(&pipe, b"new", Readers::Everybody).unwrap();

        fs::remove_file(&pipe).unwrap();
        symlink(&other, &pipe).unwrap();

        assert!(staged.commit().is_err());
        assert_eq!(fs::read_to_string(&other).unwrap(), "precious");
    }
}
