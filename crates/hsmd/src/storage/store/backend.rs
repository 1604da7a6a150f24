//! The redb backend that reads and writes a store's file.
//!
//! redb's own backend would also lock ranges of the file. A store is already protected by the `flock` that `opening`
//! takes, and on macOS that lock blocks a range lock, even in the same process. So this backend takes no lock.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;

use redb::StorageBackend;

use crate::storage::private_files::Durability;

/// A store's file. Closing the database releases the file's lock.
#[derive(Debug)]
pub(super) struct StoreFile {
    file: File,
    durability: Durability,
}

impl StoreFile {
    /// Wraps a file that is synced whenever redb asks for it.
    pub(super) fn synced(file: File) -> Self {
        Self { file, durability: Durability::Durable }
    }

    /// Wraps a file that the caller syncs when it is complete, or that need not survive a crash.
    pub(super) fn unsynced(file: File) -> Self {
        Self { file, durability: Durability::Temporary }
    }
}

impl StorageBackend for StoreFile {
    fn len(&self) -> io::Result<u64> {
        Ok(self.file.metadata()?.len())
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> io::Result<()> {
        self.file.read_exact_at(out, offset)
    }

    fn set_len(&self, length: u64) -> io::Result<()> {
        self.file.set_len(length)
    }

    fn sync_data(&self) -> io::Result<()> {
        match self.durability {
            Durability::Durable => self.file.sync_data(),
            Durability::Temporary => Ok(()),
        }
    }

    fn write(&self, offset: u64, data: &[u8]) -> io::Result<()> {
        self.file.write_all_at(data, offset)
    }

    /// Dropping the file would not release the lock while a copy of its descriptor is open. The store keeps such a copy
    /// to notice a deletion, and a child process has one between `fork` and `exec`.
    fn close(&self) -> io::Result<()> {
        self.file.unlock()
    }
}

#[cfg(test)]
mod tests {
    use std::fs::File;
    use std::ops::Bound::Unbounded;

    use redb::StorageBackend;
    use redb::backends::FileBackend;

    use crate::storage::store::Store;
    use hsm::Event;

    #[test]
    fn an_open_store_has_only_its_flock_until_the_database_closes() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("store");
        Store::create(&path, &[Event::Started]).unwrap();
        let open = || File::options().read(true).write(true).open(&path).unwrap();

        let (mut store, _) = Store::open(&path).unwrap();
        let has_range_lock =
            FileBackend::new(open()).unwrap().query_lock_range(Unbounded, Unbounded).unwrap();
        assert!(!has_range_lock);
        assert!(open().try_lock_shared().is_err());

        let _copy_of_descriptor = store.watched_file.take().unwrap();
        drop(store);
        assert!(open().try_lock().is_ok());
    }
}
