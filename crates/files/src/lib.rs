//! Reading and writing the files that people name, and what stops them from being written. [`config`] reads the
//! configuration files.

pub mod config;
pub mod limit;
mod line;
mod pem_lines;
mod scratch;
mod space;
mod stream;
mod text;

use std::fs::{self, File, OpenOptions, Permissions};
use std::io::{self, IsTerminal, Read, Write};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};

use rustix::fs::{Access, OFlags, access};
use rustix::io::Errno;
use rustix::process::geteuid;

pub use line::read_line;
pub use pem_lines::pem_lines;
pub use scratch::with_scratch;
pub use space::{UnusualSpace, is_comment};
pub use stream::InUtf8;
pub use text::{Text, read_text, read_text_or_pipe};

/// A file that cannot be read.
#[derive(Debug, thiserror::Error)]
#[error("{}: {reason}", path.display())]
#[expect(missing_docs, reason = "the names say it")]
pub struct UnreadableFile {
    pub path: PathBuf,
    pub reason: Unreadable,
}

impl UnreadableFile {
    /// Whether nothing is there.
    #[must_use]
    pub fn is_missing(&self) -> bool {
        matches!(&self.reason, Unreadable::System(error) if error.kind() == io::ErrorKind::NotFound)
    }
}

/// Names the file that cannot be read.
pub fn unreadable<R: Into<Unreadable>>(path: &Path) -> impl Fn(R) -> UnreadableFile {
    move |reason| UnreadableFile { path: path.to_owned(), reason: reason.into() }
}

/// Why a file cannot be read. Whoever shows it names the file, as [`UnreadableFile`] does.
#[derive(Debug, thiserror::Error)]
pub enum Unreadable {
    /// The system says so.
    #[error("{}", without_number(.0))]
    System(#[from] io::Error),
    /// A folder, a device, a pipe.
    #[error("not a file")]
    NotAFile,
    /// Others could have put it there, or what it leads to.
    #[error("a symbolic link; name the file itself")]
    Link,
    /// Larger than any file of its kind.
    #[error("larger than {0} bytes")]
    TooLarge(u64),
    /// Another encoding, or no text at all.
    #[error("not valid UTF-8")]
    NotText,
    /// In English text without a byte order mark, every other byte of UTF-16 is one.
    #[error("has NUL characters; if it is UTF-16, save it as UTF-8")]
    Nul,
    /// The line with this number, counted from 1, cannot be decoded.
    #[error("line {0}: {1}")]
    Line(usize, Box<Self>),
    /// A line was expected.
    #[error("empty")]
    Empty,
    /// A password that is typed there would be seen.
    #[error("a terminal; use -hpswd to type a password")]
    Terminal,
}

/// Why a file is not written. Whoever shows it names the file.
#[derive(Debug, thiserror::Error)]
pub enum NotWritten {
    /// Something else, which would be lost.
    #[error("exists and is not {0}")]
    InTheWay(&'static str),
    /// The system says so.
    #[error(transparent)]
    System(#[from] Unreadable),
}

/// The whole content of a file of at most `limit` bytes.
///
/// # Errors
///
/// If it is not a file, or larger.
pub fn read(path: impl AsRef<Path>, limit: u64) -> Result<Vec<u8>, Unreadable> {
    // Opening a pipe would wait for whoever writes to it, perhaps for ever.
    if !fs::metadata(scratch::to_read(path.as_ref()))?.is_file() {
        return Err(Unreadable::NotAFile);
    }
    read_or_pipe(path, limit)
}

/// As [`read`], but the path may also be a pipe or a device, for which it waits.
///
/// # Errors
///
/// If it cannot be read, or is larger.
pub fn read_or_pipe(path: impl AsRef<Path>, limit: u64) -> Result<Vec<u8>, Unreadable> {
    let file = open_within(path, limit)?;
    // Capacity for all of it: a vector that grows leaves copies of what may be a secret.
    let capacity = file.metadata()?.len().min(limit).saturating_add(1);
    let mut content = Vec::with_capacity(usize::try_from(capacity).unwrap_or_default());
    file.take(limit.saturating_add(1)).read_to_end(&mut content)?;
    if content.len() as u64 <= limit { Ok(content) } else { Err(Unreadable::TooLarge(limit)) }
}

/// As [`open`], but refuses a directory, and a file of more than `limit` bytes. The size of a pipe is not known yet.
///
/// # Errors
///
/// If it cannot be opened, or is larger.
pub fn open_within(path: impl AsRef<Path>, limit: u64) -> Result<File, Unreadable> {
    let file = open(path)?;
    let metadata = file.metadata()?;
    if metadata.is_dir() {
        return Err(io::Error::from(Errno::ISDIR).into());
    }
    if metadata.len() > limit { Err(Unreadable::TooLarge(limit)) } else { Ok(file) }
}

/// Opens a file or a pipe, to read it in parts.
///
/// # Errors
///
/// The system's.
pub fn open(path: impl AsRef<Path>) -> io::Result<File> {
    File::open(scratch::to_read(path.as_ref()))
}

/// Whether the path leads to standard input, as `/dev/stdin` does, and that is not a terminal.
#[must_use]
pub fn is_standard_input(path: &str) -> bool {
    let place = |path: &str| fs::metadata(path).map(|found| (found.dev(), found.ino())).ok();
    !io::stdin().is_terminal() && place(path).is_some_and(|found| Some(found) == place("/dev/fd/0"))
}

/// Reads the metadata of a file that will be written over; `None` if there is none yet.
///
/// # Errors
///
/// If no file can be written there.
pub fn metadata_to_replace(path: &str) -> Result<Option<fs::Metadata>, Unreadable> {
    if is_standard_output(Path::new(path)) {
        return Ok(None);
    }
    let path = &through_own_links(&scratch::to_write(Path::new(path)))?;
    match fs::symlink_metadata(path) {
        Ok(there) if there.is_file() => {
            access(path, Access::WRITE_OK).map_err(io::Error::from)?;
            Ok(Some(there))
        }
        Ok(_) => Err(Unreadable::NotAFile),
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error.into()),
        Err(error) => {
            let folder = folder_of(path);
            if !folder.is_dir() {
                return Err(error.into());
            }
            access(folder, Access::WRITE_OK | Access::EXEC_OK).map_err(io::Error::from)?;
            Ok(None)
        }
    }
}

/// The users who may read a file that is written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Readers {
    /// Everybody whom the umask does not exclude; of a file that is there already, whoever could before.
    Everybody,
    /// Its owner alone, from now on.
    Owner,
}

/// Whether anything is there.
#[must_use]
pub fn exists(path: &str) -> bool {
    fs::symlink_metadata(scratch::to_read(Path::new(path))).is_ok()
}

/// Whether both paths lead to the same file.
#[must_use]
pub fn is_same(path: &str, other: &str) -> bool {
    let place = |path| fs::metadata(path).map(|there| (there.dev(), there.ino()));
    path == other || matches!((place(path), place(other)), (Ok(one), Ok(two)) if one == two)
}

/// The system's own links, which lead to what this process has open.
fn is_standard_output(path: &Path) -> bool {
    ["/dev/stdout", "/dev/stderr"].iter().any(|link| path == Path::new(link)) || path.starts_with("/dev/fd")
}

fn folder_of(path: &Path) -> &Path {
    path.parent().filter(|folder| *folder != Path::new("")).unwrap_or(Path::new("."))
}

/// As many symbolic links in a row are followed, as by the system.
const MAX_LINKS: usize = 40;

/// Where a path leads, through the user's own symbolic links. Others may want to have a file overwritten, or to read what is
/// written: neither a link nor what it leads to may be theirs, or lie where they could replace it.
fn through_own_links(path: &Path) -> Result<PathBuf, Unreadable> {
    let mut place = path.to_owned();
    for _ in 0..MAX_LINKS {
        let there = match fs::symlink_metadata(&place) {
            Ok(there) => there,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(place),
            Err(error) => return Err(error.into()),
        };
        // What is named directly is written whoever owns it, if the system allows that.
        if !there.is_symlink() && place == path {
            return Ok(place);
        }
        if !is_own(&there) || !is_safe(&fs::metadata(folder_of(&place))?) {
            return Err(Unreadable::Link);
        }
        if !there.is_symlink() {
            return Ok(place);
        }
        place = folder_of(&place).join(fs::read_link(&place)?);
    }
    Err(io::Error::from(Errno::LOOP).into())
}

/// Whether it is the user's, or root's, who can do everything anyway.
fn is_own(there: &fs::Metadata) -> bool {
    [0, geteuid().as_raw()].contains(&there.uid())
}

/// Whether nobody else can replace what is in this folder. In a sticky one, such as /tmp, everybody replaces only their own.
fn is_safe(folder: &fs::Metadata) -> bool {
    // A user's private group has the user's number.
    let others = if folder.gid() == folder.uid() { 0o002 } else { 0o022 };
    is_own(folder) && (folder.mode() & others == 0 || folder.mode() & 0o1000 != 0)
}

/// Writes a file over what is there, through the user's own symbolic links, and not through those of others.
///
/// # Errors
///
/// If it cannot be written.
pub fn write(path: impl AsRef<Path>, content: &[u8], readers: Readers) -> Result<(), Unreadable> {
    let mode = match readers {
        Readers::Everybody => 0o644,
        Readers::Owner => 0o600,
    };
    let mut options = OpenOptions::new();
    options.write(true).create(true).truncate(true).mode(mode);
    let mut path = scratch::to_write(path.as_ref());
    if !is_standard_output(&path) {
        path = through_own_links(&path)?;
        // A link that has come there since is not the user's.
        options.custom_flags(i32::try_from(OFlags::NOFOLLOW.bits()).map_err(io::Error::other)?);
    }
    match options.open(path) {
        Ok(mut file) => {
            if readers == Readers::Owner {
                // It may have been there for everybody.
                file.set_permissions(Permissions::from_mode(mode))?;
            }
            Ok(file.write_all(content)?)
        }
        Err(error) if error.raw_os_error() == Some(Errno::LOOP.raw_os_error()) => Err(Unreadable::Link),
        Err(error) => Err(error.into()),
    }
}

/// Whether a file may be written over what is there: nothing, an empty file, or another of its kind.
///
/// # Errors
///
/// If something is there that should not be lost.
pub fn must_be_free(
    path: &str,
    kind: &'static str,
    is_of_kind: impl FnOnce(u64) -> bool,
) -> Result<(), NotWritten> {
    match metadata_to_replace(path)? {
        None => Ok(()),
        Some(there) if there.len() == 0 || is_of_kind(there.len()) => Ok(()),
        Some(_) => Err(NotWritten::InTheWay(kind)),
    }
}

/// The system's words, without Rust's `(os error 21)`.
#[must_use]
pub fn without_number(error: &io::Error) -> String {
    let text = error.to_string();
    text.split(" (os error").next().unwrap_or(&text).to_owned()
}

#[cfg(test)]
mod tests {
    use std::fs::Permissions;
    use std::os::unix::fs::{PermissionsExt, lchown, symlink};

    use super::{Readers, is_same, metadata_to_replace, read, read_text, write};

    #[test]
    fn only_files_of_the_right_size_are_read() {
        let folder = tempfile::tempdir().unwrap();
        let path = |name: &str| folder.path().join(name).to_str().unwrap().to_owned();
        std::fs::write(path("ten"), b"0123456789").unwrap();
        std::fs::write(path("binary"), [0xff, 0xff]).unwrap();
        assert_eq!(read(path("ten"), 10).unwrap(), b"0123456789");
        let why = |path: &str, limit| read(path, limit).unwrap_err().to_string();
        assert_eq!(why(&path("ten"), 9), "larger than 9 bytes");
        assert_eq!(why(&path("none"), 9), "No such file or directory");
        assert_eq!(why(&path(""), 9), "not a file");
        assert_eq!(why("/dev/zero", 9), "not a file");
        assert_eq!(read_text(path("binary"), 9).err().unwrap().to_string(), "line 1: not valid UTF-8");
    }

    #[test]
    fn files_are_written_in_their_place_with_the_mode_of_a_secret() {
        let folder = tempfile::tempdir().unwrap();
        let path = |name: &str| folder.path().join(name).to_str().unwrap().to_owned();
        let mode = |name: &str| std::fs::metadata(path(name)).unwrap().permissions().mode() & 0o777;
        write(path("shown"), b"1", Readers::Everybody).unwrap();
        write(path("secret"), b"1", Readers::Owner).unwrap();
        assert_eq!((mode("shown") & 0o133, mode("secret")), (0, 0o600));
        write(path("shown"), b"1", Readers::Owner).unwrap();
        assert_eq!(mode("shown"), 0o600, "it may be a secret now");
        assert!(is_same(&path("shown"), &path("./shown")) && !is_same(&path("shown"), &path("secret")));
        assert!(is_same(&path("none"), &path("none")) && !is_same(&path("none"), &path("shown")));
    }

    #[test]
    fn only_links_that_nobody_else_can_replace_are_written_through() {
        let folder = tempfile::tempdir().unwrap();
        let path = |name: &str| folder.path().join(name).to_str().unwrap().to_owned();
        let is_written = |link: &str| {
            std::fs::write(path("file"), b"1").unwrap();
            let checked = metadata_to_replace(&path(link)).map(|there| there.is_some());
            let written = write(path(link), b"2", Readers::Owner);
            assert_eq!(checked.is_ok(), written.is_ok(), "{link}");
            written.is_ok_and(|()| std::fs::read(path("file")).unwrap() == b"2")
        };
        symlink("file", path("relative")).unwrap();
        symlink(path("relative"), path("twice")).unwrap();
        symlink("loop", path("loop")).unwrap();
        symlink(path("new"), path("dangling")).unwrap();
        let links = ["relative", "twice", "loop", "dangling"];
        for (mode, expected) in
            [(0o700, [true, true, false, false]), (0o1777, [true, true, false, false]), (0o777, [false; 4])]
        {
            std::fs::set_permissions(folder.path(), Permissions::from_mode(mode)).unwrap();
            assert_eq!(links.map(is_written), expected, "in a folder with mode {mode:o}");
        }
        assert_eq!(std::fs::read(path("new")).unwrap(), b"2", "as a link says where a new file goes");
        std::fs::set_permissions(folder.path(), Permissions::from_mode(0o1777)).unwrap();
        // Only root can give a link to somebody else.
        if lchown(path("relative"), Some(12345), None).is_ok() {
            assert_eq!(links.map(is_written), [false; 4]);
        }
    }

    #[test]
    fn standard_output_is_a_place_to_write_to() {
        assert!(metadata_to_replace("/dev/stdout").unwrap().is_none());
    }
}
