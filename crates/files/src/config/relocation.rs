//! Paths that follow a configuration when its directory is moved, mounted elsewhere or checked out.
//!
//! A generated configuration records its directory under the key `created_in`. If the directory moves, a path below
//! `created_in` moves with it: `/old/customerCA.crt` becomes `/new/customerCA.crt`. The file still has the full paths,
//! because scripts often copy only the file to another place, and the full paths then remain right.

use std::path::{Path, PathBuf};

/// Updates `path`, which was read from the configuration `file`, if `path` is below `created_in` and has moved along
/// with the file.
pub(super) fn relocate(path: &mut PathBuf, created_in: Option<&Path>, file: &Path) {
    let Some(relative) = created_in.and_then(|origin| path.strip_prefix(origin).ok()) else { return };
    let Some(directory) = file.canonicalize().ok().and_then(|file| file.parent().map(Path::to_owned)) else {
        return;
    };
    // If only the file was copied, a certificate of the same name next to the copy may belong to a different cluster.
    // So an absolute path changes only if the file is in the directory of a cluster or an HSM, which has `hsm0` or
    // `hsmd.json`, or if the certificate exists only in the new place.
    let has_moved =
        path.is_relative() || ["hsm0", "hsmd.json"].iter().any(|name| directory.join(name).exists());
    let new_path = directory.join(relative);
    if has_moved || (!path.exists() && new_path.exists()) {
        *path = new_path;
    }
}
