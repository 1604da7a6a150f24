//! A copy-on-write view of a file. redb writes to every database that it opens; here those writes stay in
//! memory.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::sync::{Mutex, MutexGuard, PoisonError};

use redb::StorageBackend;

/// A read-only file, and the writes made on top of it.
#[derive(Debug)]
pub(super) struct Overlay {
    file: File,
    state: Mutex<State>,
}

#[derive(Debug)]
struct State {
    length: u64,
    /// The length of the file's prefix that was never truncated.
    visible: u64,
    /// The offsets and bytes written, oldest first. There are few: a repair, and at most one migration.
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
    fn len(&self) -> io::Result<u64> {
        Ok(self.state().length)
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> io::Result<()> {
        let state = self.state();
        if distance(offset, state.length) < out.len() {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        let (in_file, beyond) = out.split_at_mut(distance(offset, state.visible).min(out.len()));
        self.file.read_exact_at(in_file, offset)?;
        beyond.fill(0);
        for (start, written) in &state.writes {
            let mut from = written.get(distance(*start, offset)..).unwrap_or_default();
            io::Read::read(&mut from, out.get_mut(distance(offset, *start)..).unwrap_or_default())?;
        }
        Ok(())
    }

    fn set_len(&self, length: u64) -> io::Result<()> {
        let mut state = self.state();
        (state.length, state.visible) = (length, state.visible.min(length));
        state.writes.iter_mut().for_each(|(start, written)| written.truncate(distance(*start, length)));
        Ok(())
    }

    fn sync_data(&self) -> io::Result<()> {
        Ok(())
    }

    fn write(&self, offset: u64, data: &[u8]) -> io::Result<()> {
        self.state().writes.push((offset, data.to_vec()));
        Ok(())
    }
}

/// Returns `to - from`, or 0 if `to` is not after `from`.
fn distance(from: u64, to: u64) -> usize {
    usize::try_from(to.saturating_sub(from)).unwrap_or(usize::MAX)
}
