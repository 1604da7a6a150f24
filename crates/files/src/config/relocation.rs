//! Paths that follow a configuration when its directory is moved, mounted elsewhere or checked out.
//!
//! A generated configuration names the directory that it was `created_in`, and paths below that are relative to the file.
//! A cluster's configuration spells them out all the same, because scripts copy that one file to other places.

use std::path::{Path, PathBuf};

/// Resolves a path of the configuration `file`.
pub(super) fn relocate(path: &mut PathBuf, created_in: Option<&Path>, file: &Path) {
    let Some(relative) = created_in.and_then(|origin| path.strip_prefix(origin).ok()) else { return };
    let Some(directory) = file.canonicalize().ok().and_then(|file| file.parent().map(Path::to_owned)) else {
        return;
    };
    // Beside a copy of the file alone, the same name may be the certificate of a different cluster.
    let has_moved =
        path.is_relative() || ["hsm0", "hsmd.json"].iter().any(|name| directory.join(name).exists());
    let moved = directory.join(relative);
    if has_moved || (!path.exists() && moved.exists()) {
        *path = moved;
    }
}
