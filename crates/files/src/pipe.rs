//! Pipes that are named in place of a file, such as `<(…)` and `/dev/stdin`.

use std::fs::{self, File, Metadata, OpenOptions};
use std::io::{self, Read};
use std::os::fd::AsFd;
use std::os::unix::fs::{FileTypeExt, MetadataExt, OpenOptionsExt};
use std::path::Path;
use std::sync::{Mutex, MutexGuard, PoisonError};

use rustix::event::{PollFd, PollFlags, poll};
use rustix::fs::OFlags;

use crate::{AccessError, is_standard_input};

/// The device and inode numbers of the pipes that carry scripts. They are the process's: any thread that read one would
/// take its data away.
static SCRIPTS: Mutex<Vec<(u64, u64)>> = Mutex::new(Vec::new());

/// Notes that a path carries a script. If it is a pipe, it cannot be read as a file from now on, because a command would
/// get the following commands, or nothing, as its data.
pub fn reserve_for_script(path: impl AsRef<Path>) {
    let pipe = fs::metadata(path).ok().filter(is_pipe).map(|pipe| (pipe.dev(), pipe.ino()));
    let mut scripts = scripts();
    let new = pipe.filter(|pipe| !scripts.contains(pipe));
    scripts.extend(new);
}

fn scripts() -> MutexGuard<'static, Vec<(u64, u64)>> {
    SCRIPTS.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Some programs, such as Node.js, give their children sockets instead of pipes.
pub(crate) fn is_pipe(file: &Metadata) -> bool {
    file.file_type().is_fifo() || file.file_type().is_socket()
}

/// Opens any file for reading, except a pipe that carries a script.
pub(crate) fn open(path: &Path, flags: OFlags) -> io::Result<File> {
    let file = fs::metadata(path)?;
    if scripts().contains(&(file.dev(), file.ino())) {
        return Err(io::Error::other("this pipe carries the commands"));
    }
    // A socket cannot be opened by its path.
    if file.file_type().is_socket() && path.to_str().is_some_and(is_standard_input) {
        return Ok(io::stdin().as_fd().try_clone_to_owned()?.into());
    }
    OpenOptions::new().read(true).custom_flags(flags.bits().cast_signed()).open(path)
}

/// Reads a pipe to its end. A signal ends the wait for a writer that never comes: unlike `open` and `read`, `poll` is not
/// restarted.
pub(crate) fn read(path: &Path, limit: u64) -> Result<Vec<u8>, AccessError> {
    let mut pipe = open(path, OFlags::NONBLOCK)?.take(limit.saturating_add(1));
    let mut content = Vec::new();
    loop {
        poll(&mut [PollFd::new(pipe.get_ref(), PollFlags::IN)], None).map_err(io::Error::from)?;
        match pipe.read_to_end(&mut content) {
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
            Err(error) => return Err(error.into()),
            Ok(_) if content.len() as u64 > limit => return Err(AccessError::TooLarge(limit)),
            Ok(_) => return Ok(content),
        }
    }
}
