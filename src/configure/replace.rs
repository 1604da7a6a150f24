//! Replacing a file: whole or not at all, with a backup beside it.

use std::fs::{self, File, Metadata, Permissions};
use std::io::{self, Write};
use std::os::unix::fs::{MetadataExt, PermissionsExt, fchown};
use std::path::{Path, PathBuf};

use tempfile::NamedTempFile;

use super::ConfigTemplate;
use files::{Text, Unreadable, UnreadableFile, limit, unreadable, without_number};

/// Why a file is not replaced.
#[derive(Debug, thiserror::Error)]
pub enum ReplaceError {
    /// There is nothing to change.
    #[error("{}: there is no such file\n`{}` makes one", .0.display(), making(.0, *.1))]
    Missing(PathBuf, ConfigTemplate),
    /// It is a directory, not text, or closed to this user.
    #[error(transparent)]
    Unreadable(#[from] UnreadableFile),
    /// A new file cannot take its place.
    #[error("{path}: cannot be replaced: {error}", path = .0.display(), error = without_number(.1))]
    Unwritable(PathBuf, io::Error),
}

/// The command that makes a file to start with, and its folder.
fn making(path: &Path, template: ConfigTemplate) -> String {
    let folder = folder(path);
    let folder = if folder.exists() { String::new() } else { format!("mkdir -p {} && ", folder.display()) };
    format!("{folder}configure --template {} > {}", template.word(), path.display())
}

/// A file as it is now.
pub(super) struct CurrentFile {
    named: PathBuf,
    /// Where symbolic links lead: the links stay, their target is replaced.
    real: PathBuf,
    text: String,
    /// Nothing if there is no file yet.
    earlier: Option<Earlier>,
}

/// The properties of a replaced file that the new one takes over.
struct Earlier {
    /// Its very bytes, for the backup.
    content: Vec<u8>,
    metadata: Metadata,
}

/// A change in a file.
#[derive(Clone, Copy)]
pub(super) enum Change {
    /// The HSM that was named.
    Server,
    /// The client certificate.
    Ssl,
    /// The servers, which are those that an HSM lists.
    Members,
    /// All of it.
    Whole,
}

/// A file's new content, ready in the same folder.
pub struct Replacement {
    path: PathBuf,
    real: PathBuf,
    change: Change,
    staged: Option<Staged>,
    /// The servers that the file will no longer have.
    pub(super) removed: Vec<String>,
}

struct Staged {
    new: NamedTempFile,
    backup: Option<NamedTempFile>,
}

/// The mode of a file that is made here: it has no secrets, and every user of the machine needs it.
const MODE: u32 = 0o644;

impl CurrentFile {
    pub(super) fn open(named: PathBuf, template: ConfigTemplate) -> Result<Self, ReplaceError> {
        let file = Self::open_or_make(named, "")?;
        if file.earlier.is_none() {
            return Err(ReplaceError::Missing(file.named, template));
        }
        Ok(file)
    }

    /// If there is no such file, one is made, and `first` stands for its text until then.
    pub(super) fn open_or_make(named: PathBuf, first: &str) -> Result<Self, ReplaceError> {
        let read = || -> Result<_, Unreadable> {
            let real = fs::canonicalize(&named)?;
            Ok((files::read_or_pipe(&real, limit::CONFIG)?, fs::metadata(&real)?, real))
        };
        match read() {
            Ok((content, metadata, real)) => {
                // A byte order mark of UTF-8 stays; other encodings become UTF-8.
                let mark = if content.starts_with("\u{feff}".as_bytes()) { "\u{feff}" } else { "" };
                let text = format!("{mark}{}", &*Text::decode(&content).map_err(unreadable(&named))?);
                Ok(Self { named, real, text, earlier: Some(Earlier { content, metadata }) })
            }
            Err(Unreadable::System(error)) if error.kind() == io::ErrorKind::NotFound => {
                Ok(Self { real: named.clone(), named, text: first.to_owned(), earlier: None })
            }
            Err(error) => Err(unreadable(&named)(error).into()),
        }
    }

    pub(super) fn path(&self) -> &Path {
        &self.named
    }

    pub(super) fn text(&self) -> &str {
        &self.text
    }

    /// Stages a new text. The same text is not staged.
    pub(super) fn replace_by(self, text: &str, change: Change) -> Result<Replacement, ReplaceError> {
        let stays = self.earlier.is_some() && text == self.text;
        let staged = if stays { None } else { Some(self.stage(text)?) };
        Ok(Replacement { path: self.named, real: self.real, change, staged, removed: Vec::new() })
    }

    fn stage(&self, text: &str) -> Result<Staged, ReplaceError> {
        let write = || -> io::Result<_> {
            fs::create_dir_all(folder(&self.real))?;
            let new = self.write_beside(text.as_bytes())?;
            let backup = self.earlier.as_ref().map(|earlier| self.write_beside(&earlier.content));
            Ok(Staged { new, backup: backup.transpose()? })
        };
        write().map_err(|error| ReplaceError::Unwritable(self.named.clone(), error))
    }

    /// Writes a temporary file with the owner and the mode of this one.
    fn write_beside(&self, bytes: &[u8]) -> io::Result<NamedTempFile> {
        // In the same folder, as a rename is atomic only within one file system.
        let mut file = NamedTempFile::new_in(folder(&self.real))?;
        file.write_all(bytes)?;
        let mut permissions = Permissions::from_mode(MODE);
        if let Some(Earlier { metadata, .. }) = &self.earlier {
            // Only root may give a file away. Anybody else who replaces another's file owns the new one.
            let _ = fchown(file.as_file(), Some(metadata.uid()), Some(metadata.gid()));
            permissions = metadata.permissions();
        }
        // After the owner: a change of owner clears mode bits. Until here the file is 0600, whatever the umask.
        file.as_file().set_permissions(permissions)?;
        // Before it gets its name: after a power cut the name must not lead to an empty file.
        file.as_file().sync_all()?;
        Ok(file)
    }
}

impl Replacement {
    /// Announces the change, in the original's words.
    #[must_use]
    pub fn announcement(&self) -> String {
        let path = self.path.display();
        match self.change {
            Change::Server => format!("Updating server config in {path}\n"),
            Change::Ssl => format!("Updating ssl config in {path}\n"),
            Change::Members => format!("Updating '{path}' from cluster state\n"),
            Change::Whole => format!("Updating {path}\n"),
        }
    }

    /// Replaces the file, unless it has this text already. Returns a warning if that removed servers.
    ///
    /// # Errors
    ///
    /// If the folder cannot be written.
    pub fn make(self) -> Result<Option<String>, ReplaceError> {
        let Self { path, real, staged, removed, .. } = self;
        let Some(Staged { new, backup }) = staged else { return Ok(None) };
        let replace = || -> io::Result<_> {
            // First the backup: at every moment there is a file with the old text.
            let copy = backup.map(|backup| keep(backup, &real)).transpose()?;
            new.persist(&real)?;
            // Both names are the folder's data, and last only once that is on disk.
            File::open(folder(&real))?.sync_all().map(|()| copy)
        };
        let copy = replace().map_err(|error| ReplaceError::Unwritable(path.clone(), error))?;
        let (path, removed) = (path.display(), removed.join(", "));
        let warning = |copy: PathBuf| {
            format!("removed from {path}: {removed}; the previous file is kept as {}", copy.display())
        };
        Ok(copy.filter(|_| !removed.is_empty()).map(warning))
    }
}

/// Names the backup `<file>.bak`, or `.bak2` and so on: `-a` before `-m` would overwrite the first one.
fn keep(mut backup: NamedTempFile, path: &Path) -> io::Result<PathBuf> {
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

fn folder(path: &Path) -> &Path {
    path.parent().filter(|parent| *parent != Path::new("")).unwrap_or(Path::new("."))
}
