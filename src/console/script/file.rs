//! Scripts that are read as a whole: transcripts, set-up files, and the input of `record` and `translate`.

use std::path::Path;

use crate::console::report;
use files::{Text, UnreadableFile, UnusualSpace, limit, read_text_or_pipe, unreadable};

/// How many lines with an unusual space are named.
const NAMED: usize = 10;

/// Reads a script from a file or a pipe.
///
/// # Errors
///
/// If it cannot be read, is too large, or has a line that is not text.
pub fn read_script(path: &Path) -> Result<Text, UnreadableFile> {
    read_text_or_pipe(path, limit::SCRIPT).map_err(unreadable(path))
}

/// Names on standard error the first of these numbered command lines that have an [`UnusualSpace`].
pub fn warn_of_spaces<'a>(path: &Path, lines: impl Iterator<Item = (usize, &'a str)>) {
    let found = lines.filter_map(|(number, line)| Some((number, UnusualSpace::find(line)?)));
    for (number, space) in found.take(NAMED) {
        report(&format!("{}:{number}: {space}", path.display()));
    }
}
