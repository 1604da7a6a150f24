//! Recognizes a file system that cannot hold an HSM's directory, and words the advice for it.
//!
//! The common case is a Windows drive under WSL, such as `/mnt/c`. By default, it shows every file with mode 777, and
//! ignores `chmod`. It never holds a socket.

use std::fs::Metadata;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use tempfile::NamedTempFile;

/// The argument of [`explain_unsuitable`] for a file system on which no file is private.
pub(super) const KEEPS_NO_MODES: &str = "does not keep the modes of files";

/// Returns the cause and the remedy. `defect` completes "the file system …".
pub(crate) fn explain_unsuitable(defect: &str) -> String {
    format!(
        "the file system {defect}; use a directory in the system's own file system, such as your home directory \
         (under WSL, not one in /mnt/c)"
    )
}

/// Returns whether a file or directory grants no permission to its group or to other users.
pub(super) fn is_private(metadata: &Metadata) -> bool {
    metadata.permissions().mode() & 0o077 == 0
}

/// Returns whether even a new private file near `path` is open to other users, so that `chmod` would not help. If no
/// file can be created there, the answer is no.
pub(super) fn ignores_modes(path: &Path) -> bool {
    let Some(directory) = path.ancestors().find(|ancestor| ancestor.is_dir()) else { return false };
    let probe = NamedTempFile::new_in(directory).and_then(|probe| probe.as_file().metadata());
    probe.is_ok_and(|metadata| !is_private(&metadata))
}
