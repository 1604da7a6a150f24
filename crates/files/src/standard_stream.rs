//! Handles paths such as `/dev/stdout` and `/dev/stderr`, which a user may name in place of a file.
//!
//! If the shell has redirected standard output to a file, opening `/dev/stdout` would open that file a second time.
//! Writes would then start at the file's beginning, even if the shell appends with `>>`. So the content is written to
//! the descriptor that the process already has.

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
/// document of its own there, such as a report, sets this rule with [`Protection`](crate::Protection), so that the
/// command's content does not end up inside the document.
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
    /// Applies this rule to `stdout`, a path that leads to standard output, and returns the path to write.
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
            // The result of `poll` is ignored: if something is wrong with the stream, the next write reports it.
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
pub(crate) fn output_named_by(path: &Path) -> Option<BorrowedFd<'static>> {
    if is_among(path, OUTPUT_NAMES) {
        Some(rustix::stdio::stdout())
    } else if is_among(path, ERROR_NAMES) {
        Some(rustix::stdio::stderr())
    } else {
        None
    }
}

/// Returns whether a path names standard output, standard error, or any descriptor of this process in `/dev/fd`.
pub(crate) fn is_descriptor_path(path: &Path) -> bool {
    output_named_by(path).is_some() || path.starts_with("/dev/fd")
}

/// Returns whether a path names a descriptor or lies in `/proc`. Such a path may be one of the system's links to an
/// open file. That link must be opened as it is, because its target, such as `pipe:[123]`, need not be a path.
pub(crate) fn is_descriptor_or_proc_path(path: &Path) -> bool {
    is_descriptor_path(path) || path.starts_with("/proc")
}

/// Follows symbolic links until the path is not a link, or is one of the system's links to an open file. Unlike
/// `canonicalize`, this also follows a link to a file that does not exist yet.
pub(crate) fn resolve_links(path: &Path) -> io::Result<PathBuf> {
    let mut target = path.to_owned();
    for _ in 0..MAX_LINKS {
        match fs::read_link(&target) {
            Ok(next) if !is_descriptor_or_proc_path(&target) => target = parent_directory(&target).join(next),
            Ok(_) | Err(_) => return Ok(target),
        }
    }
    Err(Errno::LOOP.into())
}
