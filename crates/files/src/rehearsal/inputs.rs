//! Keeps the files that the tools read as keys or as data under `hsmd exec --rehearse`.
//!
//! A script that imports `key.pem` often shreds that file next. The import ends with the rehearsal, but the shredding
//! is real, so the key would be nowhere. Each such *input* is therefore copied into the rehearsal's private directory,
//! and comes back when the rehearsal ends. A file that the script has made itself is not kept.

use std::ffi::OsString;
use std::fs::{self, DirBuilder, File, Metadata, OpenOptions};
use std::io::{self, BufRead, BufReader};
use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use serde::{Deserialize, Serialize};

use super::journal::{Journal, content_of, hidden_name};
use crate::attributes::Attributes;
use crate::replace::{SECRET_MODE, copy_beside};
use crate::{os_error_text, parent_directory, scratch};

/// The directory of the copies, inside the rehearsal's.
pub(super) const INPUTS: &str = "inputs";

/// The extension of the file beside each copy that has the copy's [`Record`].
const RECORD: &str = "json";

const PRIVATE_DIRECTORY: u32 = 0o700;

/// An input that the script has removed or changed.
pub struct Rescued {
    /// The path at which a tool has read the input, without links.
    pub path: PathBuf,
    /// The file that now has the input's content. That is `path` itself if the input has been put back.
    pub place: io::Result<PathBuf>,
}

/// An input that has been kept.
pub(super) struct Input {
    copy: PathBuf,
    record: Record,
}

#[derive(Serialize, Deserialize)]
struct Record {
    /// The path without links. Serde would reject a `PathBuf` that is not UTF-8.
    path: OsString,
    attributes: Attributes,
    /// The attributes of the file's directory, and then of each directory above it.
    directories: Vec<Attributes>,
}

/// Under `hsmd exec --rehearse`, keeps a copy of a regular file whose content is older than the rehearsal.
pub(crate) fn keep(named: &Path) -> io::Result<()> {
    let Some(rehearsal) = super::inherited() else { return Ok(()) };
    // A pipe, or an open file that has been removed, has no path.
    let Ok(path) = scratch::path_to_read(named).canonicalize() else { return Ok(()) };
    let metadata = fs::metadata(&path)?;
    if !metadata.is_file() || path.starts_with(rehearsal) || is_new(&metadata, super::start_of(rehearsal)?)? {
        return Ok(());
    }

    let journal = Journal::open(rehearsal)?;
    // A loop may move one file after another to the same path, so the inode names the copy.
    let copy = rehearsal.join(INPUTS).join(format!("{}-{}", metadata.dev(), metadata.ino()));
    let record = copy.with_added_extension(RECORD);
    if record.exists() {
        return Ok(());
    }
    let write = || {
        let mut file =
            OpenOptions::new().write(true).create(true).truncate(true).mode(SECRET_MODE).open(&copy)?;
        io::copy(&mut File::open(&path)?, &mut file)?;
        file.set_modified(metadata.modified()?)?;
        let directories = path.ancestors().skip(1).map(Attributes::of).collect::<io::Result<_>>()?;
        let new = Record { path: path.clone().into(), attributes: Attributes::of(&path)?, directories };
        fs::write(journal.draft(), serde_json::to_vec(&new)?)?;
        // Loses nothing: there is no such record yet.
        fs::rename(journal.draft(), &record)
    };
    write().map_err(|error| {
        io::Error::other(format!(
            "a rehearsal could not keep a copy of this file in TMPDIR: {}",
            os_error_text(&error)
        ))
    })
}

/// Returns whether a file was created or written since the `start` of the rehearsal.
fn is_new(file: &Metadata, start: SystemTime) -> io::Result<bool> {
    // Another machine's clock may have given an earlier file a time in the future.
    let is_recent = |time: SystemTime| (start..=SystemTime::now()).contains(&time);
    // `cp -p` gives a new file an old modification time. Not every file system records the creation, too.
    Ok(is_recent(file.modified()?) || file.created().is_ok_and(is_recent))
}

impl Input {
    /// Returns the inputs of the rehearsal in this directory, ordered by their paths.
    pub(super) fn all(rehearsal: &Path) -> Vec<Self> {
        let read = |entry: fs::DirEntry| {
            let file = Some(entry.path()).filter(|file| file.extension() == Some(RECORD.as_ref()))?;
            let record = serde_json::from_slice(&content_of(&file).ok()?).ok()?;
            Some(Self { copy: file.with_extension(""), record })
        };
        let entries = fs::read_dir(rehearsal.join(INPUTS)).into_iter().flatten().flatten();
        let mut inputs = Vec::from_iter(entries.filter_map(read));
        inputs.sort_by(|one, other| one.record.path.cmp(&other.record.path));
        inputs
    }

    pub(super) fn is_gone(&self) -> bool {
        fs::symlink_metadata(self.path()).is_err()
    }

    /// Puts the input back if it is gone, and otherwise works like [`save_beside`](Self::save_beside).
    pub(super) fn restore(&self) -> Option<Rescued> {
        if !self.is_gone() {
            return self.save_beside();
        }
        // The first name to try is the input's own. The others serve if a file appears there meanwhile.
        let name = |path: &Path, suffix: &str| {
            if suffix.is_empty() { path.into() } else { hidden_name(path, suffix) }
        };
        Some(self.write(name))
    }

    /// Writes the input to a hidden file beside its path, unless that path still has the input's content.
    pub(super) fn save_beside(&self) -> Option<Rescued> {
        let is_unchanged =
            self.path().is_file() && have_same_content(self.path(), &self.copy).unwrap_or(false);
        (!is_unchanged).then(|| self.write(hidden_name))
    }

    fn write(&self, name: impl Fn(&Path, &str) -> PathBuf) -> Rescued {
        let in_own_directory = || {
            self.create_directories()?;
            copy_beside(self.path(), &File::open(&self.copy)?, &self.record.attributes, name)
        };
        Rescued { path: self.path().to_owned(), place: in_own_directory().or_else(|_| self.move_out()) }
    }

    /// Creates the directories above the input that are gone. Their modes may be all that protects the input.
    fn create_directories(&self) -> io::Result<()> {
        let directories = Vec::from_iter(self.path().ancestors().skip(1).zip(&self.record.directories));
        for (directory, attributes) in directories.into_iter().rev() {
            // If a link or a file has taken the directory's place, the creation fails.
            if !fs::symlink_metadata(directory).is_ok_and(|found| found.is_dir()) {
                DirBuilder::new().mode(PRIVATE_DIRECTORY).create(directory)?;
                let mut writable = attributes.clone();
                writable.mode |= PRIVATE_DIRECTORY;
                writable.give_to(&File::open(directory)?, directory);
            }
        }
        Ok(())
    }

    /// Moves the private copy out of the rehearsal's directory, which is about to be removed, into `TMPDIR`. This is
    /// for an input whose own directory cannot be written, and works even on a full disk.
    fn move_out(&self) -> io::Result<PathBuf> {
        let rehearsal = parent_directory(parent_directory(&self.copy));
        let place = rehearsal.with_added_extension(self.copy.file_name().unwrap_or_default());
        // Loses nothing: the new name begins with the random name of the rehearsal's directory.
        fs::rename(&self.copy, &place).map(|()| place)
    }

    fn path(&self) -> &Path {
        Path::new(&self.record.path)
    }
}

/// Compares two files, which may be too large for the memory.
fn have_same_content(one: &Path, other: &Path) -> io::Result<bool> {
    let mut one = BufReader::new(File::open(one)?);
    let mut other = BufReader::new(File::open(other)?);
    loop {
        let left = one.fill_buf()?;
        let right = other.fill_buf()?;
        let length = left.len().min(right.len());
        if length == 0 || left.get(..length) != right.get(..length) {
            return Ok(left.is_empty() && right.is_empty());
        }
        one.consume(length);
        other.consume(length);
    }
}
