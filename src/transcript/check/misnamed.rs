//! Recognizes a recorded session that lacks the extension `.transcript`. The search of a directory does not run such a
//! file, but reports it as skipped.

use std::io::Read;
use std::path::Path;

use files::{Text, limit};

use crate::runner::Action;
use crate::tools::Tool;
use crate::transcript::SavedText;
use crate::transcript::line::{command, tool_of};

/// The extensions that people most often give a recorded session in place of `transcript`.
const USUAL_EXTENSIONS: [&str; 2] = ["txt", "golden"];

/// The number of bytes within which `#! cluster` must stand. Of most files, no more is read.
const HEAD_BYTES: u64 = 8 * 1024;

/// The endings that editors and `patch` give to the copy of a file.
const COPY_SUFFIXES: [&str; 3] = ["~", ".orig", ".bak"];

/// Returns whether a file that was found below the directory `root` may be meant as a test.
pub(crate) fn is_recording(path: &Path, root: &Path) -> bool {
    is_usual_recording(path)
        || (!is_hidden(path, root) && has_cluster_line_and_prompt(path) && !is_copy(path))
}

/// Returns whether a file with one of the [`USUAL_EXTENSIONS`] has a line that begins with a tool's prompt.
fn is_usual_recording(path: &Path) -> bool {
    let has_prompt = |text: Text| SavedText::read(&text).text.lines().any(begins_with_prompt);
    path.extension()
        .is_some_and(|extension| USUAL_EXTENSIONS.iter().any(|it| extension.eq_ignore_ascii_case(it)))
        && files::read_regular_text(path, limit::SCRIPT).is_ok_and(has_prompt)
}

/// A file in a hidden directory counts as hidden, too, because directories such as `.git` and `.svn` have copies of the
/// tests under other names.
fn is_hidden(path: &Path, root: &Path) -> bool {
    path.strip_prefix(root)
        .is_ok_and(|below| below.iter().any(|name| name.as_encoded_bytes().starts_with(b".")))
}

/// Returns whether a file begins with `#! cluster`, apart from comments and other directives, and has a prompt.
pub(super) fn has_cluster_line_and_prompt(path: &Path) -> bool {
    let beginning = read_lossily(path, HEAD_BYTES).unwrap_or_default();
    let mut head =
        beginning.lines().map(str::trim).take_while(|line| line.is_empty() || line.starts_with('#'));
    if !head.any(|line| matches!(Action::in_line(line), Some(Action::Cluster(..)))) {
        return false;
    }

    let text = read_lossily(path, limit::SCRIPT).unwrap_or_default();
    text.lines().map(str::trim_start).any(begins_with_prompt)
}

/// Returns the text in the first `length` bytes of a regular file. Invalid characters are replaced, because those bytes
/// may end in the middle of a character.
fn read_lossily(path: &Path, length: u64) -> Option<String> {
    // Opening a named pipe would wait for a writer.
    if !path.is_file() {
        return None;
    }
    let mut bytes = Vec::new();
    files::open(path).ok()?.take(length).read_to_end(&mut bytes).ok()?;
    Some(SavedText::read(&files::decode_lossily(&bytes)).text)
}

/// The prompt of `key_mgmt_util` also begins ordinary lines, such as `Command: make all`, so it counts only before one of
/// that tool's commands.
fn begins_with_prompt(line: &str) -> bool {
    command(line)
        .is_some_and(|(prompt, typed)| tool_of(prompt) != Tool::Kmu || Tool::Kmu.command(typed).is_some())
}

/// Returns whether a file is named like the copy of a file beside it. Accepts `a.transcript.old`, `#a.transcript#` and
/// `a.bak` beside `a.transcript`, and `b.txt~` beside `b.txt`. Rejects `a.out` beside `a.transcript`.
fn is_copy(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let has_file = |name: &str| path.with_file_name(name).is_file();
    let has_transcript = |stem: &str| has_file(&format!("{stem}.transcript"));

    if let Some((stem, _)) = name.trim_start_matches('#').rsplit_once(".transcript") {
        return has_transcript(stem);
    }
    let original = COPY_SUFFIXES.iter().find_map(|suffix| name.strip_suffix(suffix));
    original.is_some_and(|original| has_file(original) || has_transcript(original))
}
