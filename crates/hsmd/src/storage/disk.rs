//! Whether the disk takes writes, and that it has what the page cache shows.

use std::fs;
use std::io::{self, Seek, SeekFrom, Write};
use std::os::unix::fs::FileExt;
use std::path::Path;

/// Bytes that must fit: more than a few changes take.
const ROOM: usize = 256 * 1024;

/// Writes after the end of a file that is as long as the store and is gone afterwards.
///
/// # Errors
///
/// If the store could not grow.
pub fn must_take_writes(store: &Path) -> io::Result<()> {
    let length = fs::metadata(store)?.len();
    let mut file = tempfile::tempfile_in(store.parent().unwrap_or(Path::new(".")))?;
    file.seek(SeekFrom::Start(length))?;
    file.write_all(&[0; ROOM])?;
    file.sync_all()
}

/// Writes a file over itself, durably. After a failed sync Linux keeps the unwritten pages in its cache and marks them
/// clean: reads return them, and no later sync writes them.
pub(super) fn rewrite(file: &fs::File) -> io::Result<()> {
    let (mut buffer, zeros, mut offset) = (vec![0; CHUNK], vec![0; CHUNK], 0);
    loop {
        let length = file.read_at(&mut buffer, offset)?;
        match buffer.get(..length).unwrap_or_default() {
            [] => return file.sync_data(),
            // A hole stays one: the disk may have little space.
            chunk if chunk == zeros => {}
            chunk => file.write_all_at(chunk, offset)?,
        }
        offset = offset.saturating_add(length as u64);
    }
}

/// Longer than any run of zeros in a stored value.
const CHUNK: usize = 64 * 1024;
