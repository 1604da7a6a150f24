//! Finds the setup files of a run of `check`. A pattern such as `tests/*` names them along with the tests, and
//! `--update` would take them for scripts, and turn them into transcripts.

use std::collections::HashSet;
use std::path::{Path, PathBuf};

use files::limit;

use super::search::Found;
use super::verdict::{CheckMode, Verdict};
use crate::runner::Setup;
use crate::transcript::text_file::TextFile;
use crate::transcript::{FindingKind, Runbook};

/// Returns the canonical paths of the file of `--setup`, and of the files that the tests name with `#! setup-file`. Such
/// a directive counts even if `--setup` or `--config` overrides it. `values` has the arguments of `--var`.
pub(crate) fn find(found: &[Found], setup_option: Option<&Path>, values: &[String]) -> HashSet<PathBuf> {
    let tests = found.iter().filter(|file| !file.is_skipped_recording());
    let named = tests.flat_map(|file| named_in(&file.path, values));
    named.chain(setup_option.map(Path::to_owned)).filter_map(|path| path.canonicalize().ok()).collect()
}

fn named_in(test: &Path, values: &[String]) -> Vec<PathBuf> {
    // Parsing takes much longer than a search, and most files have no such directive.
    if !files::read_regular_text(test, limit::SCRIPT).is_ok_and(|text| text.contains("setup-file")) {
        return Vec::new();
    }
    let Some(file) = TextFile::peek(test) else { return Vec::new() };
    let paths = match &file.runbook {
        Some(runbook) => runbook.setup_files(values),
        // A script has its directives in the same form as a transcript.
        None => Runbook::of_transcript(&file.saved.text).setup_files(values),
    };
    paths.iter().map(|path| Setup::locate(path, file.directory())).collect()
}

/// Marks the setup files among the files to check as skipped.
///
/// If no test is left, a check must not pass, so the setup files are invalid instead. An update still succeeds, so that
/// a shell loop can update the files of `tests/*` one by one. Such a loop protects only the file of `--setup`. A run
/// without the tests does not see their `#! setup-file` lines, and takes the files that those lines name for scripts.
pub(crate) fn skip(found: &mut Vec<Found>, setups: &HashSet<PathBuf>, mode: CheckMode) {
    let is_named_as_setup = |file: &Found| file.path.canonicalize().is_ok_and(|path| setups.contains(&path));
    // A setup may have a line that looks like a prompt. It is still no recording, and gets no mention in a directory.
    found.retain(|file| !(file.is_skipped_recording() && is_named_as_setup(file)));

    // If a transcript or a page is named as a setup by mistake, it is still a test.
    let is_setup = |file: &Found| {
        is_named_as_setup(file) && TextFile::peek(&file.path).is_some_and(|text| text.runbook.is_none())
    };
    let has_test = found.iter().any(|file| file.verdict.is_none() && !is_setup(file));
    let (verdict, reason) = if has_test || mode != CheckMode::Check {
        (Verdict::Skipped, FindingKind::SkippedSetup)
    } else {
        (Verdict::Invalid, FindingKind::OnlySetup)
    };
    for file in found.iter_mut().filter(|file| is_setup(file)) {
        file.verdict = Some((verdict, reason.clone().into()));
    }
}
