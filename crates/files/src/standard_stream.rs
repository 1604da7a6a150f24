//! Standard output and standard error, named in place of a file.
//!
//! Opening `/dev/stdout` would open its file a second time, at the beginning and without the shell's `>>`. So the
//! descriptor that the process already has is written instead.

use std::io;
use std::os::fd::BorrowedFd;
use std::path::Path;

use rustix::event::{PollFd, PollFlags, poll};
use rustix::io::Errno;

/// Writes as many bytes as the descriptor takes, and returns their number. It waits for a slow reader even if the
/// descriptor has `O_NONBLOCK`, which any process that shares it may set.
///
/// # Errors
///
/// Returns the operating system's error.
pub fn write_blocking(descriptor: BorrowedFd<'_>, bytes: &[u8]) -> io::Result<usize> {
    loop {
        match rustix::io::write(descriptor, bytes) {
            // Whatever ends the wait, the next write shows the stream's state.
            Err(Errno::AGAIN | Errno::INTR) => {
                let _ = poll(&mut [PollFd::new(&descriptor, PollFlags::OUT)], None);
            }
            written => return Ok(written?),
        }
    }
}

pub(crate) fn write_all(descriptor: BorrowedFd<'_>, mut bytes: &[u8]) -> io::Result<()> {
    while !bytes.is_empty() {
        match write_blocking(descriptor, bytes)? {
            0 => return Err(io::ErrorKind::WriteZero.into()),
            count => bytes = bytes.get(count..).unwrap_or_default(),
        }
    }
    Ok(())
}

/// Returns standard output or standard error, if the path is one of the system's names for it.
pub(crate) fn named_by(path: &Path) -> Option<BorrowedFd<'static>> {
    let is_among = |names: [&str; 3]| names.iter().any(|name| path == Path::new(name));
    if is_among(["/dev/stdout", "/dev/fd/1", "/proc/self/fd/1"]) {
        Some(rustix::stdio::stdout())
    } else if is_among(["/dev/stderr", "/dev/fd/2", "/proc/self/fd/2"]) {
        Some(rustix::stdio::stderr())
    } else {
        None
    }
}

/// Returns whether a path is one of the system's links to this process's open files.
pub(crate) fn is_standard_output(path: &Path) -> bool {
    named_by(path).is_some() || path.starts_with("/dev/fd")
}
