//! A simulated disk that stops accepting writes at a chosen point, and distinguishes synced from unsynced data.

use std::io;
use std::sync::{Arc, Mutex};

use redb::{BackendError, StorageBackend};

#[derive(Clone, Debug, Default)]
pub(crate) struct Disk(File);

type File = Arc<Mutex<Images>>;

#[derive(Clone, Debug, Default)]
struct Images {
    live: Vec<u8>,
    durable: Vec<u8>,
}

/// An open handle on the file.
#[derive(Debug)]
pub(crate) struct Backend {
    file: File,
    /// The number of writes and syncs that will still succeed. `None` means all.
    countdown: Mutex<Option<usize>>,
}

impl Disk {
    pub(crate) fn new() -> Self {
        Self::default()
    }

    pub(crate) fn backend(&self, countdown: Option<usize>) -> Backend {
        Backend { file: Arc::clone(&self.0), countdown: Mutex::new(countdown) }
    }

    pub(crate) fn length(&self) -> usize {
        self.0.lock().unwrap().live.len()
    }

    /// Returns the two states after a crash: with and without the unsynced writes.
    pub(crate) fn left(&self) -> [Self; 2] {
        let Images { live, durable } = self.0.lock().unwrap().clone();
        [live, durable]
            .map(|image| Self(Arc::new(Mutex::new(Images { live: image.clone(), durable: image }))))
    }
}

impl Backend {
    fn count_down(&self) -> io::Result<()> {
        match &mut *self.countdown.lock().unwrap() {
            None => Ok(()),
            Some(0) => Err(io::Error::other("the disk is frozen")),
            Some(left) => {
                *left -= 1;
                Ok(())
            }
        }
    }
}

impl StorageBackend for Backend {
    fn len(&self) -> Result<u64, BackendError> {
        Ok(self.file.lock().unwrap().live.len() as u64)
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> Result<(), BackendError> {
        let images = self.file.lock().unwrap();
        let start = usize::try_from(offset).unwrap();
        let bytes =
            images.live.get(start..start + out.len()).ok_or(io::Error::from(io::ErrorKind::UnexpectedEof))?;
        out.copy_from_slice(bytes);
        Ok(())
    }

    fn set_len(&self, len: u64) -> Result<(), BackendError> {
        self.count_down()?;
        self.file.lock().unwrap().live.resize(usize::try_from(len).unwrap(), 0);
        Ok(())
    }

    fn sync_data(&self) -> Result<(), BackendError> {
        self.count_down()?;
        let mut images = self.file.lock().unwrap();
        images.durable = images.live.clone();
        Ok(())
    }

    fn write(&self, offset: u64, data: &[u8]) -> Result<(), BackendError> {
        self.count_down()?;
        let start = usize::try_from(offset).unwrap();
        self.file.lock().unwrap().live[start..start + data.len()].copy_from_slice(data);
        Ok(())
    }
}
