//! A store's open file, which notices if it is deleted, replaced or overwritten.
//!
//! If `rm` deletes the file, or another file takes its name, writes still succeed, but the HSM's next start lacks them.
//! If `cp` overwrites the file, a write would corrupt the new contents, or silently undo them. Either way, the file
//! is *lost*, and is never written again.
//!
//! After a failure the store is reopened from this file, not from its path, which may lead to another store by then.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use redb::{BackendError, StorageBackend};

use super::name::StoreName;
use crate::storage::disk;
use crate::storage::private_files::Durability;

/// The number of bytes of redb's header. Every commit changes it, so two states of a store differ in it.
const HEADER_SIZE: usize = 320;

/// A store's file. Clones share it.
///
/// As redb's backend, it takes no lock. redb's own backend would lock ranges of the file, but a store is already
/// protected by the `flock` that `opening` takes, and on macOS that lock blocks a range lock, even in the same process.
#[derive(Clone, Debug)]
pub(crate) struct StoreFile(Arc<Shared>);

#[derive(Debug)]
struct Shared {
    file: File,
    name: StoreName,
    /// A file that is not durable is neither synced nor watched.
    durability: Durability,
    /// What this process has left in the file, or `None` once the file has had anything else.
    expected: Mutex<Option<Outline>>,
}

/// What tells one state of a file from another. The length betrays a copy that has not been completed yet.
#[derive(Debug)]
struct Outline {
    length: u64,
    /// The header, padded with zeros.
    header: [u8; HEADER_SIZE],
}

impl Outline {
    fn of(file: &File) -> io::Result<Self> {
        let mut header = [0; HEADER_SIZE];
        file.read_at(&mut header, 0)?;
        Ok(Self { length: file.metadata()?.len(), header })
    }

    /// Returns whether the file differs from this outline.
    ///
    /// If the length is unchanged, a read of two bytes at the last byte yields one, or none in an empty file. That
    /// avoids `stat`, after which Linux gives the next write a new timestamp, which makes a commit a fifth slower.
    fn differs_from(&self, file: &File) -> io::Result<bool> {
        let mut header = [0; HEADER_SIZE];
        file.read_at(&mut header, 0)?;
        let bytes_at_end = file.read_at(&mut [0; 2], self.length.saturating_sub(1))?;
        Ok(header != self.header || bytes_at_end != usize::from(self.length > 0))
    }

    fn write(&mut self, offset: u64, data: &[u8]) {
        self.length = self.length.max(offset.saturating_add(data.len() as u64));
        let header = self.header.iter_mut().skip(usize::try_from(offset).unwrap_or(usize::MAX));
        header.zip(data).for_each(|(byte, new)| *byte = *new);
    }
}

impl StoreFile {
    /// Wraps the file at `path`, which this process has created or locked.
    pub(super) fn new(file: File, path: &Path, durability: Durability) -> io::Result<Self> {
        let name = StoreName::new(&file, path)?;
        let expected = Mutex::new(Some(Outline::of(&file)?));
        Ok(Self(Arc::new(Shared { file, name, durability, expected })))
    }

    /// Returns whether the file has been deleted, replaced or overwritten. If the system cannot tell, the answer is no.
    pub(crate) fn is_lost(&self) -> bool {
        self.is_watched() && (self.0.name.has_left(&self.0.file) || self.unless_overwritten().is_err())
    }

    /// Returns whether the disk accepts writes again.
    pub(crate) fn takes_writes(&self) -> bool {
        disk::check_writable(&self.0.file, &self.0.name.directory).is_ok()
    }

    pub(super) fn refuse_if_lost(&self) -> io::Result<()> {
        if self.is_lost() { Err(lost()) } else { Ok(()) }
    }

    pub(super) fn as_file(&self) -> &File {
        &self.0.file
    }

    fn is_watched(&self) -> bool {
        self.0.durability == Durability::Durable
    }

    /// Locks the expected outline, if the file still has it.
    fn unless_overwritten(&self) -> io::Result<MutexGuard<'_, Option<Outline>>> {
        let mut expected = self.0.expected.lock().unwrap_or_else(PoisonError::into_inner);
        if self.is_watched() {
            expected.take_if(|expected| expected.differs_from(&self.0.file).unwrap_or(false));
        }
        if expected.is_some() { Ok(expected) } else { Err(lost()) }
    }

    /// Changes the file, and the expected outline likewise.
    fn change(
        &self,
        of_file: impl FnOnce(&File) -> io::Result<()>,
        of_outline: impl FnOnce(&mut Outline),
    ) -> io::Result<()> {
        let mut expected = self.unless_overwritten()?;
        let result = of_file(&self.0.file);
        match (&result, expected.as_mut()) {
            (Ok(()), Some(outline)) => of_outline(outline),
            // A write that fails may have been done in part.
            (Err(_), Some(outline)) => *outline = Outline::of(&self.0.file)?,
            (_, None) => {}
        }
        result
    }
}

impl StorageBackend for StoreFile {
    fn len(&self) -> Result<u64, BackendError> {
        Ok(self.0.file.metadata()?.len())
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> Result<(), BackendError> {
        drop(self.unless_overwritten()?);
        Ok(self.0.file.read_exact_at(out, offset)?)
    }

    fn set_len(&self, length: u64) -> Result<(), BackendError> {
        Ok(self.change(|file| file.set_len(length), |outline| outline.length = length)?)
    }

    fn sync_data(&self) -> Result<(), BackendError> {
        if self.is_watched() { Ok(self.0.file.sync_data()?) } else { Ok(()) }
    }

    fn write(&self, offset: u64, data: &[u8]) -> Result<(), BackendError> {
        Ok(self.change(|file| file.write_all_at(data, offset), |outline| outline.write(offset, data))?)
    }

    /// Dropping the file would not release the lock while a copy of its descriptor is open. The engine keeps the file
    /// to reopen it, and a child process has a copy between `fork` and `exec`.
    fn close(&self) -> Result<(), BackendError> {
        Ok(self.0.file.unlock()?)
    }
}

fn lost() -> io::Error {
    io::Error::other("the store has been deleted or replaced")
}

#[cfg(test)]
mod tests {
    use std::fs::{self, File};
    use std::ops::Bound::Unbounded;
    use std::path::PathBuf;

    use redb::StorageBackend;
    use redb::backends::FileBackend;
    use tempfile::TempDir;

    use crate::storage::store::Store;
    use hsm::Event;

    fn open_store() -> (Store, PathBuf, TempDir) {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("store");
        Store::create_unsynced(&path, &[Event::Started]).unwrap();
        (Store::open(&path).unwrap().0, path, directory)
    }

    #[test]
    fn an_open_store_has_only_its_flock_until_the_database_closes() {
        let (store, path, _directory) = open_store();
        let open = || File::options().read(true).write(true).open(&path).unwrap();

        let has_range_lock = FileBackend::new(open()).query_lock_range(Unbounded, Unbounded).unwrap();
        assert!(!has_range_lock);
        assert!(open().try_lock_shared().is_err());

        let _copy_of_descriptor = store.file();
        drop(store);
        assert!(open().try_lock().is_ok());
    }

    #[test]
    fn a_file_with_the_same_header_but_another_length_is_lost() {
        for change in [-1, 0, 1] {
            let file = tempfile::NamedTempFile::new().unwrap();
            fs::write(&file, [7; 1000]).unwrap();
            let watched =
                super::StoreFile::new(file.reopen().unwrap(), file.path(), super::Durability::Durable)
                    .unwrap();

            file.as_file().set_len(1000_u64.strict_add_signed(change)).unwrap();

            assert_eq!(watched.is_lost(), change != 0, "{change}");
        }
    }

    #[test]
    fn a_deletion_during_a_write_fails_that_write() {
        let (store, _, directory) = open_store();
        let transaction = store.begin_write().unwrap();
        drop(directory);
        assert!(store.finish_write(transaction).is_err());
    }

    #[test]
    fn a_file_that_is_overwritten_during_a_write_keeps_its_new_contents() {
        for is_copy_complete in [true, false] {
            let (mut store, path, _directory) = open_store();
            let earlier = fs::read(&path).unwrap();
            store.commit(&[&[Event::Started]]).unwrap();
            let copied = if is_copy_complete { earlier } else { fs::read(&path).unwrap()[..8192].to_vec() };
            let transaction = store.begin_write().unwrap();

            fs::write(&path, &copied).unwrap();

            assert!(store.finish_write(transaction).is_err());
            drop(store);
            assert!(fs::read(&path).unwrap() == copied);
        }
    }
}
