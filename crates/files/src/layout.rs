//! The parts of a cluster's directory that its clients know. The daemon's crate describes all of it.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::{fs, io};

/// The file in an HSM's directory that holds its settings.
pub const SETTINGS: &str = "hsmd.json";

/// The file in an HSM's directory that holds its store.
pub const STORE: &str = "hsm.redb";

/// The file in an HSM's directory that holds its master key, which encrypts the keys in the store.
pub const MASTER: &str = "master.key";

/// The socket in an HSM's directory, on which the HSM listens while it runs.
pub const CONTROL_SOCKET: &str = "control.sock";

/// The file in a test cluster's directory to which clients append the rules of AWS's HSMs that they have broken. Only
/// `hsmd exec` creates it.
pub const REPORT_FILE: &str = "violations";

/// The environment variable that names the directory of the cluster under test. `hsmd exec` sets it.
pub const CLUSTER_VARIABLE: &str = "CLOUDHSM_CLUSTER_DIR";

/// The directory of a temporary cluster's clone, inside the cluster's own.
pub const CLONE_DIRECTORY: &str = "temporary-clone";

/// Returns the HSM directories that exist at `path`: the path itself for an HSM, or each `hsmN` in it. This reads no
/// file, so a damaged cluster is no obstacle. Any other path gives an empty list.
#[must_use]
pub fn present_hsm_directories(path: &Path) -> Vec<PathBuf> {
    if path.join(SETTINGS).exists() {
        vec![path.to_owned()]
    } else {
        numbered_directories(path).unwrap_or_default()
    }
}

/// Returns the entries of a directory that are named `hsmN`, in numerical order.
///
/// # Errors
///
/// Fails if the directory cannot be read.
pub fn numbered_directories(path: &Path) -> io::Result<Vec<PathBuf>> {
    let numbered = |entry: fs::DirEntry| Some((member_number(entry.file_name().to_str()?)?, entry.path()));
    let sorted: BTreeSet<_> = fs::read_dir(path)?.flatten().filter_map(numbered).collect();
    Ok(sorted.into_iter().map(|(_, path)| path).collect())
}

/// Returns the N of a directory name `hsmN`.
#[must_use]
pub fn member_number(name: &str) -> Option<u32> {
    name.strip_prefix("hsm")?.parse().ok()
}
