//! Replaces a file atomically, and keeps a backup beside it.

use std::fs::{self, File, Metadata, Permissions};
use std::io::{self, Write};
use std::os::unix::fs::{MetadataExt, PermissionsExt, fchown};
use std::path::{Path, PathBuf};

use tempfile::NamedTempFile;

use super::ConfigTemplate;
use files::{AccessError, ReadError, Text, limit, os_error_text, unreadable};

/// An error in reading or replacing a file.
#[derive(Debug, thiserror::Error)]
pub enum ReplaceError {
    /// The file does not exist.
    #[error("{}: there is no such file\n`{}` creates one", .0.display(), creation_command(.0, *.1))]
    Missing(PathBuf, ConfigTemplate),
    /// The path is a directory, is not text, or is not readable by this user.
    #[error(transparent)]
    Unreadable(#[from] ReadError),
    /// The new file cannot be written.
    #[error("{path}: cannot be replaced: {error}", path = .0.display(), error = os_error_text(.1))]
    Unwritable(PathBuf, io::Error),
}

/// Returns the shell command that creates the file from its template, and its directory if needed.
fn creation_command(path: &Path, template: ConfigTemplate) -> String {
    let directory = parent_directory(path);
    let directory =
        if directory.exists() { String::new() } else { format!("mkdir -p {} && ", directory.display()) };
    format!("{directory}configure --template {} > {}", template.word(), path.display())
}

/// A file in its current state.
pub(super) struct ConfigFile {
    path: PathBuf,
    /// The path with symbolic links resolved. The links are kept, and their target is replaced.
    target: PathBuf,
    text: String,
    /// The existing file, or `None` if there is none yet.
    existing: Option<Existing>,
}

/// The contents and metadata of the file that is being replaced.
struct Existing {
    /// The exact bytes, for the backup.
    content: Vec<u8>,
    metadata: Metadata,
}

/// The kind of change, which selects the announcement.
#[derive(Clone, Copy)]
pub(super) enum ChangeKind {
    /// The HSM given on the command line.
    Server,
    /// The client certificate.
    Ssl,
    /// The servers that an HSM has listed.
    Members,
    /// The file as a whole.
    Whole,
}

/// A file's new contents, staged in the same directory.
pub struct Replacement {
    path: PathBuf,
    target: PathBuf,
    change: ChangeKind,
    staged: Option<Staged>,
    /// The servers that the replacement removes from the file.
    pub(super) removed: Vec<String>,
}

struct Staged {
    new: NamedTempFile,
    backup: Option<NamedTempFile>,
}

/// The mode of a new file, which has no secrets and is needed by every user of the machine.
const MODE: u32 = 0o644;

impl ConfigFile {
    pub(super) fn open(path: PathBuf, template: ConfigTemplate) -> Result<Self, ReplaceError> {
        let file = Self::open_or_create(path, "")?;
        if file.existing.is_none() {
            return Err(ReplaceError::Missing(file.path, template));
        }
        Ok(file)
    }

    /// Opens a file. If it does not exist, its text is `initial`, and the replacement will create it.
    pub(super) fn open_or_create(path: PathBuf, initial: &str) -> Result<Self, ReplaceError> {
        let read = || -> Result<_, AccessError> {
            let target = fs::canonicalize(&path)?;
            Ok((files::read_or_pipe(&target, limit::CONFIG)?, fs::metadata(&target)?, target))
        };
        match read() {
            Ok((content, metadata, target)) => {
                // A UTF-8 byte order mark is preserved. Other encodings are converted to UTF-8.
                let mark = if content.starts_with("\u{feff}".as_bytes()) { "\u{feff}" } else { "" };
                let text = format!("{mark}{}", &*Text::decode(&content).map_err(unreadable(&path))?);
                Ok(Self { path, target, text, existing: Some(Existing { content, metadata }) })
            }
            Err(AccessError::System(error)) if error.kind() == io::ErrorKind::NotFound => {
                Ok(Self { target: path.clone(), path, text: initial.to_owned(), existing: None })
            }
            Err(error) => Err(unreadable(&path)(error).into()),
        }
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    pub(super) fn text(&self) -> &str {
        &self.text
    }

    /// Stages the new text, unless the file already has it.
    pub(super) fn replace_with(self, text: &str, change: ChangeKind) -> Result<Replacement, ReplaceError> {
        let is_unchanged = self.existing.is_some() && text == self.text;
        let staged = if is_unchanged { None } else { Some(self.stage(text)?) };
        Ok(Replacement { path: self.path, target: self.target, change, staged, removed: Vec::new() })
    }

    fn stage(&self, text: &str) -> Result<Staged, ReplaceError> {
        let write = || -> io::Result<_> {
            fs::create_dir_all(parent_directory(&self.target))?;
            let new = self.write_beside(text.as_bytes())?;
            let backup = self.existing.as_ref().map(|existing| self.write_beside(&existing.content));
            Ok(Staged { new, backup: backup.transpose()? })
        };
        write().map_err(|error| ReplaceError::Unwritable(self.path.clone(), error))
    }

    /// Writes a temporary file with this file's owner and mode.
    fn write_beside(&self, bytes: &[u8]) -> io::Result<NamedTempFile> {
        // Use the same directory, because a rename is atomic only within one file system.
        let mut file = NamedTempFile::new_in(parent_directory(&self.target))?;
        file.write_all(bytes)?;
        let mut permissions = Permissions::from_mode(MODE);
        if let Some(Existing { metadata, .. }) = &self.existing {
            // Only root can change the owner. Anyone else ends up owning the new file.
            let _ = fchown(file.as_file(), Some(metadata.uid()), Some(metadata.gid()));
            permissions = metadata.permissions();
        }
        // Set the mode last, because a change of owner clears mode bits. Until now the file is 0600, whatever the
        // umask.
        file.as_file().set_permissions(permissions)?;
        // Sync before the rename, so that a power failure cannot leave an empty file under the final name.
        file.as_file().sync_all()?;
        Ok(file)
    }
}

impl Replacement {
    /// Returns the line that announces the change, in the wording of AWS's tool.
    #[must_use]
    pub fn announcement(&self) -> String {
        let path = self.path.display();
        match self.change {
            ChangeKind::Server => format!("Updating server config in {path}\n"),
            ChangeKind::Ssl => format!("Updating ssl config in {path}\n"),
            ChangeKind::Members => format!("Updating '{path}' from cluster state\n"),
            ChangeKind::Whole => format!("Updating {path}\n"),
        }
    }

    /// Replaces the file, unless it is unchanged. Returns a warning if servers were removed.
    ///
    /// # Errors
    ///
    /// Fails if the directory cannot be written.
    pub fn commit(self) -> Result<Option<String>, ReplaceError> {
        let Self { path, target, staged, removed, .. } = self;
        let Some(Staged { new, backup }) = staged else { return Ok(None) };
        let replace = || -> io::Result<_> {
            // Save the backup first, so that the old contents exist at all times.
            let copy = backup.map(|backup| save_backup(backup, &target)).transpose()?;
            new.persist(&target)?;
            // The renames are durable only once the directory has been synced.
            File::open(parent_directory(&target))?.sync_all().map(|()| copy)
        };
        let copy = replace().map_err(|error| ReplaceError::Unwritable(path.clone(), error))?;
        let path = path.display();
        let removed = removed.join(", ");
        let warning = |copy: PathBuf| {
            format!("removed from {path}: {removed}; the previous file is kept as {}", copy.display())
        };
        Ok(copy.filter(|_| !removed.is_empty()).map(warning))
    }
}

/// Saves the backup under the first free name of `<file>.bak`, `<file>.bak2` and so on. With a single name, running
/// `-a` and then `-m` would lose the original.
fn save_backup(mut backup: NamedTempFile, path: &Path) -> io::Result<PathBuf> {
    for count in 1_u32.. {
        let mut name = path.as_os_str().to_owned();
        name.push(if count == 1 { ".bak".to_owned() } else { format!(".bak{count}") });
        match backup.persist_noclobber(&name) {
            Ok(_) => return Ok(name.into()),
            Err(error) if error.error.kind() == io::ErrorKind::AlreadyExists => backup = error.file,
            Err(error) => return Err(error.error),
        }
    }
    Err(io::ErrorKind::AlreadyExists.into())
}

fn parent_directory(path: &Path) -> &Path {
    path.parent().filter(|parent| *parent != Path::new("")).unwrap_or(Path::new("."))
}
