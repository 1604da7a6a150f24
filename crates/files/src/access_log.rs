//! Notes which files a thread reads and writes, so that a transcript can tell where a value came from.

use std::cell::RefCell;
use std::fs;
use std::marker::PhantomData;
use std::path::{Path, PathBuf};

use crate::{StdoutRule, is_standard_output, parent_directory};

thread_local! {
    static ACCESSES: RefCell<Option<Accesses>> = const { RefCell::new(None) };
}

/// The files that were read and written. Each has one path, however it was named.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct Accesses {
    /// The files that were opened for reading.
    pub read: Vec<PathBuf>,
    /// The files that were written.
    pub written: Vec<PathBuf>,
    /// Whether one of them is a pipe, a device or a standard stream, which cannot be used a second time.
    pub has_stream: bool,
    /// The rule that was applied to a write to standard output, or `None` if there was no such write.
    pub stdout_write: Option<StdoutRule>,
}

/// Collects this thread's accesses until it is dropped. A log that was started earlier pauses meanwhile.
pub struct AccessLog {
    paused: Option<Accesses>,
    on_one_thread: PhantomData<*const ()>,
}

impl Accesses {
    /// Adds the accesses of a thread that has worked for this one to this one's log, if it has one.
    pub fn adopt(self) {
        note(|accesses| {
            accesses.read.extend(self.read);
            accesses.written.extend(self.written);
            accesses.has_stream |= self.has_stream;
            accesses.stdout_write = self.stdout_write.or(accesses.stdout_write);
        });
    }
}

impl AccessLog {
    /// Starts to collect.
    #[must_use]
    pub fn start() -> Self {
        Self { paused: ACCESSES.replace(Some(Accesses::default())), on_one_thread: PhantomData }
    }

    /// Returns the accesses since the start or the last call.
    #[must_use]
    pub fn take(&self) -> Accesses {
        ACCESSES.replace(Some(Accesses::default())).unwrap_or_default()
    }
}

impl Drop for AccessLog {
    fn drop(&mut self) {
        ACCESSES.set(self.paused.take());
    }
}

/// Notes that `path` is read from `found`, which may be its stand-in.
pub(crate) fn note_read(path: &Path, found: &Path) {
    note(|accesses| {
        accesses.has_stream |= is_stream(found);
        accesses.read.push(canonical(path));
    });
}

pub(crate) fn note_write(path: &Path) {
    note(|accesses| {
        accesses.has_stream |= is_stream(path) || is_standard_output(path);
        accesses.written.push(canonical(path));
    });
}

/// Notes that a write has named standard output, and the rule that was applied to that write.
pub(crate) fn note_stdout(rule: StdoutRule) {
    note(|accesses| {
        accesses.has_stream = true;
        accesses.stdout_write = Some(rule);
    });
}

fn note(add: impl FnOnce(&mut Accesses)) {
    // A library may read its configuration on a thread that is exiting, and has no log then.
    let _ = ACCESSES.try_with(|accesses| accesses.borrow_mut().as_mut().map(add));
}

fn is_stream(path: &Path) -> bool {
    fs::metadata(path).is_ok_and(|file| !file.is_file() && !file.is_dir())
}

/// Resolves the directory of a file that does not exist yet.
fn canonical(path: &Path) -> PathBuf {
    let name = path.file_name().unwrap_or_default();
    let in_directory = |_| parent_directory(path).canonicalize().map(|directory| directory.join(name));
    path.canonicalize().or_else(in_directory).unwrap_or_else(|_| path.to_owned())
}
