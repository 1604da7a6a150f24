//! Protects the user's files from commands that run on a temporary cluster.

use std::cell::RefCell;
use std::fs::{self, Metadata};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{self, Path, PathBuf};

use rustix::fs::{Access, access};

use crate::{is_standard_output, parent_directory};

thread_local! {
    static PROTECTION: RefCell<Protection> = const { RefCell::new(Protection(Rule::None)) };
}

/// A policy for the files that a thread [writes](crate::write()). By default, files are written where they are named.
#[derive(Clone, Debug, Default)]
pub struct Protection(Rule);

#[derive(Clone, Debug, Default)]
enum Rule {
    #[default]
    None,
    /// Every file goes into this directory, whichever path it names.
    Scratch(PathBuf),
    /// Every file goes into this directory, but a write that would fail without it still fails.
    Overlay(PathBuf),
    /// A file that has not changed since this time is not replaced.
    KeepOlder((i64, i64)),
}

/// While `work` runs, whatever this thread [writes](crate::write()) goes into `directory`, whichever path it names, and
/// is read back from there. Other files are read where they are.
pub fn with_scratch<T>(directory: &Path, work: impl FnOnce() -> T) -> T {
    Protection(Rule::Scratch(directory.to_owned())).apply(work)
}

impl Protection {
    /// Returns a policy like [`with_scratch`], under which commands still report errors such as a missing directory.
    #[must_use]
    pub fn overlay(directory: &Path) -> Self {
        Self(Rule::Overlay(directory.to_owned()))
    }

    /// Returns a policy that refuses to replace files older than `new`.
    ///
    /// # Errors
    ///
    /// If the new file cannot be found.
    pub fn of_files_before(new: &Path) -> io::Result<Self> {
        Ok(Self(Rule::KeepOlder(changed(&fs::metadata(new)?))))
    }

    /// Returns the protection of this thread, for use in another.
    #[must_use]
    pub fn current() -> Self {
        // A program may initialize the PKCS #11 library on a thread that is exiting.
        PROTECTION.try_with(|protection| protection.borrow().clone()).unwrap_or_default()
    }

    /// Runs `work` under this policy. Only a scratch directory overrides a policy that the thread already has.
    pub fn apply<T>(&self, work: impl FnOnce() -> T) -> T {
        if matches!(self.0, Rule::None | Rule::KeepOlder(_)) && !matches!(Self::current().0, Rule::None) {
            return work();
        }
        let before = PROTECTION.replace(self.clone());
        let done = work();
        PROTECTION.set(before);
        done
    }
}

/// Returns where a file is written.
pub(crate) fn to_write(path: &Path) -> io::Result<PathBuf> {
    match Protection::current().0 {
        Rule::Scratch(directory) => Ok(stand_in(&directory, path)),
        Rule::Overlay(directory) if is_writable_file(path) => Ok(stand_in(&directory, path)),
        Rule::KeepOlder(start) if is_older(path, start) => Err(io::Error::other(
            "exists, and a throw-away cluster replaces no file; remove it, or keep the cluster with --dev-dir",
        )),
        Rule::None | Rule::Overlay(_) | Rule::KeepOlder(_) => Ok(path.to_owned()),
    }
}

/// Returns the file that a write would seem to replace.
pub(crate) fn to_replace(path: &Path) -> io::Result<PathBuf> {
    if matches!(Protection::current().0, Rule::Overlay(_)) { Ok(to_read(path)) } else { to_write(path) }
}

pub(crate) fn to_read(path: &Path) -> PathBuf {
    let (Rule::Scratch(directory) | Rule::Overlay(directory)) = Protection::current().0 else {
        return path.to_owned();
    };
    Some(stand_in(&directory, path)).filter(|written| written.exists()).unwrap_or_else(|| path.to_owned())
}

/// Returns a file's path in the scratch directory. The name is a hash, so that no `..` or link leads outside.
fn stand_in(directory: &Path, path: &Path) -> PathBuf {
    let mut hasher = DefaultHasher::new();
    path::absolute(path).ok().hash(&mut hasher);
    directory.join(hasher.finish().to_string())
}

fn is_writable_file(path: &Path) -> bool {
    match fs::metadata(path) {
        _ if is_standard_output(path) => false,
        Ok(there) => there.is_file() && access(path, Access::WRITE_OK).is_ok(),
        Err(_) => parent_directory(path).is_dir() && access(parent_directory(path), Access::WRITE_OK).is_ok(),
    }
}

/// Returns whether a file predates `start`. An empty file, such as `mktemp` creates, may be replaced.
fn is_older(path: &Path, start: (i64, i64)) -> bool {
    let is_kept = |there: Metadata| there.is_file() && there.len() > 0 && changed(&there) <= start;
    !is_standard_output(path) && fs::metadata(path).is_ok_and(is_kept)
}

/// Returns the status change time, which programs cannot set, unlike the modification time.
fn changed(file: &Metadata) -> (i64, i64) {
    (file.ctime(), file.ctime_nsec())
}
