//! Writes files and directories that only their owner may read, atomically and durably.
//!
//! The mode is set at creation, not afterwards, so that no other user can open the file in between. The umask
//! can only restrict the mode further.

use std::fs::{self, DirBuilder, File, OpenOptions, Permissions};
use std::io::{self, BufWriter, Write};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};

use serde::Serialize;
use tempfile::{NamedTempFile, PersistError};

use super::empty_directory::EmptyDirectory;
use super::file_system::{KEEPS_NO_MODES, explain_unsuitable, is_private};
use files::{Readers, StagedFile, os_error_text};

/// An error from writing a file or directory.
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the error messages describe the variants")]
pub enum WriteError {
    #[error("{}: exists and is not empty; an HSM is only created in a new directory", .0.display())]
    NotEmpty(PathBuf),
    #[error("{}: already exists", .0.display())]
    Exists(PathBuf),
    #[error("{path}: {error}", path = .0.display(), error = os_error_text(.1))]
    Unwritable(PathBuf, io::Error),
}

/// Whether files must survive a crash of the machine.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Durability {
    /// Everything is synced.
    #[default]
    Durable,
    /// Nothing is synced, because the files are deleted when the process exits.
    Temporary,
}

/// Creates the directory `dir` atomically, so that an interruption never leaves a partial HSM.
///
/// `populate` receives a temporary directory to fill, and the final path. If it succeeds, the temporary
/// directory is synced with all that it contains, and renamed to `dir`. So an empty directory at `dir` is replaced, and
/// not filled.
pub fn create_directory<E: From<WriteError>>(
    dir: &Path,
    populate: impl FnOnce(&Path, &Path) -> Result<(), E>,
) -> Result<(), E> {
    create_directory_as(Durability::Durable, dir, populate)
}

/// Like [`create_directory`], with a choice about syncing.
pub(crate) fn create_directory_as<E: From<WriteError>>(
    durability: Durability,
    dir: &Path,
    populate: impl FnOnce(&Path, &Path) -> Result<(), E>,
) -> Result<(), E> {
    let replaced = EmptyDirectory::at(dir);
    let unwritable = |error| match &replaced {
        Some(empty) => WriteError::Unwritable(dir.to_owned(), empty.explain(error)),
        None => WriteError::Unwritable(dir.to_owned(), error),
    };

    let parent = parent(dir);
    // A temporary directory's parent is missing only if a signal has just had it removed, and it must not come back.
    if durability == Durability::Durable {
        fs::create_dir_all(parent).map_err(unwritable)?;
    }
    // The new directory may replace an empty directory, but nothing else.
    // `components` removes a final slash, with which a plain file would seem absent.
    let exists = dir.components().as_path().exists();
    if fs::read_dir(dir).map_or(exists, |mut entries| entries.next().is_some()) {
        return Err(WriteError::NotEmpty(dir.to_owned()).into());
    }
    let name = dir.file_name().ok_or_else(|| unwritable(io::ErrorKind::InvalidInput.into()))?;
    let destination = parent.canonicalize().map_err(unwritable)?.join(name);

    let private = Permissions::from_mode(0o700);
    let staging = tempfile::Builder::new().prefix(".hsmd-init-").permissions(private).tempdir_in(parent);
    let staging = staging.map_err(unwritable)?;
    populate(staging.path(), &destination)?;

    // Sync the entries first, then the directory's own name: after a crash `dir` is either absent or
    // complete.
    // Loses nothing: a directory can replace only an empty directory.
    let publish = || fs::rename(staging.path(), &destination);
    let renamed = match durability {
        Durability::Durable => sync_tree(staging.path()).and_then(|()| publish()).and_then(|()| sync(parent)),
        Durability::Temporary => publish(),
    };
    renamed.map_err(unwritable)?;
    // The directory was renamed, so there is nothing to clean up.
    let _ = staging.keep();

    if let Some(empty) = &replaced {
        empty.warn_of_replacement(&destination);
    }
    if fs::metadata(&destination).is_ok_and(|created| !is_private(&created)) {
        files::report_warning(&format!(
            "{}: accessible by other users, so no HSM will start there; {}",
            dir.display(),
            explain_unsuitable(KEEPS_NO_MODES)
        ));
    }
    Ok(())
}

/// Creates a subdirectory while [`create_directory`] is populating a directory.
pub fn create_subdirectory(path: &Path) -> Result<(), WriteError> {
    DirBuilder::new().mode(0o700).create(path).map_err(unwritable(path))
}

/// Writes a file while [`create_directory`] is populating a directory. The file is not synced here, because
/// `create_directory` syncs everything at the end.
pub fn write(path: &Path, bytes: &[u8]) -> Result<(), WriteError> {
    let file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(path);
    file.and_then(|mut file| file.write_all(bytes)).map_err(unwritable(path))
}

/// Like [`write`](write()), for a value in JSON.
pub fn write_json(path: &Path, value: &impl Serialize) -> Result<(), WriteError> {
    write(path, &json(value).map_err(unwritable(path))?)
}

/// Like [`replace`], for a value in JSON.
pub fn replace_json(path: &Path, value: &impl Serialize) -> Result<(), WriteError> {
    replace(path, &json(value).map_err(unwritable(path))?)
}

/// Formats a value as JSON, indented by four spaces and with a final newline.
pub(crate) fn json(value: &impl Serialize) -> io::Result<Vec<u8>> {
    let mut text = Vec::new();
    let indent = serde_json::ser::PrettyFormatter::with_indent(b"    ");
    let mut serializer = serde_json::Serializer::with_formatter(&mut text, indent);
    value.serialize(&mut serializer)?;
    text.push(b'\n');
    Ok(text)
}

/// Sets mode 0600 on a file that a library created. Until then, the mode of its directory protects it.
pub fn make_private(path: &Path) -> Result<(), WriteError> {
    fs::set_permissions(path, Permissions::from_mode(0o600)).map_err(unwritable(path))
}

/// Writes a new file atomically. Fails if it exists.
pub fn write_new(path: &Path, bytes: &[u8]) -> Result<(), WriteError> {
    persist(temporary(path, bytes).map_err(unwritable(path))?, path)
}

/// A new file that has a temporary name until it is complete.
pub struct NewFile {
    path: PathBuf,
    file: BufWriter<NamedTempFile>,
}

impl NewFile {
    /// Starts a new file. Fails if `path` exists.
    pub fn create(path: &Path) -> Result<Self, WriteError> {
        if path.exists() {
            return Err(WriteError::Exists(path.to_owned()));
        }
        let file = NamedTempFile::new_in(parent(path)).map_err(unwritable(path))?;
        Ok(Self { path: path.to_owned(), file: BufWriter::new(file) })
    }

    /// Syncs the file and gives it its final name.
    pub fn persist(self) -> Result<(), WriteError> {
        let path = &self.path;
        let file = self.file.into_inner().map_err(|error| unwritable(path)(error.into_error()))?;
        file.as_file().sync_all().map_err(unwritable(path))?;
        persist(file, path)
    }
}

impl Write for NewFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.file.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.file.flush()
    }
}

/// Renames a synced temporary file to `path`, and syncs the directory. Fails if `path` exists.
fn persist(file: NamedTempFile, path: &Path) -> Result<(), WriteError> {
    file.persist_noclobber(path).map_err(|PersistError { error, .. }| match error.kind() {
        io::ErrorKind::AlreadyExists => WriteError::Exists(path.to_owned()),
        _ => unwritable(path)(error),
    })?;
    sync(parent(path)).map_err(unwritable(path))
}

/// Creates or replaces a file atomically.
pub fn replace(path: &Path, bytes: &[u8]) -> Result<(), WriteError> {
    replace_for(Readers::Owner, path, bytes)
}

/// Like [`replace`], for a file without secrets. A new file is private too, but an existing file keeps its mode,
/// because clients that run as other users may be reading it.
pub(crate) fn replace_shared(path: &Path, bytes: &[u8]) -> Result<(), WriteError> {
    // With `Readers::Everybody`, an existing file's permissions stay as they are.
    replace_for(if path.exists() { Readers::Everybody } else { Readers::Owner }, path, bytes)
}

/// Like [`replace_shared`], for a value in JSON.
pub(crate) fn replace_shared_json(path: &Path, value: &impl Serialize) -> Result<(), WriteError> {
    replace_shared(path, &json(value).map_err(unwritable(path))?)
}

fn replace_for(readers: Readers, path: &Path, bytes: &[u8]) -> Result<(), WriteError> {
    StagedFile::new(path, bytes, readers).and_then(StagedFile::commit).map_err(unwritable(path))
}

/// Removes one of an HSM's own files, and syncs its directory.
pub fn remove(path: &Path) -> Result<(), WriteError> {
    // Loses nothing: the callers remove only files that an initialization or a zeroization has made obsolete.
    fs::remove_file(path).and_then(|()| sync(parent(path))).map_err(unwritable(path))
}

/// Writes a temporary file (mode 0600) in the directory of `path`, so that it can be renamed atomically.
fn temporary(path: &Path, bytes: &[u8]) -> io::Result<NamedTempFile> {
    let mut file = NamedTempFile::new_in(parent(path))?;
    file.write_all(bytes)?;
    file.as_file().sync_all()?;
    Ok(file)
}

/// Returns the directory that contains `path`. For a bare file name, that is `.`.
pub(crate) fn parent(path: &Path) -> &Path {
    path.parent().filter(|parent| *parent != Path::new("")).unwrap_or(Path::new("."))
}

/// Syncs a directory and everything in it.
fn sync_tree(path: &Path) -> io::Result<()> {
    if path.is_dir() {
        fs::read_dir(path)?.try_for_each(|entry| sync_tree(&entry?.path()))?;
    }
    sync(path)
}

/// Syncs a file or a directory. A file's name is durable only after its directory has been synced too.
fn sync(path: &Path) -> io::Result<()> {
    File::open(path)?.sync_all()
}

fn unwritable(path: &Path) -> impl Fn(io::Error) -> WriteError + Copy {
    move |source| WriteError::Unwritable(path.to_owned(), source)
}

#[cfg(test)]
mod tests {
    use std::cell::RefCell;

    use super::{Permissions, PermissionsExt, WriteError, create_directory, fs};

    thread_local!(static WARNINGS: RefCell<String> = RefCell::default());

    #[test]
    fn a_new_directory_that_has_not_kept_its_mode_gets_a_warning() {
        files::report_warnings_with(|warning| WARNINGS.with_borrow_mut(|all| all.push_str(warning)));
        let parent = tempfile::tempdir().unwrap();
        for (mode, is_warned) in [(0o700, false), (0o777, true)] {
            let directory = parent.path().join(mode.to_string());
            create_directory::<WriteError>(&directory, |staging, _| {
                fs::set_permissions(staging, Permissions::from_mode(mode)).unwrap();
                Ok(())
            })
            .unwrap();

            let warnings = WARNINGS.take();
            assert_eq!(
                warnings.contains("file system") && warnings.contains("home directory"),
                is_warned,
                "{warnings}"
            );
        }
    }
}
