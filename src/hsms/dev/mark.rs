//! The mark that distinguishes a temporary cluster from a lasting one.
//!
//! On a temporary cluster, the tools drop their precautions: for example, `check` discards exported keys. So a cluster
//! counts as lasting unless its directory has a valid mark. The mark is a file with the directory's path, and the
//! program that is going to remove the directory holds a lock on that file. The mark is therefore not valid in a
//! directory that was copied or moved, or that a killed program has left behind on a file system with locks.

use std::fs::File;
use std::io::{self, Write};
use std::os::unix::ffi::OsStrExt;
use std::path::Path;

const FILE_NAME: &str = "temporary.mark";

/// The mark of a cluster that this program runs. It is valid until this value is dropped.
pub(super) struct TemporaryMark {
    _locked: File,
}

impl TemporaryMark {
    /// Marks the new cluster in this directory as temporary.
    pub(super) fn create(cluster: &Path) -> io::Result<Self> {
        let mut file = File::create_new(cluster.join(FILE_NAME))?;
        // On a file system without locks, the path alone decides.
        let _ = file.lock();
        file.write_all(cluster.canonicalize()?.as_os_str().as_bytes())?;
        Ok(Self { _locked: file })
    }
}

/// Returns whether the directory of a cluster has a valid mark.
pub(super) fn is_temporary(cluster: &Path) -> bool {
    let mark = cluster.join(FILE_NAME);
    let Ok(marked_path) = files::read_regular(&mark, files::limit::CONFIG) else { return false };
    let is_in_place = cluster.canonicalize().is_ok_and(|path| path.as_os_str().as_bytes() == marked_path);

    // This lock is shared, so that two programs that ask at once do not take each other for the mark's creator.
    is_in_place && File::open(&mark).is_ok_and(|mark| mark.try_lock_shared().is_err())
}
