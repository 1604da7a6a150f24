//! Reads and writes the files that users name, with size limits and protection against symbolic link attacks.
//!
//! While commands run on a test cluster, a thread may have a [`Protection`]. That policy can redirect the thread's
//! writes into a scratch directory, from which they are also read back, or keep a copy of a key file that is replaced.
//!
//! [`config`] parses the configuration files.

mod access_log;
mod age;
mod ancestors;
mod attributes;
pub mod config;
mod decoder;
mod descriptor;
mod exec_run;
mod file_id;
mod json;
pub mod layout;
pub mod limit;
mod lines;
mod old_copy;
mod password_line;
mod pem;
mod pipe;
mod quoting;
pub mod rehearsal;
mod replace;
mod scratch;
mod space;
mod standard_stream;
mod store;
mod stream;
mod text;
mod tilde;
mod update_lock;
mod warning;

use std::fs::{self, File};
use std::io::{self, IsTerminal, Read};
use std::os::unix::fs::MetadataExt;
use std::path::{self, Path, PathBuf};

use rustix::fs::{Access, OFlags, access};
use rustix::io::Errno;
use rustix::process::geteuid;

pub use access_log::{AccessLog, Accesses};
pub use age::creation_time;
pub use decoder::{Decoder, decode_line, decode_lossily, valid_line};
pub use descriptor::accept_only_inherited_descriptors;
pub use exec_run::ExecRun;
pub use file_id::FileId;
pub use json::json_error;
pub use lines::{lines, lines_with_endings, with_line_feeds};
pub use old_copy::{keep_copy, keep_copy_before_write};
pub use password_line::{read_descriptor_line, read_line, read_only_line};
pub use pem::{DamagedPem, first_pem_block, pem_blocks, pem_lines};
pub use pipe::reserve_for_script;
pub use quoting::{shell_argument, single_quoted};
pub use replace::{StagedFile, replace, replace_report};
pub use scratch::{Protection, content_at_risk, is_private_der, path_for_others, with_scratch};
pub use space::{UnusualSpace, is_comment};
use standard_stream::is_descriptor_path;
pub use standard_stream::{StdoutRule, write_blocking};
pub use store::{BACKUP_MAGIC, check_not_store, is_backup, is_store};
pub use stream::TextReader;
pub use text::{Text, read_regular_text, read_text, read_text_or_pipe};
pub use tilde::{TILDE_HINT, is_unexpanded};
pub use update_lock::UpdateLock;
pub use warning::{
    line_break_note, names_password_source, password_notes, report_warning, report_warnings_with,
    warn_of_line_break, whitespace_notes,
};

/// An error reading a file, with the file's path.
#[derive(Debug, thiserror::Error)]
#[error("{}: {reason}", path.display())]
#[expect(missing_docs, reason = "the field names are self-explanatory")]
pub struct ReadError {
    pub path: PathBuf,
    pub reason: AccessError,
}

impl ReadError {
    /// Returns whether the file does not exist.
    #[must_use]
    pub fn is_missing(&self) -> bool {
        matches!(&self.reason, AccessError::System(error) if error.kind() == io::ErrorKind::NotFound)
    }
}

/// Returns a function for `map_err` that adds a file's path to an error.
pub fn unreadable<R: Into<AccessError>>(path: &Path) -> impl Fn(R) -> ReadError {
    move |reason| ReadError { path: path.to_owned(), reason: reason.into() }
}

/// The reason why a file cannot be accessed. The caller adds the path, as [`ReadError`] does.
#[derive(Debug, thiserror::Error)]
pub enum AccessError {
    /// The operating system reported an error.
    #[error("{}", os_error_text(.0))]
    System(#[from] io::Error),
    /// The path is a directory or a device, or a pipe where a regular file is needed.
    #[error("not a file")]
    NotAFile,
    /// The path is a symbolic link that another user could have created or redirected.
    #[error("a symbolic link; name the file itself")]
    Link,
    /// The file exceeds this size limit.
    #[error("larger than {0} bytes")]
    TooLarge(u64),
    /// The file is in an unsupported encoding, or is binary.
    #[error("not valid UTF-8")]
    NotText,
    /// The file contains NUL characters, which suggests UTF-16 without a byte order mark.
    #[error("has NUL characters; if it is UTF-16, save it as UTF-8")]
    Nul,
    /// The line with this number, counted from 1, cannot be decoded.
    #[error("line {0}: {1}")]
    Line(usize, Box<Self>),
    /// The file is empty where a line was expected.
    #[error("empty")]
    Empty,
    /// The file for a new password has more than one line. An expect script may take that word for a prompt, so the
    /// message avoids it.
    #[error("has several lines; put the new secret alone into a file, and decrypt an encrypted file first")]
    SeveralLines,
    /// The path is a terminal, which would echo a password. The argument `-hpswd` prompts for one without echo.
    #[error("a terminal; use -hpswd to type a password")]
    Terminal,
    /// The file has a private key, which the write would destroy.
    #[error("it holds a private key that would be lost; name another file, or remove this one first")]
    PrivateKey,
    /// The file has a private key, and would get a reference to a key that ends with its session.
    #[error(
        "it holds a private key, and a session key's reference would not last; name another file, or use a token key"
    )]
    SessionReference,
}

/// The reason why a file may not be overwritten. The caller adds the path.
#[derive(Debug, thiserror::Error)]
pub enum OverwriteError {
    /// The existing file is of another kind than the new one, so its contents would be lost. The text names the
    /// expected kind, such as `a token file`.
    #[error("exists and is not {0}")]
    InTheWay(&'static str),
    /// The path cannot be written.
    #[error(transparent)]
    System(#[from] AccessError),
}

/// Reads a file or a pipe that a command names as a key or as data, of at most `limit` bytes.
///
/// # Errors
///
/// Fails if the path is unreadable, is a directory or a device, or is too large. Also fails for the pipe from which the
/// program [reads its commands](reserve_for_script).
pub fn read(path: impl AsRef<Path>, limit: u64) -> Result<Vec<u8>, AccessError> {
    let path = path.as_ref();
    if fs::metadata(path).is_ok_and(|file| pipe::is_pipe(&file)) {
        access_log::note_read(path, path);
        return pipe::read(path, limit);
    }
    read_regular(path, limit)
}

/// Reads a regular file of at most `limit` bytes. Pipes are refused, so this function never waits for a writer. It thus
/// suits a daemon's files, and files that are read more than once.
///
/// # Errors
///
/// Fails if the path is unreadable, is not a regular file, or is too large.
pub fn read_regular(path: impl AsRef<Path>, limit: u64) -> Result<Vec<u8>, AccessError> {
    // Check before opening: opening a pipe blocks until it has a writer.
    if !fs::metadata(scratch::path_to_read(path.as_ref()))?.is_file() {
        return Err(AccessError::NotAFile);
    }
    read_or_pipe(path, limit)
}

/// Reads a file, a pipe or a device of at most `limit` bytes.
///
/// # Errors
///
/// Fails if the path is unreadable or has too much data.
pub fn read_or_pipe(path: impl AsRef<Path>, limit: u64) -> Result<Vec<u8>, AccessError> {
    let file = open_within(path, limit)?;
    // Allocate once: a growing vector would leave copies of a secret in freed memory. One byte beyond the limit is
    // read, to tell whether there is too much data.
    let capacity = file.metadata()?.len().min(limit).saturating_add(1);
    let mut content = Vec::with_capacity(usize::try_from(capacity).unwrap_or_default());
    file.take(limit.saturating_add(1)).read_to_end(&mut content)?;
    if content.len() as u64 <= limit { Ok(content) } else { Err(AccessError::TooLarge(limit)) }
}

/// Opens a file or a pipe, and checks its size. The caller must limit a pipe, whose size is not known in advance.
///
/// # Errors
///
/// Fails if the path cannot be opened, is a directory, or has more than `limit` bytes.
pub fn open_within(path: impl AsRef<Path>, limit: u64) -> Result<File, AccessError> {
    let file = open(path)?;
    let metadata = file.metadata()?;
    if metadata.is_dir() {
        return Err(io::Error::from(Errno::ISDIR).into());
    }
    if metadata.len() > limit { Err(AccessError::TooLarge(limit)) } else { Ok(file) }
}

/// Opens a file or a pipe for streaming.
///
/// # Errors
///
/// Returns the operating system's error.
pub fn open(path: impl AsRef<Path>) -> io::Result<File> {
    let actual_path = scratch::path_to_read(path.as_ref());
    access_log::note_read(path.as_ref(), &actual_path);
    pipe::open(&actual_path, OFlags::empty())
}

/// Returns whether a path, such as `/dev/stdin`, refers to standard input while that is not a terminal.
#[must_use]
pub fn is_standard_input(path: &str) -> bool {
    let is_stdin = |id| Some(id) == FileId::of(Path::new("/dev/fd/0"));
    !io::stdin().is_terminal() && FileId::of(Path::new(path)).is_some_and(is_stdin)
}

/// Returns whether a path names standard input, standard output or standard error, directly or through symbolic links.
/// A file to which the shell has redirected such a stream does not count, and neither does `/dev/fd/3`.
#[must_use]
pub fn is_standard_stream(path: &str) -> bool {
    standard_stream::leads_to_any(&scratch::path_to_read(Path::new(path)))
}

/// Checks that a path can be written, and returns the metadata of the file that would be replaced, if any.
///
/// # Errors
///
/// Fails if no file can be written there, or if the file is a [store](is_store).
pub fn metadata_to_replace(path: &str) -> Result<Option<fs::Metadata>, AccessError> {
    if is_descriptor_path(Path::new(path)) {
        return Ok(None);
    }
    let path = scratch::path_to_replace(Path::new(path));
    check_not_store(&path)?;
    let path = &resolve_own_links(&path)?;
    match fs::symlink_metadata(path) {
        // The path was a link to an open descriptor, so no file would be replaced.
        _ if is_descriptor_path(path) => Ok(None),
        Ok(metadata) if metadata.is_file() => {
            access(path, Access::WRITE_OK).map_err(io::Error::from)?;
            Ok(Some(metadata))
        }
        Ok(_) => Err(AccessError::NotAFile),
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error.into()),
        Err(error) => {
            // There is no file yet, so its directory must exist and be writable.
            let directory = parent_directory(path);
            if !directory.is_dir() {
                return Err(error.into());
            }
            access(directory, Access::WRITE_OK | Access::EXEC_OK).map_err(io::Error::from)?;
            Ok(None)
        }
    }
}

/// The users who may read a file that is written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Readers {
    /// Anyone that the umask allows. An existing file keeps its permissions.
    Everybody,
    /// Only the owner, even if an existing file had wider permissions.
    Owner,
}

/// What a command [writes](write()). The file that it replaces is assumed to have the same kind of content.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Content {
    /// Data that can be made again, such as a public key or a signature.
    Public,
    /// A key in encrypted form, or an IV that is needed to decrypt one. Anyone may read such a file, but it may be the
    /// key's only copy.
    WrappedKey,
    /// A secret in the clear.
    Secret,
}

impl Content {
    const fn readers(self) -> Readers {
        match self {
            Self::Public | Self::WrappedKey => Readers::Everybody,
            Self::Secret => Readers::Owner,
        }
    }
}

/// Returns whether anything exists at a path, including a dangling link.
#[must_use]
pub fn exists(path: &str) -> bool {
    fs::symlink_metadata(scratch::path_to_read(Path::new(path))).is_ok()
}

/// Returns whether two paths refer to the same file. The file need not exist yet: `w` and `./w` are always the same.
#[must_use]
pub fn is_same(path: &str, other: &str) -> bool {
    match (FileId::of(Path::new(path)), FileId::of(Path::new(other))) {
        (None, None) => place_of_new_file(Path::new(path)) == place_of_new_file(Path::new(other)),
        (id, other_id) => id == other_id,
    }
}

/// Returns the canonical path of the file that a write to `path` would create, as far as that path can be resolved.
pub(crate) fn place_of_new_file(path: &Path) -> PathBuf {
    let target = standard_stream::resolve_links(path).and_then(path::absolute);
    access_log::canonical(target.as_deref().unwrap_or(path))
}

/// Returns the directory that contains a path. For a bare file name, that is `.`.
#[must_use]
pub fn parent_directory(path: &Path) -> &Path {
    path.parent().filter(|directory| *directory != Path::new("")).unwrap_or(Path::new("."))
}

/// The limit on consecutive symbolic links, as in Linux.
const MAX_LINKS: usize = 40;

/// Resolves symbolic links that only this user controls.
///
/// Another user could plant a link to have a file overwritten or a secret disclosed. So every link and its target must
/// be owned by this user or by root, in a directory where nobody else can replace them.
fn resolve_own_links(path: &Path) -> Result<PathBuf, AccessError> {
    let mut target = path.to_owned();
    for _ in 0..MAX_LINKS {
        let metadata = match fs::symlink_metadata(&target) {
            _ if standard_stream::output_named_by(&target).is_some() => return Ok(target),
            Ok(metadata) => metadata,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(target),
            Err(error) => return Err(error.into()),
        };
        // A file that is named directly may have any owner.
        if !metadata.is_symlink() && target == path {
            return Ok(target);
        }
        if !is_owned_by_user_or_root(&metadata) || !is_protected(&fs::metadata(parent_directory(&target))?) {
            return Err(AccessError::Link);
        }
        if !metadata.is_symlink() {
            return Ok(target);
        }
        target = parent_directory(&target).join(fs::read_link(&target)?);
    }
    Err(io::Error::from(Errno::LOOP).into())
}

/// Returns whether a file belongs to this user or to root. Root is not a threat here, because root could overwrite any
/// file without planting a link.
fn is_owned_by_user_or_root(metadata: &fs::Metadata) -> bool {
    [0, geteuid().as_raw()].contains(&metadata.uid())
}

/// Returns whether other users are unable to replace this user's entries in a directory. A sticky directory, such as
/// /tmp, qualifies.
fn is_protected(directory: &fs::Metadata) -> bool {
    const GROUP_WRITE: u32 = 0o020;
    const OTHERS_WRITE: u32 = 0o002;
    const STICKY: u32 = 0o1000;

    // Many systems give each user a private group, whose ID equals the user's. Write access for that group is harmless.
    let has_private_group = directory.gid() == directory.uid();
    let unsafe_bits = if has_private_group { OTHERS_WRITE } else { GROUP_WRITE | OTHERS_WRITE };
    is_owned_by_user_or_root(directory)
        && (directory.mode() & unsafe_bits == 0 || directory.mode() & STICKY != 0)
}

/// Creates or [replaces](replace()) a file that a command names. Symbolic links are followed only if this user controls
/// them.
///
/// # Errors
///
/// Fails if the file cannot be written, or is a [store](is_store). The file then still has its old content.
pub fn write(path: impl AsRef<Path>, content: &[u8], kind: Content) -> Result<(), AccessError> {
    let named = path.as_ref();
    descriptor::refuse_unless_inherited(named)?;
    access_log::note_write(named);
    let (path, staged) = stage_write(named, content, kind.readers())?;

    if path != named && !staged.is_stream() {
        rehearsal::note_redirected(named);
        return Ok(staged.commit()?);
    }

    if scratch::must_keep_old_file(&path, &staged, kind) {
        // The old file may hold a key. If it already has the new content, it needs no copy, but it must not be
        // rewritten either. The policy may keep only files with an old modification time, so a rewrite would let a
        // later write with other content destroy the key.
        if staged.is_unchanged() {
            return Ok(staged.commit_mode()?);
        }
        scratch::keep_old_file(&path, &staged)?;
    }

    // The file is opened with `O_NOFOLLOW`, so `ELOOP` means that a link has appeared since the path was resolved.
    staged.commit().map_err(|error| match Errno::from_io_error(&error) {
        Some(Errno::LOOP) => AccessError::Link,
        _ => error.into(),
    })
}

/// Checks that [`write`](write()) accepts a path, and leaves the file as it is. Unlike [`metadata_to_replace`], this
/// function accepts pipes and devices, which it does not open.
///
/// # Errors
///
/// Fails if a write is certain to fail.
pub fn check_write(path: &str) -> Result<(), AccessError> {
    descriptor::refuse_unless_inherited(Path::new(path))?;
    // Staging a write to standard output would enter it in the access log, although nothing has been written.
    if standard_stream::leads_to_stdout(Path::new(path)) && scratch::stdout_rule() != StdoutRule::Refuse {
        return Ok(());
    }
    let (destination, _) = stage_write(Path::new(path), &[], Readers::Everybody)?;

    // A directory, an empty path and a path that ends in a slash can all be staged, and would fail only at the commit.
    match destination.as_os_str().as_encoded_bytes() {
        _ if destination.is_dir() => Err(io::Error::from(Errno::ISDIR).into()),
        [] => Err(io::Error::from(Errno::NOENT).into()),
        [.., b'/'] => Err(io::Error::from(Errno::NOTDIR).into()),
        _ => Ok(()),
    }
}

/// Prepares a [`write`](write()). Also returns the path to which the thread's [`Protection`] directs that write.
fn stage_write(path: &Path, content: &[u8], readers: Readers) -> Result<(PathBuf, StagedFile), AccessError> {
    let mut path = scratch::path_to_write(path);
    if standard_stream::leads_to_stdout(&path) {
        let rule = scratch::stdout_rule();
        access_log::note_stdout(rule);
        path = rule.destination(&path)?.to_owned();
    }

    check_not_store(&path)?;
    let target = if is_descriptor_path(&path) { path.clone() } else { resolve_own_links(&path)? };
    replace::check_writable(&target)?;
    let staged = StagedFile::at(target, content, readers, replace::NEW_MODE)?;
    Ok((path, staged))
}

/// Checks that writing to a path destroys nothing of value. The file must be absent, be empty, or be of the kind that
/// is about to be written. `is_of_kind` decides the last case, and receives the file's size. `kind` names the kind in
/// the error, as in `a token file`.
///
/// # Errors
///
/// Fails if another kind of file is there, or the path cannot be written.
pub fn must_be_free(
    path: &str,
    kind: &'static str,
    is_of_kind: impl FnOnce(u64) -> bool,
) -> Result<(), OverwriteError> {
    match metadata_to_replace(path)? {
        None => Ok(()),
        Some(metadata) if metadata.len() == 0 || is_of_kind(metadata.len()) => Ok(()),
        Some(_) => Err(OverwriteError::InTheWay(kind)),
    }
}

/// Returns the operating system's message, without Rust's `(os error 21)` suffix. If the process has run out of file
/// descriptors, the message also says which limit to raise.
#[must_use]
pub fn os_error_text(error: &io::Error) -> String {
    let text = error.to_string();
    let text = text.split(" (os error").next().unwrap_or(&text);
    if Errno::from_io_error(error) == Some(Errno::MFILE) {
        return format!("{text}; raise this process's limit on open files with `ulimit -n`");
    }
    text.to_owned()
}

#[cfg(test)]
mod tests {
    use std::fs::Permissions;
    use std::os::unix::fs::{PermissionsExt, lchown, symlink};

    use super::{Content, is_same, metadata_to_replace, read, read_text, write};

    #[test]
    fn only_files_of_the_right_size_are_read() {
        let directory = tempfile::tempdir().unwrap();
        let path = |name: &str| directory.path().join(name).to_str().unwrap().to_owned();
        std::fs::write(path("ten"), b"0123456789").unwrap();
        std::fs::write(path("binary"), [0xff, 0xff]).unwrap();
        assert_eq!(read(path("ten"), 10).unwrap(), b"0123456789");
        let error = |path: &str, limit| read(path, limit).unwrap_err().to_string();
        assert_eq!(error(&path("ten"), 9), "larger than 9 bytes");
        assert_eq!(error(&path("none"), 9), "No such file or directory");
        assert_eq!(error(&path(""), 9), "not a file");
        assert_eq!(error("/dev/zero", 9), "not a file");
        assert_eq!(read_text(path("binary"), 9).err().unwrap().to_string(), "line 1: not valid UTF-8");
    }

    #[test]
    fn secrets_are_written_with_owner_only_permissions() {
        let directory = tempfile::tempdir().unwrap();
        let path = |name: &str| directory.path().join(name).to_str().unwrap().to_owned();
        let mode = |name: &str| std::fs::metadata(path(name)).unwrap().permissions().mode() & 0o777;
        write(path("shown"), b"1", Content::Public).unwrap();
        write(path("secret"), b"1", Content::Secret).unwrap();
        assert_eq!((mode("shown") & 0o133, mode("secret")), (0, 0o600));
        write(path("shown"), b"1", Content::Secret).unwrap();
        assert_eq!(mode("shown"), 0o600, "it may be a secret now");
        assert!(is_same(&path("shown"), &path("./shown")) && !is_same(&path("shown"), &path("secret")));
        assert!(is_same(&path("none"), &path("none")) && !is_same(&path("none"), &path("shown")));
    }

    #[test]
    fn only_links_that_nobody_else_can_replace_are_written_through() {
        let directory = tempfile::tempdir().unwrap();
        let path = |name: &str| directory.path().join(name).to_str().unwrap().to_owned();

        let is_written = |link: &str| {
            std::fs::write(path("file"), b"1").unwrap();
            let checked = metadata_to_replace(&path(link)).map(|metadata| metadata.is_some());
            let written = write(path(link), b"2", Content::Secret);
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
            std::fs::set_permissions(directory.path(), Permissions::from_mode(mode)).unwrap();
            assert_eq!(links.map(is_written), expected, "in a directory with mode {mode:o}");
        }
        assert_eq!(std::fs::read(path("new")).unwrap(), b"2", "as a link says where a new file goes");

        std::fs::set_permissions(directory.path(), Permissions::from_mode(0o1777)).unwrap();
        // Only root can change a link's owner.
        if lchown(path("relative"), Some(12345), None).is_ok() {
            assert_eq!(links.map(is_written), [false; 4]);
        }
    }

    #[test]
    fn standard_output_is_writable() {
        assert!(metadata_to_replace("/dev/stdout").unwrap().is_none());
    }
}
