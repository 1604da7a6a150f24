//! Records what the tools write under `hsmd exec --rehearse`, so that [`undo`](super::undo) can take it back.
//!
//! A script's next step may be any program, so the tools write where the script says. The *journal*, a directory of the
//! rehearsal, has a `History` for each such path. A file's earlier content is copied to a hidden file beside it, so
//! that it outlasts even a rehearsal that is killed.

use std::ffi::OsString;
use std::fs::{self, File};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io::{self, Read};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use rustix::process::{Uid, geteuid};
use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

use crate::access_log::canonical;
use crate::attributes::Attributes;
use crate::{limit, os_error_text};

/// The name of the journal in the rehearsal's directory.
pub(super) const JOURNAL: &str = "journal";

/// The file in the rehearsal's directory to which a record is written before it is moved into place.
const DRAFT: &str = "draft";

const OTHER_USER: &str = "the rehearsal could not put this file back, because it runs as another user; \
    start `hsmd exec --rehearse` as the user of this program, for example under sudo";

/// What the tools have done at one path, oldest first.
#[derive(Serialize, Deserialize)]
pub(super) struct History {
    /// The path without links. Serde would reject a `PathBuf` that is not UTF-8.
    pub(super) path: OsString,
    pub(super) steps: Vec<Step>,
}

#[derive(Clone, Serialize, Deserialize)]
pub(super) enum Step {
    /// A tool has created a directory.
    Directory,
    /// The tools have written a file once or several times, and the script has not changed it in between.
    File {
        /// The file before the first write, if there was one.
        earlier: Option<Earlier>,
        written: Writes,
    },
}

/// The facts by which a file is recognized as the tools have left it.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Writes {
    /// The [`digest`] of each content that the tools have written.
    digests: Vec<u64>,
    /// The file's time after the last write, once that has ended. A real run may write the same content later.
    modified: Option<SystemTime>,
}

/// A file as it was before a tool replaced it.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Earlier {
    /// The hidden copy. An empty file, such as `mktemp` creates, needs none.
    pub(super) copy: Option<OsString>,
    pub(super) state: State,
    /// The tools of release 2 record none. The file then keeps the attributes that it has at the end.
    pub(super) attributes: Option<Attributes>,
}

/// The version of a file.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(super) struct State {
    pub(super) digest: u64,
    pub(super) modified: SystemTime,
}

/// Calls `write`, which gives the regular file `target` this content, or creates it. `back_up` must copy the old file
/// to a name from [`hidden_name`]. The journal is written first, because a signal may end this program at any moment.
pub(crate) fn replacing(
    target: &Path,
    content: &[u8],
    back_up: impl FnOnce(&Path) -> io::Result<PathBuf>,
    write: impl FnOnce() -> io::Result<()>,
) -> io::Result<()> {
    let Some(journal) = Journal::open_for(target)? else { return write() };
    let path = canonical(target);
    let unkept = |error| {
        io::Error::other(format!("a rehearsal could not put this file back: {}", os_error_text(&error)))
    };
    let old = path.exists().then(|| State::of(&path)).transpose().map_err(unkept)?;

    let steps_before = journal.steps(&path)?;
    let mut steps = steps_before.clone();
    let continued = steps.pop_if(
        |step| matches!(step, Step::File { written, .. } if old.is_some_and(|old| written.have_left(old))),
    );
    let (earlier, mut digests) = if let Some(Step::File { earlier, written }) = continued {
        (earlier, written.digests)
    } else {
        (old.map(|old| Earlier::keep(&path, old, back_up)).transpose().map_err(unkept)?, Vec::new())
    };
    digests.push(digest(content));
    let save = |modified| {
        let step =
            Step::File { earlier: earlier.clone(), written: Writes { digests: digests.clone(), modified } };
        journal.save(&path, [steps.as_slice(), &[step]].concat())
    };
    save(None)?;

    let result = write();
    match fs::metadata(&path) {
        Ok(new) => save(Some(new.modified()?))?,
        Err(_) if old.is_none() => journal.save(&path, steps_before)?,
        Err(_) => {}
    }
    result
}

/// Calls `create`, which creates a file in the directory of `beside`, replaces none, and returns the file's path.
///
/// # Errors
///
/// Fails if `create` fails, or if the rehearsal could not remove the file afterwards.
pub fn creating(beside: &Path, create: impl FnOnce() -> io::Result<PathBuf>) -> io::Result<PathBuf> {
    let Some(journal) = Journal::open_for(beside)? else { return create() };
    let path = create()?;
    let State { digest, modified } = State::of(&path)?;
    let written = Writes { digests: vec![digest], modified: Some(modified) };
    journal.add(&path, Step::File { earlier: None, written })?;
    Ok(path)
}

/// Works like [`fs::create_dir_all`], but a rehearsal removes the new directories afterwards.
///
/// # Errors
///
/// Fails like that function, or if the rehearsal could not remove the directories.
pub fn create_directories(path: &Path) -> io::Result<()> {
    let Some(journal) = Journal::open_for(path)? else { return fs::create_dir_all(path) };
    let is_missing = |directory: &&Path| !directory.as_os_str().is_empty() && !directory.exists();
    let missing = Vec::from_iter(path.ancestors().take_while(is_missing));
    for directory in missing.into_iter().rev() {
        // A path such as `new/..` exists as soon as its parent does.
        if !directory.is_dir() {
            fs::create_dir(directory)?;
            journal.add(directory, Step::Directory)?;
        }
    }
    Ok(())
}

/// Returns the name for the copy of a file: `key.pem` gives `.before-rehearsal.key.pem`. The script's wildcards do not
/// match a hidden name, whereas a pattern such as `*.pem` in `.gitignore` does.
pub(crate) fn hidden_name(path: &Path, number: &str) -> PathBuf {
    let mut name = OsString::from(format!(".before-rehearsal{number}."));
    name.push(path.file_name().unwrap_or_default());
    path.with_file_name(name)
}

/// The journal, which is locked while this value exists. Tools thus take turns, and none writes during the undoing.
pub(super) struct Journal {
    path: PathBuf,
    _lock: File,
}

impl Journal {
    /// Waits for the lock of the journal of the rehearsal in this directory.
    pub(super) fn lock(rehearsal: &Path) -> io::Result<Self> {
        let path = rehearsal.join(JOURNAL);
        let lock = File::open(&path)?;
        lock.lock()?;
        // The rehearsal may have ended during the wait, and has then moved the journal away.
        fs::metadata(&path).map(|_| Self { path, _lock: lock })
    }

    /// Returns the journal that must record a write of `path`, if any.
    fn open_for(path: &Path) -> io::Result<Option<Self>> {
        super::refuse_escaped()?;
        // A program that has begun a rehearsal itself sends its commands' files to a scratch directory.
        let Some(rehearsal) = super::inherited().filter(|_| super::entered().is_none()) else {
            return Ok(None);
        };
        (!canonical(path).starts_with(rehearsal)).then(|| Self::open(rehearsal)).transpose()
    }

    /// Like [`lock`](Self::lock), for a tool. Fails unless the rehearsal can put back the files of the tool's user.
    pub(super) fn open(rehearsal: &Path) -> io::Result<Self> {
        let journal = Self::lock(rehearsal).map_err(|_| io::Error::other(super::ENDED))?;
        let owner = Uid::from_raw(fs::metadata(&journal.path)?.uid());
        if owner.is_root() || owner == geteuid() { Ok(journal) } else { Err(io::Error::other(OTHER_USER)) }
    }

    pub(super) fn draft(&self) -> PathBuf {
        self.path.with_file_name(DRAFT)
    }

    fn add(&self, path: &Path, step: Step) -> io::Result<()> {
        let path = canonical(path);
        self.save(&path, [self.steps(&path)?, vec![step]].concat())
    }

    fn steps(&self, path: &Path) -> io::Result<Vec<Step>> {
        let file = self.file_for(path);
        if file.exists() { Ok(History::read(&file)?.steps) } else { Ok(Vec::new()) }
    }

    fn save(&self, path: &Path, steps: Vec<Step>) -> io::Result<()> {
        fs::write(self.draft(), serde_json::to_vec(&History { path: path.into(), steps })?)?;
        // Loses nothing: the new history has all that the old one had.
        fs::rename(self.draft(), self.file_for(path))
    }

    fn file_for(&self, path: &Path) -> PathBuf {
        self.path.join(digest(path.as_os_str().as_encoded_bytes()).to_string())
    }
}

impl History {
    pub(super) fn read(file: &Path) -> io::Result<Self> {
        Ok(serde_json::from_slice(&content_of(file)?)?)
    }
}

impl Writes {
    /// Returns whether a file is as the tools have left it.
    pub(super) fn have_left(&self, now: State) -> bool {
        self.digests.contains(&now.digest) && self.modified.is_none_or(|time| time == now.modified)
    }
}

impl Earlier {
    fn keep(
        path: &Path,
        state: State,
        back_up: impl FnOnce(&Path) -> io::Result<PathBuf>,
    ) -> io::Result<Self> {
        let copy = if fs::metadata(path)?.len() == 0 { None } else { Some(back_up(path)?.into()) };
        Ok(Self { copy, state, attributes: Some(Attributes::of(path)?) })
    }
}

impl State {
    pub(super) fn of(path: &Path) -> io::Result<Self> {
        Ok(Self { digest: digest(&content_of(path)?), modified: fs::metadata(path)?.modified()? })
    }
}

/// Reads exactly this file. The crate's usual readers might take a stand-in, and would log an access of the command.
pub(super) fn content_of(path: &Path) -> io::Result<Zeroizing<Vec<u8>>> {
    let file = File::open(path)?;
    let length = file.metadata()?.len();
    if length > limit::STATE {
        return Err(io::ErrorKind::FileTooLarge.into());
    }
    let mut content = Zeroizing::new(Vec::with_capacity(usize::try_from(length).unwrap_or_default()));
    file.take(limit::STATE).read_to_end(&mut content)?;
    Ok(content)
}

/// Returns a hash by which a content is recognized. Unlike a file's time, it is known before the file is written.
pub(super) fn digest(content: &[u8]) -> u64 {
    let mut hasher = DefaultHasher::new();
    content.hash(&mut hasher);
    hasher.finish()
}
