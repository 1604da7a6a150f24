//! A scratch directory that takes the place of the user's files while a script is only tried out.

use std::cell::RefCell;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::{self, Path, PathBuf};

thread_local! {
    static SCRATCH: RefCell<Option<PathBuf>> = const { RefCell::new(None) };
}

/// While `work` runs, whatever this thread [writes](crate::write()) goes into `directory`, whichever path it names, and
/// is read back from there. Other files are read where they are.
pub fn with_scratch<T>(directory: &Path, work: impl FnOnce() -> T) -> T {
    let before = SCRATCH.replace(Some(directory.to_owned()));
    let done = work();
    SCRATCH.set(before);
    done
}

pub(crate) fn to_write(path: &Path) -> PathBuf {
    stand_in(path).unwrap_or_else(|| path.to_owned())
}

pub(crate) fn to_read(path: &Path) -> PathBuf {
    stand_in(path).filter(|written| written.exists()).unwrap_or_else(|| path.to_owned())
}

/// Named by a hash, so that no `..` or link leads out of the directory.
fn stand_in(path: &Path) -> Option<PathBuf> {
    // A program may initialize the PKCS #11 library on a thread that is exiting.
    let directory = SCRATCH.try_with(|directory| directory.borrow().clone()).ok()??;
    let mut hasher = DefaultHasher::new();
    path::absolute(path).ok().hash(&mut hasher);
    Some(directory.join(hasher.finish().to_string()))
}
