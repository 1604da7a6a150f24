//! Notes which files a thread reads and writes.
//!
//! A transcript is a saved session that can be run again and compared. The log tells whether a printed value came from
//! a file with random content, and whether the session has used a pipe, which a second run could not use again.

use std::cell::RefCell;
use std::fs;
use std::marker::PhantomData;
use std::path::{Path, PathBuf};

use crate::{StdoutRule, is_descriptor_path, parent_directory};

thread_local! {
    static ACCESSES: RefCell<Option<Accesses>> = const { RefCell::new(None) };
}

/// The files that were read and written. The paths are canonical, so different names of a file give the same path.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct Accesses {
    /// The files that were opened for reading.
    pub read: Vec<PathBuf>,
    /// The files that were written.
    pub written: Vec<PathBuf>,
    /// Whether any of these files is a pipe, a device or a standard stream, which cannot be used a second time.
    pub has_stream: bool,
    /// The rule that was applied to a write to standard output, or `None` if there was no such write.
    pub stdout_write: Option<StdoutRule>,
}

/// Collects this thread's file accesses until it is dropped. If the thread already has a log, that earlier log collects
/// nothing in the meantime.
pub struct AccessLog {
    /// The accesses of the earlier log, which are put back on drop.
    paused: Option<Accesses>,
    /// Keeps the log from being sent to another thread, because the accesses are thread-local.
    on_one_thread: PhantomData<*const ()>,
}

impl Accesses {
    /// Adds these accesses to the current thread's log, if it has one. Call this with the accesses of another thread
    /// that has done work for the current one.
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

    /// Returns the accesses since the log was started, or since this method was last called.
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

/// Notes that the file named `path` is read. `actual_path` is where it is really read, which differs if the thread's
/// `Protection` redirects the read.
pub(crate) fn note_read(path: &Path, actual_path: &Path) {
    note(|accesses| {
        accesses.has_stream |= is_stream(actual_path);
        accesses.read.push(canonical(path));
    });
}

/// Notes that a descriptor has been advanced, which a second run could not repeat.
pub(crate) fn note_descriptor() {
    note(|accesses| accesses.has_stream = true);
}

pub(crate) fn note_write(path: &Path) {
    note(|accesses| {
        accesses.has_stream |= is_stream(path) || is_descriptor_path(path);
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
    // The PKCS #11 library may read its configuration on a thread that is exiting. If that thread's local variables are
    // already gone, there is no log to add to.
    let _ = ACCESSES.try_with(|accesses| accesses.borrow_mut().as_mut().map(add));
}

fn is_stream(path: &Path) -> bool {
    fs::metadata(path).is_ok_and(|file| !file.is_file() && !file.is_dir())
}

/// Returns a file's canonical path. If the file does not exist yet, only its directory is resolved. If that fails too,
/// the path is returned as it is.
pub(crate) fn canonical(path: &Path) -> PathBuf {
    let name = path.file_name().unwrap_or_default();
    let in_directory = |_| parent_directory(path).canonicalize().map(|directory| directory.join(name));
    path.canonicalize().or_else(in_directory).unwrap_or_else(|_| path.to_owned())
}
