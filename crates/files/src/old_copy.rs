//! Keeps a numbered copy of a file that is about to be replaced, and whose content somebody may still need.

use std::io;
use std::path::{Path, PathBuf};

use crate::replace::{back_up, is_forbidden};
use crate::standard_stream::resolve_links;
use crate::warning::report_warning;
use crate::{AccessError, metadata_to_replace, scratch};

/// Copies a regular file to the first unused name of `FILE.bak`, `FILE.bak2` and so on, and returns that name. Returns
/// `None` if this user may not read the file, if its directory takes no new file, or if that name is too long.
///
/// # Errors
///
/// Fails if the copy cannot be made for another reason, such as a full disk.
pub fn keep_copy(path: &Path) -> io::Result<Option<PathBuf>> {
    match back_up(&resolve_links(path)?, numbered_name) {
        Ok(copy) => Ok(Some(copy)),
        Err(error) if is_forbidden(&error) || error.kind() == io::ErrorKind::InvalidFilename => Ok(None),
        Err(error) => Err(error),
    }
}

fn numbered_name(file: &Path, number: &str) -> PathBuf {
    file.with_added_extension(format!("bak{number}"))
}

/// [Keeps a copy](keep_copy) of the file that a [`write`](crate::write()) to `path` would replace, and warns the user.
/// In the warning, `reason` follows the path, as in `belongs to another token`.
///
/// Nothing happens if the write would destroy nothing: if the file is missing, empty or a stream, or if the thread's
/// [`Protection`](crate::Protection) redirects the write.
///
/// # Errors
///
/// Fails if the path cannot be written, or like [`keep_copy`].
pub fn keep_copy_before_write(path: &str, reason: &str) -> Result<(), AccessError> {
    let file = Path::new(path);
    let is_redirected = scratch::path_to_write(file) != file;
    if is_redirected || !file.is_file() || metadata_to_replace(path)?.is_none_or(|old| old.len() == 0) {
        return Ok(());
    }

    let outcome = match keep_copy(file)? {
        Some(copy) => format!("the previous file is kept as {}", copy.display()),
        None => "it is replaced, and no copy can be made beside it".to_owned(),
    };
    report_warning(&format!("warning: {path} {reason}; {outcome}"));
    Ok(())
}
