//! Standard output and standard error, named in place of a file.
//!
//! Opening `/dev/stdout` would open its file a second time, at the beginning and without the shell's `>>`. So the
//! descriptor that the process already has is written instead.

use std::fs;
use std::io;
use std::os::fd::BorrowedFd;
use std::path::{Path, PathBuf};

use rustix::event::{PollFd, PollFlags, poll};
use rustix::io::Errno;

use crate::{MAX_LINKS, parent_directory};

const INPUT_NAMES: [&str; 3] = ["/dev/stdin", "/dev/fd/0", "/proc/self/fd/0"];
const OUTPUT_NAMES: [&str; 3] = ["/dev/stdout", "/dev/fd/1", "/proc/self/fd/1"];
const ERROR_NAMES: [&str; 3] = ["/dev/stderr", "/dev/fd/2", "/proc/self/fd/2"];

/// What [`write`](crate::write()) does if a command names standard output in place of a file. A program that prints a
/// document there, such as a report, chooses this with [`Protection`](crate::Protection).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum StdoutRule {
    /// The content joins the program's other output.
    #[default]
    Allow,
    /// The content goes to standard error instead.
    SendToStderr,
    /// The write fails, and the content appears nowhere.
    Refuse,
}

impl StdoutRule {
    /// Returns the path to write in place of `stdout`, which leads to standard output.
    pub(crate) fn destination(self, stdout: &Path) -> io::Result<&Path> {
        match self {
            Self::Allow => Ok(stdout),
            Self::SendToStderr => Ok(Path::new("/dev/stderr")),
            Self::Refuse => Err(io::Error::other("standard output carries the transcript; name a file")),
        }
    }
}

/// Returns whether a path names any of the three standard streams, directly or through symbolic links.
pub(crate) fn leads_to_any(path: &Path) -> bool {
    [INPUT_NAMES, OUTPUT_NAMES, ERROR_NAMES].into_iter().any(|names| leads_to(path, names))
}

/// Returns whether a path names standard output, directly or through symbolic links.
pub(crate) fn leads_to_stdout(path: &Path) -> bool {
    leads_to(path, OUTPUT_NAMES)
}

fn leads_to(path: &Path, names: [&str; 3]) -> bool {
    resolve_links(path).is_ok_and(|target| is_among(&target, names))
}

fn is_among(path: &Path, names: [&str; 3]) -> bool {
    names.iter().any(|name| path == Path::new(name))
}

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
    if is_among(path, OUTPUT_NAMES) {
        Some(rustix::stdio::stdout())
    } else if is_among(path, ERROR_NAMES) {
        Some(rustix::stdio::stderr())
    } else {
        None
    }
}

/// Returns whether a path is one of the system's links to this process's open files.
pub(crate) fn is_standard_output(path: &Path) -> bool {
    named_by(path).is_some() || path.starts_with("/dev/fd")
}

pub(crate) fn is_open_file(path: &Path) -> bool {
    is_standard_output(path) || path.starts_with("/proc")
}

/// Unlike `canonicalize`, this also follows a link to a file that does not exist yet.
pub(crate) fn resolve_links(path: &Path) -> io::Result<PathBuf> {
    let mut target = path.to_owned();
    for _ in 0..MAX_LINKS {
        let next = fs::read_link(&target).ok().filter(|_| !is_open_file(&target));
        let Some(next) = next else { return Ok(target) };
        target = parent_directory(&target).join(next);
    }
    Err(Errno::LOOP.into())
}
