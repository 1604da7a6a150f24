//! Finds the tests in a directory.

use std::collections::{HashMap, HashSet};
use std::path::{Path, PathBuf};
use std::{fs, io};

use files::{AccessError, Text, limit};

use super::verdict::Verdict;
use crate::programs::cloudhsm_mgmt_util::text_file::is_markdown;
use crate::transcript::{Finding, FindingKind, Runbook};

/// A file to check or to name.
pub(super) struct Found {
    pub(super) path: PathBuf,
    /// The verdict and its reason, if they are known without playing anything.
    pub(super) verdict: Option<(Verdict, Finding)>,
}

/// Returns the named files, and those of the named directories. A file that is both named and found is listed once, at
/// its first position. Only naming it or its directory again repeats it.
pub(super) fn find(paths: &[PathBuf]) -> Vec<Found> {
    let named = paths.iter().filter(|path| !path.is_dir()).map(|path| location(path)).collect();
    let mut mentions = HashMap::<PathBuf, usize>::new();
    let mut listed = HashSet::new();
    let mut all = Vec::new();

    for path in paths {
        let mention = mentions.entry(location(path)).or_default();
        *mention += 1;

        let files = if path.is_dir() {
            in_directory(path, &named)
        } else {
            vec![Found { path: path.clone(), verdict: None }]
        };
        for file in files {
            let location = location(&file.path);
            if !named.contains(&location) || listed.insert((location, *mention)) {
                all.push(file);
            }
        }
    }
    all
}

/// Returns one path for all spellings of a file's directory. A link to a file stays a test of its own.
fn location(path: &Path) -> PathBuf {
    match (path.with_file_name(".").canonicalize(), path.file_name()) {
        (Ok(directory), Some(name)) => directory.join(name),
        _ => path.to_owned(),
    }
}

/// Returns what a directory has, in the order of the paths. A page that is also `named` is never skipped.
fn in_directory(path: &Path, named: &HashSet<PathBuf>) -> Vec<Found> {
    let mut found = Vec::new();
    search(path, &mut found);
    for file in found.iter_mut().filter(|file| named.contains(&location(&file.path))) {
        file.verdict = None;
    }

    found.sort_by(|one, other| one.path.cmp(&other.path));
    if found.iter().all(|it| matches!(it.verdict, Some((Verdict::Skipped, _)))) {
        let verdict = Some((Verdict::Invalid, FindingKind::NoTestInDirectory.into()));
        found.push(Found { path: path.to_owned(), verdict });
    }
    found
}

/// Adds the transcripts and pages below a directory. Links to directories are not followed.
fn search(directory: &Path, found: &mut Vec<Found>) {
    let entries = match fs::read_dir(directory).and_then(Iterator::collect::<io::Result<Vec<_>>>) {
        Ok(entries) => entries,
        Err(error) => {
            let verdict = Some((Verdict::Invalid, AccessError::from(error).into()));
            return found.push(Found { path: directory.to_owned(), verdict });
        }
    };
    for entry in entries {
        let path = entry.path();
        // These are the lock files of Emacs, and the resource forks that macOS writes to other file systems.
        let is_side_file = matches!(entry.file_name().as_encoded_bytes(), [b'.', b'#' | b'_', ..]);
        if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
            search(&path, found);
        } else if !is_side_file && path.extension().is_some_and(|extension| extension == "transcript") {
            found.push(Found { path, verdict: None });
        } else if !is_side_file && is_markdown(&path) {
            found.extend(page(path));
        }
    }
}

/// Returns a Markdown file if it is a test, or if a reader might take it for one.
fn page(path: PathBuf) -> Option<Found> {
    let skipped =
        |path, reason: FindingKind| Some(Found { path, verdict: Some((Verdict::Skipped, reason.into())) });
    let bytes = match files::read_regular(&path, limit::SCRIPT) {
        Ok(bytes) => bytes,
        Err(error) => return skipped(path, FindingKind::Unreadable(error.to_string())),
    };
    // A test with a wrong byte is still a test, and fails when it is read.
    let (runbook, error) = match Text::decode(&bytes) {
        Ok(text) => (Runbook::of_page(&text), None),
        Err(error) => (Runbook::of_page(&String::from_utf8_lossy(&bytes).replace('\0', "")), Some(error)),
    };
    if runbook.is_test() {
        return Some(Found { path, verdict: None });
    }
    match error {
        Some(error) => skipped(path, FindingKind::Unreadable(error.to_string())),
        None if runbook.resembles_test() => skipped(path, FindingKind::NoTest),
        None => None,
    }
}
