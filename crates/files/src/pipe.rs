//! Reads pipes that a user names in place of a file, such as `<(…)` and `/dev/stdin`.

use std::fs::{self, File, Metadata, OpenOptions};
use std::io::{self, Read};
use std::os::fd::AsFd;
use std::os::unix::fs::{FileTypeExt, OpenOptionsExt};
use std::path::Path;
use std::sync::{Mutex, MutexGuard, PoisonError};

use nix::sys::signal::{SIGCHLD, SIGCONT, SIGWINCH, SigmaskHow};
use rustix::event::{PollFd, PollFlags, poll};
use rustix::fs::OFlags;

use crate::descriptor::refuse_unless_inherited;
use crate::{AccessError, FileId, is_standard_input};

/// The pipes from which the program reads scripts of commands. The list is shared by all threads, because a read on any
/// thread would take data away from the script.
static SCRIPTS: Mutex<Vec<FileId>> = Mutex::new(Vec::new());

/// Notes that the program reads its commands from `path`. If the path is a pipe, this crate refuses to read that pipe
/// from now on. Otherwise a command that names the pipe as its input file would get the following commands, or nothing,
/// as its data.
pub fn reserve_for_script(path: impl AsRef<Path>) {
    let pipe = fs::metadata(path).ok().filter(is_pipe).map(FileId::from);
    let mut scripts = scripts();
    if let Some(pipe) = pipe
        && !scripts.contains(&pipe)
    {
        scripts.push(pipe);
    }
}

fn scripts() -> MutexGuard<'static, Vec<FileId>> {
    SCRIPTS.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Returns whether a file is a pipe. A socket counts too, because some programs, such as Node.js, give their child
/// processes sockets instead of pipes.
pub(crate) fn is_pipe(file: &Metadata) -> bool {
    file.file_type().is_fifo() || file.file_type().is_socket()
}

/// Opens any file for reading, except a pipe that carries a script, or one of the program's own descriptors.
pub(crate) fn open(path: &Path, flags: OFlags) -> io::Result<File> {
    refuse_unless_inherited(path)?;
    let file = fs::metadata(path)?;
    if scripts().contains(&FileId::from(file.clone())) {
        return Err(io::Error::other("this pipe carries the commands"));
    }
    // A socket cannot be opened by its path. If it is standard input, duplicate that descriptor instead.
    if file.file_type().is_socket() && path.to_str().is_some_and(is_standard_input) {
        return Ok(io::stdin().as_fd().try_clone_to_owned()?.into());
    }
    OpenOptions::new().read(true).custom_flags(flags.bits().cast_signed()).open(path)
}

/// Reads a pipe to its end.
///
/// A named pipe may never get a writer, so a signal such as Ctrl-C must be able to end the wait. The system restarts a
/// blocking `open` or `read` after a signal, but it does not restart `poll`. So the pipe is opened without blocking,
/// and all waiting happens in `poll`.
pub(crate) fn read(path: &Path, limit: u64) -> Result<Vec<u8>, AccessError> {
    let mut pipe = open(path, OFlags::NONBLOCK)?.take(limit.saturating_add(1));
    let mut content = Vec::new();
    loop {
        await_data(pipe.get_ref())?;
        match pipe.read_to_end(&mut content) {
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
            Err(error) => return Err(error.into()),
            Ok(_) if content.len() as u64 > limit => return Err(AccessError::TooLarge(limit)),
            Ok(_) => return Ok(content),
        }
    }
}

/// Waits until a pipe is readable, or a signal arrives. The signals that only announce an event, such as the `fg` after
/// Ctrl-Z, must not end the wait, so this thread blocks them meanwhile.
pub(crate) fn await_data(pipe: &File) -> io::Result<()> {
    let earlier_mask = (SIGCHLD | SIGCONT | SIGWINCH).thread_swap_mask(SigmaskHow::SIG_BLOCK)?;
    let polled = poll(&mut [PollFd::new(pipe, PollFlags::IN)], None);
    earlier_mask.thread_set_mask()?;
    Ok(polled.map(drop)?)
}
