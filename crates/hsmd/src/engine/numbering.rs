//! The key handles and user IDs that a test has chosen for the next new keys and users of a test cluster.
//!
//! With them, a script that contains real handles and IDs can run on a test cluster. Any HSM may create the next key,
//! so all HSMs share one list of these numbers.

use std::fs::{File, OpenOptions};
use std::io::{self, Read};
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

use hsm::ChosenNumbers;

/// The file in a cluster's directory. It exists once a number has been chosen.
const FILE_NAME: &str = "chosen-numbers.json";

/// A handle to the list of chosen numbers; clones refer to the same one. The default is an empty list in memory.
#[derive(Clone)]
pub struct Numbering(Storage);

#[derive(Clone)]
enum Storage {
    Memory(Arc<Mutex<ChosenNumbers>>),
    /// A file, because the cluster, its clone and the scripts may run in different processes.
    File(PathBuf),
}

impl Default for Numbering {
    fn default() -> Self {
        Self(Storage::Memory(Arc::default()))
    }
}

impl Numbering {
    /// Returns the list of the test cluster in this directory.
    #[must_use]
    pub fn in_directory(directory: &Path) -> Self {
        // The path is made absolute, because the working directory may change later.
        let path = directory.join(FILE_NAME);
        Self(Storage::File(std::path::absolute(&path).unwrap_or(path)))
    }

    /// Runs `work` with exclusive access to the list, and saves its changes.
    ///
    /// # Errors
    ///
    /// If the file cannot be read or written.
    pub fn update<T>(&self, work: impl FnOnce(&mut ChosenNumbers) -> T) -> io::Result<T> {
        match &self.0 {
            Storage::Memory(chosen) => Ok(work(&mut chosen.lock().unwrap_or_else(PoisonError::into_inner))),
            Storage::File(path) => {
                let mut options = OpenOptions::new();
                let file = options.read(true).write(true).create(true).truncate(false).mode(0o600).open(path);
                file.and_then(|file| update_file(file, work)).map_err(|error| {
                    let text = format!("{}: {}", path.display(), files::os_error_text(&error));
                    io::Error::new(error.kind(), text)
                })
            }
        }
    }

    /// Like [`update`](Self::update), but skips `work` and creates no file if no number is chosen.
    ///
    /// # Errors
    ///
    /// If the file cannot be read or written.
    pub fn update_if_used(&self, work: impl FnOnce(&mut ChosenNumbers)) -> io::Result<()> {
        if matches!(&self.0, Storage::File(path) if !path.exists()) {
            return Ok(());
        }
        self.update(|chosen| {
            if !chosen.is_empty() {
                work(chosen);
            }
        })
    }
}

fn update_file<T>(mut file: File, work: impl FnOnce(&mut ChosenNumbers) -> T) -> io::Result<T> {
    // A failure to lock is ignored, so that a file system without locks still works. Closing the file unlocks it.
    let _ = file.lock();
    let mut bytes = Vec::new();
    file.read_to_end(&mut bytes)?;
    let before = if bytes.is_empty() { ChosenNumbers::default() } else { serde_json::from_slice(&bytes)? };
    let mut chosen = before.clone();
    let result = work(&mut chosen);
    if chosen != before {
        // The file is never truncated, because a process that is killed could then leave it empty. If the new JSON is
        // shorter than the old, spaces overwrite the rest.
        let mut written = serde_json::to_vec(&chosen)?;
        written.resize(written.len().max(bytes.len()), b' ');
        file.write_all_at(&written, 0)?;
    }
    Ok(result)
}
