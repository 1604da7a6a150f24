//! Checks that the disk accepts writes, and restores durability after a failed sync.

use std::fs;
use std::io::{self, Seek, SeekFrom, Write};
use std::os::unix::fs::FileExt;
use std::path::Path;

#[expect(deprecated, reason = "keeps the earlier path")]
pub use crate::deprecated::must_take_writes;

/// The number of bytes that must fit, which is more than a few commits need.
const PROBE_SIZE: usize = 256 * 1024;

/// Checks that the store could grow, by writing past its length in a temporary file.
///
/// # Errors
///
/// Fails if the write or the sync fails.
pub fn check_writable(store: &Path) -> io::Result<()> {
    let length = fs::metadata(store)?.len();
    let mut file = tempfile::tempfile_in(store.parent().unwrap_or(Path::new(".")))?;
    file.seek(SeekFrom::Start(length))?;
    file.write_all(&[0; PROBE_SIZE])?;
    file.sync_all()
}

/// Rewrites a file in place and syncs it.
///
/// After a failed sync, Linux keeps the unwritten pages in its cache and marks them clean: reads return them,
/// but no later sync writes them.
pub(super) fn rewrite(file: &fs::File) -> io::Result<()> {
    let mut buffer = vec![0; CHUNK];
    let zeros = vec![0; CHUNK];
    let mut offset = 0;
    loop {
        let length = file.read_at(&mut buffer, offset)?;
        match buffer.get(..length).unwrap_or_default() {
            [] => return file.sync_data(),
            // Keep holes sparse: the disk may be nearly full.
            chunk if chunk == zeros => {}
            chunk => file.write_all_at(chunk, offset)?,
        }
        offset = offset.saturating_add(length as u64);
    }
}

/// The chunk size, which is longer than any run of zeros in a stored value.
const CHUNK: usize = 64 * 1024;
