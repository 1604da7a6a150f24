//! Keeps a path such as `/dev/fd/3` from naming a file that the program has opened for itself.
//!
//! A user who writes `/dev/fd/3` means a descriptor that the shell has passed to the program. If that descriptor is
//! missing, for example because `sudo` has closed it, the program reuses the number for its script or for another file.

use std::ffi::OsString;
use std::path::Path;
use std::sync::OnceLock;
use std::{fs, io};

use rustix::io::Errno;

use crate::parent_directory;
use crate::standard_stream::resolve_links;

const DIRECTORY: &str = "/dev/fd";

/// The names in [`DIRECTORY`] when the program started.
static INHERITED: OnceLock<Vec<OsString>> = OnceLock::new();

/// Makes this crate treat `/dev/fd/N` as missing, unless the descriptor N is open now. Call this before the program
/// opens any file. Without this call, a path may name any descriptor.
pub fn accept_only_inherited_descriptors() {
    let Ok(entries) = fs::read_dir(DIRECTORY) else { return };
    let mut names: Vec<OsString> = entries.flatten().map(|entry| entry.file_name()).collect();
    // The list includes the descriptor through which the directory was read, which is closed by now.
    names.retain(|name| Path::new(DIRECTORY).join(name).symlink_metadata().is_ok());
    INHERITED.get_or_init(|| names);
}

/// Fails if a path leads to a descriptor that the program has not inherited. The error is that of a closed descriptor,
/// so that it does not depend on which numbers the program happens to use.
pub(crate) fn refuse_unless_inherited(path: &Path) -> io::Result<()> {
    let Some(inherited) = INHERITED.get() else { return Ok(()) };
    match descriptor_named_by(path) {
        Some(name) if !inherited.contains(&name) => Err(Errno::NOENT.into()),
        Some(_) | None => Ok(()),
    }
}

/// Returns the name in [`DIRECTORY`] to which a path leads, such as `3` for `/proc/self/fd/3`.
fn descriptor_named_by(path: &Path) -> Option<OsString> {
    let target = resolve_links(path).ok()?;
    let name = target.file_name().filter(|name| name.as_encoded_bytes().iter().all(u8::is_ascii_digit))?;
    let directory = parent_directory(&target).canonicalize().ok()?;
    (directory == fs::canonicalize(DIRECTORY).ok()?).then(|| name.to_owned())
}
