//! A copy-on-write view of a file. redb writes to every database that it opens; here those writes stay in
//! memory.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::sync::{Mutex, MutexGuard, PoisonError};

use redb::{BackendError, StorageBackend};

/// A read-only file, and the writes made on top of it.
#[derive(Debug)]
pub(super) struct Overlay {
    file: File,
    state: Mutex<State>,
}

#[derive(Debug)]
struct State {
    /// The length that redb sees, which may differ from that of the file.
    length: u64,
    /// The number of bytes at the start of the file that are still visible. If redb truncates the view and extends it
    /// again, the bytes beyond the cut must read as zeros, although the file still has them.
    visible: u64,
    /// The offsets and bytes written, oldest first. A list is enough, because there are few writes: mainly redb's
    /// repair of the file, and the migration of an earlier release's journal.
    writes: Vec<(u64, Vec<u8>)>,
}

impl Overlay {
    pub(super) fn over(file: File) -> io::Result<Self> {
        let length = file.metadata()?.len();
        Ok(Self { file, state: Mutex::new(State { length, visible: length, writes: Vec::new() }) })
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl StorageBackend for Overlay {
    fn len(&self) -> Result<u64, BackendError> {
        Ok(self.state().length)
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> Result<(), BackendError> {
        let state = self.state();
        if distance(offset, state.length) < out.len() {
            return Err(io::Error::from(io::ErrorKind::UnexpectedEof).into());
        }
        let (in_file, beyond) = out.split_at_mut(distance(offset, state.visible).min(out.len()));
        self.file.read_exact_at(in_file, offset)?;
        beyond.fill(0);
        // Lay each write over the result, as far as their ranges overlap. A write that starts before `offset` loses
        // its first bytes, and a write that starts after `offset` lands further into `out`.
        for (start, written) in &state.writes {
            let mut source = written.get(distance(*start, offset)..).unwrap_or_default();
            let target = out.get_mut(distance(offset, *start)..).unwrap_or_default();
            // Reading from a slice copies as many bytes as the shorter of the two slices has.
            io::Read::read(&mut source, target)?;
        }
        Ok(())
    }

    fn set_len(&self, length: u64) -> Result<(), BackendError> {
        let mut state = self.state();
        state.length = length;
        state.visible = state.visible.min(length);
        state.writes.iter_mut().for_each(|(start, written)| written.truncate(distance(*start, length)));
        Ok(())
    }

    fn sync_data(&self) -> Result<(), BackendError> {
        Ok(())
    }

    fn write(&self, offset: u64, data: &[u8]) -> Result<(), BackendError> {
        self.state().writes.push((offset, data.to_vec()));
        Ok(())
    }
}

/// Returns `to - from`, or 0 if `to` is not after `from`.
fn distance(from: u64, to: u64) -> usize {
    usize::try_from(to.saturating_sub(from)).unwrap_or(usize::MAX)
}
