//! Replaces a configuration file atomically, and keeps a backup beside it.
//!
//! This takes two steps, so that all files of an update can be prepared before any is changed. First
//! [`ConfigFile::replace_with`] *stages* the new text, which leaves the file as it is. Then [`Replacement::commit`]
//! puts that text in the file's place.

use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use super::ConfigTemplate;
use crate::ui::sanitize::shell_argument;
use files::{
    AccessError, ReadError, Readers, StagedFile, Text, limit, os_error_text, parent_directory, unreadable,
};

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
    let directory = if directory.exists() {
        String::new()
    } else {
        format!("mkdir -p {} && ", shell_argument(directory))
    };
    format!("{directory}configure --template {} > {}", template.word(), shell_argument(path))
}

/// A file in its current state.
pub(super) struct ConfigFile {
    path: PathBuf,
    text: String,
    /// The text as it was read, which knows its encoding, or `None` if the file does not exist.
    original: Option<Text>,
}

/// The kind of change, which selects the wording of [`Replacement::announcement`].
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

/// A file's new contents, ready to replace the old.
pub struct Replacement {
    path: PathBuf,
    is_new: bool,
    change: ChangeKind,
    /// `None` if the file already has the new text.
    staged: Option<StagedFile>,
    /// What the replacement removes from the file: servers, each as `host:port`, and the client certificate.
    pub(super) removed: Vec<String>,
}

/// The mode of a new file, which has no secrets and is needed by every user of the machine.
const NEW_FILE_MODE: u32 = 0o644;

impl ConfigFile {
    /// Opens a file that must exist. If it does not, the error suggests creating it from `template`.
    pub(super) fn open(path: PathBuf, template: ConfigTemplate) -> Result<Self, ReplaceError> {
        let file = Self::open_or_create(path, "")?;
        if file.original.is_none() {
            return Err(ReplaceError::Missing(file.path, template));
        }
        Ok(file)
    }

    /// Opens a file. If it does not exist, its text is `initial`, and the replacement will create it.
    pub(super) fn open_or_create(path: PathBuf, initial: &str) -> Result<Self, ReplaceError> {
        match files::read_text_or_pipe(&path, limit::CONFIG) {
            Ok(original) => Ok(Self { path, text: original.to_owned(), original: Some(original) }),
            Err(AccessError::System(error)) if error.kind() == io::ErrorKind::NotFound => {
                Ok(Self { path, text: initial.to_owned(), original: None })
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
        let is_unchanged = self.original.is_some() && text == self.text;
        let unwritable = |error| ReplaceError::Unwritable(self.path.clone(), error);
        let staged = if is_unchanged { None } else { Some(self.stage(text).map_err(unwritable)?) };
        Ok(Replacement {
            path: self.path,
            is_new: self.original.is_none(),
            change,
            staged,
            removed: Vec::new(),
        })
    }

    fn stage(&self, text: &str) -> io::Result<StagedFile> {
        let content = self.original.as_ref().map_or_else(|| text.into(), |original| original.encode(text));
        files::check_not_store(&self.path)?;
        fs::create_dir_all(parent_directory(&self.path))?;
        StagedFile::new(&self.path, &content, Readers::Everybody)
    }
}

impl Replacement {
    /// Returns the line that announces the change, in the wording of AWS's tool.
    #[must_use]
    pub(crate) fn announcement(&self) -> String {
        let path = self.path.display();
        match self.change {
            ChangeKind::Server => format!("Updating server config in {path}\n"),
            ChangeKind::Ssl => format!("Updating ssl config in {path}\n"),
            ChangeKind::Members => format!("Updating '{path}' from cluster state\n"),
            ChangeKind::Whole => format!("Updating {path}\n"),
        }
    }

    /// Replaces the file, unless it is unchanged. Returns a warning if servers or the client certificate were removed,
    /// or if there is no backup.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be written.
    pub fn commit(self) -> Result<Option<String>, ReplaceError> {
        let Self { path, is_new, staged, removed, .. } = self;
        let Some(staged) = staged else { return Ok(None) };

        let unwritable = |error| ReplaceError::Unwritable(path.clone(), error);
        if is_new {
            let created = staged
                .commit()
                .and_then(|()| fs::set_permissions(&path, Permissions::from_mode(NEW_FILE_MODE)));
            return created.map(|()| None).map_err(unwritable);
        }

        // Save the backup first, so that the old contents exist at all times. Each backup gets a new name: `.bak`,
        // `.bak2` and so on. With a single name, `configure -a` followed by `configure -m` would lose the original.
        let backup = match staged.back_up(|file, number| file.with_added_extension(format!("bak{number}"))) {
            Ok(backup) => Some(backup),
            Err(error) if is_read_only(&error) => None,
            Err(error) => return Err(unwritable(error)),
        };
        staged.commit().map_err(unwritable)?;

        let path = path.display();
        let removal_note =
            (!removed.is_empty()).then(|| format!("removed from {path}: {}; ", removed.join(", ")));
        Ok(match backup {
            Some(backup) => {
                removal_note.map(|note| format!("{note}the previous file is kept as {}", backup.display()))
            }
            None => Some(format!(
                "{}{path} has no backup, because its directory cannot be written",
                removal_note.unwrap_or_default()
            )),
        })
    }
}

fn is_read_only(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::PermissionDenied | io::ErrorKind::ReadOnlyFilesystem)
}
