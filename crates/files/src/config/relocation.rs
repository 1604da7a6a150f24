//! Paths that follow a configuration when its directory is moved, mounted elsewhere or checked out.
//!
//! A generated configuration records the directory that it was `created_in`, and paths below that are resolved relative
//! to the file. They are still written in full, because scripts often copy the file alone to another place.

use std::path::{Path, PathBuf};

/// Resolves a path that was read from the configuration `file`.
pub(super) fn relocate(path: &mut PathBuf, created_in: Option<&Path>, file: &Path) {
    let Some(relative) = created_in.and_then(|origin| path.strip_prefix(origin).ok()) else { return };
    let Some(directory) = file.canonicalize().ok().and_then(|file| file.parent().map(Path::to_owned)) else {
        return;
    };
    // If only the file was copied, a certificate of the same name next to it may belong to a different cluster.
    let has_moved =
        path.is_relative() || ["hsm0", "hsmd.json"].iter().any(|name| directory.join(name).exists());
    let moved = directory.join(relative);
    if has_moved || (!path.exists() && moved.exists()) {
        *path = moved;
    }
}
