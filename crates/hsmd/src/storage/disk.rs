//! Checks that the disk accepts writes, and restores durability after a failed sync.

use std::fs;
use std::io::{self, Seek, SeekFrom, Write};
use std::os::unix::fs::FileExt;
use std::path::Path;

use rustix::process::{Resource, getrlimit};

/// The number of bytes that [`check_writable`] writes. This is more than a few commits need.
const PROBE_SIZE: usize = 256 * 1024;

/// Checks that the store's file could grow, without touching that file.
///
/// The check writes to a temporary file in the same directory. It starts at the offset where the store ends, so that it
/// detects a limit on the size of files as well as a full disk.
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

/// Returns by how many bytes a file can grow, before it fills its disk or reaches the process's limit on the size of
/// files. Returns `None` if the system does not tell.
pub(super) fn space_to_grow(file: &Path) -> Option<u64> {
    let disk = rustix::fs::statvfs(file).ok()?;
    let max_length = getrlimit(Resource::Fsize).current.unwrap_or(u64::MAX);
    let below_limit = max_length.saturating_sub(fs::metadata(file).ok()?.len());
    Some(below_limit.min(disk.f_bavail.saturating_mul(disk.f_frsize)))
}

/// Rewrites a file in place and syncs it.
///
/// After a failed sync, Linux keeps the unwritten pages in its cache and marks them clean: reads return them,
/// but no later sync writes them. Writing the same bytes again marks the pages dirty, so that they reach the disk.
pub(super) fn rewrite(file: &fs::File) -> io::Result<()> {
    let mut buffer = vec![0; CHUNK];
    let zeros = vec![0; CHUNK];
    let mut offset = 0;
    loop {
        let length = file.read_at(&mut buffer, offset)?;
        match buffer.get(..length).unwrap_or_default() {
            [] => return file.sync_data(),
            // A chunk of zeros may be a hole in a sparse file. Writing it would take space, and the disk may be full.
            chunk if chunk == zeros => {}
            chunk => file.write_all_at(chunk, offset)?,
        }
        offset = offset.saturating_add(length as u64);
    }
}

/// The number of bytes that [`rewrite`] handles at a time. No stored value has a run of zeros this long, so a chunk
/// that is all zeros is not part of a value, and can be skipped.
const CHUNK: usize = 64 * 1024;
