//! Turns the paths on the command line of `check` into a list of files.
//!
//! A directory is searched for tests. These are `*.transcript` files, and pages (Markdown files) that state their
//! cluster with `#! cluster`. Other files that may be meant as tests are reported as skipped, so that no test is lost in
//! silence.

use std::collections::{HashMap, HashSet};
use std::path::{Path, PathBuf};
use std::{fs, io};

use files::{AccessError, Text, limit};

use super::misnamed::{has_cluster_line_and_prompt, is_recording};
use super::verdict::Verdict;
use crate::transcript::text_file::is_markdown;
use crate::transcript::{Finding, FindingKind, Runbook};

/// A file to check, or a path that is only reported as skipped or invalid.
pub(crate) struct Found {
    pub(crate) path: PathBuf,
    /// The verdict and its reason, if they are known without playing anything.
    pub(crate) verdict: Option<(Verdict, Finding)>,
}

impl Found {
    /// Returns a file that does not run. If it states a cluster, it is certainly meant as a test, and so fails.
    fn left_out(path: PathBuf, reason: FindingKind, states_cluster: bool) -> Self {
        let verdict = if states_cluster { Verdict::FailedAsSkipped } else { Verdict::Skipped };
        Self { path, verdict: Some((verdict, reason.into())) }
    }

    /// Returns whether this is a recorded session that is skipped because of its extension.
    pub(crate) fn is_skipped_recording(&self) -> bool {
        self.verdict.as_ref().is_some_and(|(_, reason)| reason.kind == FindingKind::OtherExtension)
    }

    /// Implements `--fail-skipped`: fails the file if it is skipped, unless it is known to be no test.
    pub(crate) fn fail_if_skipped(&mut self) {
        if let Some((verdict @ Verdict::Skipped, reason)) = &mut self.verdict
            && !matches!(reason.kind, FindingKind::SkippedSetup | FindingKind::OnlySkippedSessions)
        {
            *verdict = Verdict::FailedAsSkipped;
        }
    }
}

/// Returns the named files, and the files in the named directories.
///
/// A file to which several paths lead is listed once, at its first position. A file is repeated only if the same path is
/// given again. So `dir dir/a.md` lists `a.md` once, but `dir/a.md dir/a.md` lists it twice.
pub(crate) fn find(paths: &[PathBuf]) -> Vec<Found> {
    let named = paths.iter().filter(|path| !path.is_dir()).map(|path| location(path)).collect();
    let mut mentions = HashMap::<PathBuf, usize>::new();
    let mut listed = HashSet::new();
    let mut all = Vec::new();

    for path in paths {
        // `mention` becomes 1 when a path is given for the first time, 2 for the second time, and so on.
        let mention = mentions.entry(location(path)).or_default();
        *mention += 1;

        let files = if path.is_dir() {
            in_directory(path, &named)
        } else {
            vec![Found { path: path.clone(), verdict: None }]
        };
        for file in files {
            if listed.insert((location(&file.path), *mention)) {
                all.push(file);
            }
        }
    }
    all
}

/// Returns the path with its directory resolved, so that `a.md` and `./a.md` compare as equal. The file name is not
/// resolved, so a link to a file stays a test of its own.
fn location(path: &Path) -> PathBuf {
    match (path.with_file_name(".").canonicalize(), path.file_name()) {
        (Ok(directory), Some(name)) => directory.join(name),
        _ => path.to_owned(),
    }
}

/// Returns the files below a directory, in the order of their paths. A page that is also `named` on the command line is
/// never skipped. If there is no test, the directory itself is added as invalid.
fn in_directory(path: &Path, named: &HashSet<PathBuf>) -> Vec<Found> {
    let mut found = Vec::new();
    search(path, path, &mut found);
    // A recording that is also named runs where it is named. In `dir dir/cleanup.txt`, it must follow the other files.
    found.retain(|file| !(file.is_skipped_recording() && named.contains(&location(&file.path))));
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

/// Adds the transcripts, pages and other recordings below a directory. Links to directories are not followed.
/// `root` is the directory that the command line names.
fn search(directory: &Path, root: &Path, found: &mut Vec<Found>) {
    let entries = match fs::read_dir(directory).and_then(Iterator::collect::<io::Result<Vec<_>>>) {
        Ok(entries) => entries,
        Err(error) => {
            let verdict = Some((Verdict::Invalid, AccessError::from(error).into()));
            return found.push(Found { path: directory.to_owned(), verdict });
        }
    };
    for entry in entries {
        let path = entry.path();
        // Names that begin with `.#` are the lock files of Emacs. Those with `._` are the resource forks that macOS
        // writes to other file systems.
        let is_side_file = matches!(entry.file_name().as_encoded_bytes(), [b'.', b'#' | b'_', ..]);
        if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
            search(&path, root, found);
        } else if !is_side_file && path.extension().is_some_and(|extension| extension == "transcript") {
            found.push(Found { path, verdict: None });
        } else if !is_side_file && is_markdown(&path) {
            found.extend(page(path));
        } else if !is_side_file && is_recording(&path, root) {
            let states_cluster = has_cluster_line_and_prompt(&path);
            found.push(Found::left_out(path, FindingKind::OtherExtension, states_cluster));
        }
    }
}

/// Returns the entry for a Markdown file. A test is to be played. A file that is unreadable, or that a reader might
/// take for a test, is reported as skipped. Any other file is ignored.
fn page(path: PathBuf) -> Option<Found> {
    let skipped = |path, reason| Some(Found::left_out(path, reason, false));
    let bytes = match files::read_regular(&path, limit::SCRIPT) {
        Ok(bytes) => bytes,
        Err(error) => return skipped(path, FindingKind::Unreadable(error.to_string())),
    };
    // A test that is not valid text must not be skipped. So it is recognized from a lossy decoding here, and fails
    // later, when it is read to be played.
    let (runbook, error) = match Text::decode(&bytes) {
        Ok(text) => (Runbook::of_page(&text), None),
        Err(error) => (Runbook::of_page(&files::decode_lossily(&bytes).replace('\0', "")), Some(error)),
    };
    if runbook.is_test() {
        return Some(Found { path, verdict: None });
    }
    if let Some(line) = runbook.unread_cluster_line() {
        return Some(Found {
            path,
            verdict: Some((Verdict::FailedAsSkipped, FindingKind::UnreadDirective.at(line))),
        });
    }
    match error {
        Some(error) => skipped(path, FindingKind::Unreadable(error.to_string())),
        None if runbook.skips_all_sessions() => skipped(path, FindingKind::OnlySkippedSessions),
        None if runbook.resembles_test() => skipped(path, FindingKind::NoTest),
        None => None,
    }
}
