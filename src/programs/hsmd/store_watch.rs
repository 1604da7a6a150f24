//! Notices that the store of a background HSM has been deleted.
//!
//! The HSM still has that file open, so it would go on accepting changes, and lose them all when it stops. If the whole
//! directory is gone, `hsmd stop` could not even reach the HSM.

use std::fs::File;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::time::Duration;

use files::unreadable;
use hsmd::storage::directory::{DirectoryError, SETTINGS, STORE};
use rustix::fs::{AtFlags, statat};
use rustix::io::Errno;
use tokio::time::sleep;

const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// How long an `rm -r` gets to delete the directory's other files. A stopping HSM removes its control socket, and `rm`
/// fails if a file that it has listed is gone.
const TIME_FOR_RM: Duration = Duration::from_millis(100);

pub(super) struct StoreWatch {
    /// The HSM's directory. It is kept open, because it may be renamed, and another directory may take its path.
    directory: File,
    /// `None` if the store cannot be opened, in which case the HSM does not start.
    store: Option<File>,
}

impl StoreWatch {
    pub(super) fn open(hsm: &Path) -> Result<Self, DirectoryError> {
        Ok(Self {
            directory: File::open(hsm).map_err(unreadable(hsm))?,
            store: File::open(hsm.join(STORE)).ok(),
        })
    }

    /// Waits until the directory has no store any more.
    pub(super) async fn deleted(&self) {
        while !self.is_deleted() {
            sleep(POLL_INTERVAL).await;
        }
        sleep(TIME_FOR_RM).await;
    }

    /// A store that was only renamed still gets the changes. But if the settings are gone too, the directory is being
    /// deleted, and the store's other name is a hard link, as in a backup.
    fn is_deleted(&self) -> bool {
        // Only "no such file" counts. After any other error, such as a missing permission, the file may still exist.
        let lacks = |name: &str| matches!(statat(&self.directory, name, AtFlags::empty()), Err(Errno::NOENT));
        lacks(STORE) && (lacks(SETTINGS) || self.store.as_ref().is_none_or(has_no_name))
    }
}

fn has_no_name(file: &File) -> bool {
    file.metadata().is_ok_and(|metadata| metadata.nlink() == 0)
}
