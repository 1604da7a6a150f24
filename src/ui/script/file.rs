//! Reads scripts in one piece: transcripts, setup files, and the input of the subcommands `record` and `translate`.

use std::path::Path;

use crate::ui::report;
use crate::ui::sanitize::shown_path;
use files::{ReadError, Text, UnusualSpace, limit, read_text_or_pipe, unreadable};

/// The maximum number of warnings about unusual spaces in one file.
const MAX_WARNINGS: usize = 10;

/// Reads a script from a file or a pipe.
///
/// # Errors
///
/// Fails if the script cannot be read, is too large, or has a line that is not valid text.
pub(crate) fn read_script(path: &Path) -> Result<Text, ReadError> {
    let script = read_text_or_pipe(path, limit::SCRIPT).map_err(unreadable(path));
    files::reserve_for_script(path);
    script
}

/// Warns on standard error about the first few lines that contain an [`UnusualSpace`]. Each line comes with its number.
pub(crate) fn warn_of_spaces<'a>(path: &Path, lines: impl Iterator<Item = (usize, &'a str)>) {
    let found = lines.filter_map(|(number, line)| Some((number, UnusualSpace::find(line)?)));
    for (number, space) in found.take(MAX_WARNINGS) {
        report(&format!("{}:{number}: {space}", shown_path(path)));
    }
}
