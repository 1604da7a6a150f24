//! Takes back what the [`journal`](super::journal) has recorded, and restores the [`inputs`](super::inputs), when
//! `hsmd exec --rehearse` ends.
//!
//! A file is put back or removed only while it is as the tools have left it. Otherwise the script or a real run has
//! changed it, and both the file and its earlier content are left.

use std::path::{Path, PathBuf};
use std::{fs, io};

use zeroize::Zeroizing;

use super::inputs::{INPUTS, Input, Rescued};
use super::journal::{Earlier, History, JOURNAL, Journal, State, Step, Writes, content_of, digest};
use crate::access_log::canonical;
use crate::attributes::Attributes;
use crate::{os_error_text, replace};

/// The name of the journal once its rehearsal has ended.
const CLOSED_JOURNAL: &str = "closed-journal";

/// What has become of the files of a rehearsal. Both lists are ordered by their paths.
#[expect(missing_docs, reason = "the types say it")]
pub struct Files {
    pub written: Vec<Written>,
    pub rescued: Vec<Rescued>,
}

/// A file or directory that the tools have written.
pub struct Written {
    /// The path, without links.
    pub path: PathBuf,
    /// Why the path is not as it was before the rehearsal, or `None` if it is.
    pub obstacle: Option<Obstacle>,
    /// The files that still hold earlier contents of the path, oldest first.
    pub copies: Vec<PathBuf>,
}

/// The reason why a write has not been undone.
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the error messages describe the variants")]
pub enum Obstacle {
    #[error("another program has changed it since")]
    Changed,
    #[error("another program has moved or removed it since")]
    Gone,
    #[error("the copy of its earlier content has been changed or removed")]
    CopyDamaged,
    #[error("its content is back, but its owner, group, mode or ACL could not be set as before")]
    OtherAccess,
    #[error("written by a rehearsal that was killed")]
    Killed,
    #[error("{}", os_error_text(.0))]
    System(#[from] io::Error),
}

/// Lets the child processes of the rehearsal in this directory read and write files.
///
/// # Errors
///
/// Fails if the journal cannot be created.
pub fn begin(rehearsal: &Path) -> io::Result<()> {
    fs::create_dir(rehearsal.join(INPUTS))?;
    fs::create_dir(rehearsal.join(JOURNAL))
}

/// Undoes all writes, and restores all inputs. A tool that still runs can write no file afterwards.
///
/// # Errors
///
/// Fails if the journal is gone, for example because the script has emptied `TMPDIR`.
pub fn end(rehearsal: &Path) -> io::Result<Files> {
    let _journal = Journal::lock(rehearsal)?;
    let closed = rehearsal.join(CLOSED_JOURNAL);
    // Loses nothing: nothing else has the new name.
    fs::rename(rehearsal.join(JOURNAL), &closed)?;

    // A tool may have replaced an input after reading it. If the script has then removed the file, the input comes back
    // first, and the undoing finds the file as it was. Otherwise the undoing itself puts the input back.
    let (gone, present): (Vec<_>, Vec<_>) = Input::all(rehearsal).into_iter().partition(Input::is_gone);
    let mut rescued = Vec::from_iter(gone.iter().filter_map(Input::restore));
    let written = histories(&closed).map(undo_all);
    rescued.extend(present.iter().filter_map(Input::restore));
    rescued.sort_by(|one, other| one.path.cmp(&other.path));
    Ok(Files { written: written?, rescued })
}

/// Returns what a killed rehearsal has left behind. Nothing is undone, because somebody may rely on the files by now.
/// So an input that is gone comes back only under a hidden name.
#[must_use]
pub fn left_by_killed(rehearsal: &Path) -> Files {
    let histories = [JOURNAL, CLOSED_JOURNAL].into_iter().flat_map(|name| histories(&rehearsal.join(name)));
    let left = |History { path, steps }| {
        let path = PathBuf::from(path);
        let copies = Vec::from_iter(copies_of(&steps).filter(|copy| copy.exists()));
        let is_as_written = matches!(steps.last(), Some(Step::File { written, .. })
            if path.is_file() && State::of(&path).is_ok_and(|now| written.have_left(now)));
        let is_left = is_as_written || !copies.is_empty();
        is_left.then_some(Written { path, obstacle: Some(Obstacle::Killed), copies })
    };
    Files {
        written: histories.flatten().filter_map(left).collect(),
        rescued: Input::all(rehearsal).iter().filter_map(Input::save_beside).collect(),
    }
}

fn undo_all(mut histories: Vec<History>) -> Vec<Written> {
    // One path may have to wait for another: a directory for its files, or a hard link for a later write to its twin.
    let remaining = |histories: &[History]| histories.iter().map(|it| it.steps.len()).sum::<usize>();
    loop {
        let before = remaining(&histories);
        let written = Vec::from_iter(histories.iter_mut().map(undo));
        if remaining(&histories) == before {
            return written;
        }
    }
}

/// Returns the histories of a journal, ordered by their paths.
fn histories(journal: &Path) -> io::Result<Vec<History>> {
    let read = |entry: io::Result<fs::DirEntry>| History::read(&entry?.path());
    let mut histories = fs::read_dir(journal)?.map(read).collect::<io::Result<Vec<_>>>()?;
    // A file that could not be created has a history without steps.
    histories.retain(|history| !history.steps.is_empty());
    histories.sort_by(|one, other| one.path.cmp(&other.path));
    Ok(histories)
}

/// Undoes the steps from the last one on, and removes them from the history, up to the first obstacle.
fn undo(History { path, steps }: &mut History) -> Written {
    let path = PathBuf::from(&path);
    while let Some(step) = steps.last() {
        if let Err(obstacle) = undo_step(&path, step) {
            return Written { path, obstacle: Some(obstacle), copies: copies_of(steps).collect() };
        }
        steps.pop();
    }
    Written { path, obstacle: None, copies: Vec::new() }
}

fn undo_step(path: &Path, step: &Step) -> Result<(), Obstacle> {
    let now = match fs::symlink_metadata(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Err(Obstacle::Gone),
        found => found?,
    };
    match step {
        // A link has taken the place of the path, or of a directory above it.
        _ if canonical(path) != path => Err(Obstacle::Changed),
        // Loses nothing: only an empty directory can be removed.
        Step::Directory => Ok(fs::remove_dir(path)?),
        Step::File { .. } if !now.is_file() => Err(Obstacle::Changed),
        Step::File { earlier, written } => undo_writes(path, earlier.as_ref(), written),
    }
}

fn undo_writes(path: &Path, earlier: Option<&Earlier>, written: &Writes) -> Result<(), Obstacle> {
    let now = State::of(path)?;
    let Some(earlier) = earlier else {
        // Loses nothing: a tool has created the file, which still has the tool's content.
        return if written.have_left(now) { Ok(fs::remove_file(path)?) } else { Err(Obstacle::Changed) };
    };
    let attributes = earlier.attributes.clone().map_or_else(|| Attributes::of(path), Ok)?;
    // The content is as before if the write has failed or changed nothing, or if the script has put it back itself.
    if now.digest != earlier.state.digest {
        if !written.have_left(now) {
            return Err(Obstacle::Changed);
        }
        replace::restore_content(path, &earlier_content(earlier)?, &attributes)?;
    }
    // The step before this one knows the file by its time, too.
    replace::restore_metadata(path, &attributes, earlier.state.modified)?;
    if !Attributes::of(path)?.grants_same_access(&attributes) {
        return Err(Obstacle::OtherAccess);
    }
    // The script may have removed the copy, together with its directory.
    let copy = earlier.copy.as_ref().filter(|copy| Path::new(copy).exists());
    // Loses nothing: the file has the content of this copy again.
    Ok(copy.map_or(Ok(()), fs::remove_file)?)
}

fn earlier_content(earlier: &Earlier) -> Result<Zeroizing<Vec<u8>>, Obstacle> {
    let content = earlier.copy.as_ref().map_or(Ok(Zeroizing::default()), |copy| content_of(copy.as_ref()));
    match content {
        Ok(content) if digest(&content) == earlier.state.digest => Ok(content),
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error.into()),
        Ok(_) | Err(_) => Err(Obstacle::CopyDamaged),
    }
}

fn copies_of(steps: &[Step]) -> impl Iterator<Item = PathBuf> {
    steps.iter().filter_map(|step| match step {
        Step::File { earlier, .. } => earlier.as_ref()?.copy.as_ref().map(PathBuf::from),
        Step::Directory => None,
    })
}
