//! Notices that a store's open file has lost its last name: `rm` has deleted it, or `tar` has put another file in its
//! place. Writes to such a file still succeed, but they are lost when the process ends.

use std::fs::File;
use std::io;
use std::os::unix::fs::MetadataExt;

use super::{Store, StoreError};

impl Store {
    /// Returns whether the file of a lasting store has no name any more. If the system cannot tell, the answer is no.
    pub(crate) fn is_deleted(&self) -> bool {
        !self.is_temporary() && self.watched_file.as_ref().and_then(link_count) == Some(0)
    }

    pub(super) fn refuse_if_deleted(&self) -> Result<(), StoreError> {
        if self.is_deleted() {
            return Err(io::Error::other("the store has been deleted or replaced").into());
        }
        Ok(())
    }
}

/// Returns a second handle to a file that has just been opened. Some file systems report 0 links for every file, so
/// that a deletion cannot be noticed. The result is then `None`.
pub(super) fn watch(file: &File) -> io::Result<Option<File>> {
    match link_count(file) {
        None | Some(0) => Ok(None),
        Some(_) => file.try_clone().map(Some),
    }
}

fn link_count(file: &File) -> Option<u64> {
    file.metadata().ok().map(|metadata| metadata.nlink())
}

#[cfg(test)]
mod tests {
    use tempfile::TempDir;

    use super::{Store, watch};
    use hsm::Event;

    fn open_store() -> (Store, TempDir) {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("store");
        Store::create(&path, &[Event::Started]).unwrap();
        (Store::open(&path).unwrap().0, directory)
    }

    #[test]
    fn a_deletion_during_a_write_fails_that_write() {
        let (store, directory) = open_store();
        let transaction = store.begin_write().unwrap();
        drop(directory);
        assert!(store.finish_write(transaction).is_err());
    }

    #[test]
    fn a_file_that_has_no_links_from_the_start_is_not_watched() {
        assert!(watch(&tempfile::tempfile().unwrap()).unwrap().is_none());
    }
}
