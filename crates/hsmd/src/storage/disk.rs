//! Checks that the disk accepts writes, and restores durability after a failed sync.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;

use rustix::fs::{AtFlags, Mode, OFlags, fstatvfs, openat};
use rustix::process::{Resource, getrlimit};

/// The number of bytes that [`check_writable`] writes. This is more than a few commits need.
const PROBE_SIZE: usize = 256 * 1024;

/// The name that the file of [`check_writable`] has for a moment.
const PROBE_NAME: &str = ".write-probe";

/// The bytes that [`has_room`] leaves free for the changes that follow.
const RESERVE: u64 = 1024 * 1024;

/// Checks that the store's file could grow, without touching that file.
///
/// The check writes to a temporary file in the store's directory. It starts at the offset where the store ends, so that
/// it detects a limit on the size of files as well as a full disk.
pub(super) fn check_writable(store: &File, directory: &File) -> io::Result<()> {
    let flags = OFlags::WRONLY | OFlags::CREATE | OFlags::CLOEXEC;
    let probe = File::from(openat(directory, PROBE_NAME, flags, Mode::RUSR | Mode::WUSR)?);
    // Loses nothing: the file holds only zeros.
    rustix::fs::unlinkat(directory, PROBE_NAME, AtFlags::empty())?;
    probe.write_all_at(&[0; PROBE_SIZE], store.metadata()?.len())?;
    probe.sync_all()
}

/// Returns whether a store can take a value of this size, without filling its disk or reaching the process's limit on
/// the size of files. If the system does not tell, the answer is yes.
pub(super) fn has_room(store: &File, size: u64) -> bool {
    // redb rounds the space of a value up to a power of two, and grows a file by up to doubling it.
    let space = size.saturating_mul(2);
    let length = store.metadata().map_or(0, |it| it.len()).saturating_add(space).saturating_mul(2);
    // A file system without a size, such as ramfs, reports 0 blocks in all, and so also 0 free blocks.
    let disk = fstatvfs(store).ok().filter(|disk| disk.f_blocks > 0);
    let free = disk.map_or(u64::MAX, |disk| disk.f_bavail.saturating_mul(disk.f_frsize));
    free >= space.saturating_add(RESERVE)
        && getrlimit(Resource::Fsize).current.is_none_or(|max| max >= length)
}

/// Rewrites a file in place and syncs it.
///
/// After a failed sync, Linux keeps the unwritten pages in its cache and marks them clean: reads return them,
/// but no later sync writes them. Writing the same bytes again marks the pages dirty, so that they reach the disk.
pub(super) fn rewrite(file: &File) -> io::Result<()> {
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
