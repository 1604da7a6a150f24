//! Explains what happens to an empty directory in which a user creates a cluster.
//!
//! The user expects that directory to be filled. But the cluster is built beside the directory, and then replaces it, so
//! that no partial cluster can remain. The difference shows if the directory cannot be replaced, is the working
//! directory, or belongs to another user.

use std::fs::{self, Metadata};
use std::io::{self, ErrorKind};
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use rustix::fs::{Access, access};

use files::{os_error_text, shell_argument};

/// The user ID of root.
const ROOT: u32 = 0;

/// An empty directory, as it was before its replacement.
pub(super) struct EmptyDirectory<'p> {
    path: &'p Path,
    metadata: Metadata,
}

impl<'p> EmptyDirectory<'p> {
    /// Returns `None` unless the path leads to an empty directory.
    pub(super) fn at(path: &'p Path) -> Option<Self> {
        if fs::read_dir(path).ok()?.next().is_some() {
            return None;
        }
        Some(Self { path, metadata: fs::metadata(path).ok()? })
    }

    /// Adds the cause and the remedy to an error from replacing the directory. Returns the error unchanged if a
    /// subdirectory would not help, as on a full disk.
    pub(super) fn explain(&self, error: io::Error) -> io::Error {
        let cause = match error.kind() {
            _ if access(self.path, Access::WRITE_OK).is_err() => return error,
            ErrorKind::ResourceBusy => "it is a mount point".to_owned(),
            ErrorKind::NotADirectory => "the path is a symbolic link".to_owned(),
            ErrorKind::InvalidInput => "the path is only a dot".to_owned(),
            ErrorKind::PermissionDenied | ErrorKind::ReadOnlyFilesystem => {
                format!("its parent does not allow that ({})", os_error_text(&error))
            }
            _ => return error,
        };

        let explanation = format!(
            "this empty directory cannot be replaced with the new one, because {cause}; name a subdirectory instead, \
             such as {}",
            shell_argument(self.path.join("cluster"))
        );
        io::Error::new(error.kind(), explanation)
    }

    /// Warns of what the user has to do now that `new`, an absolute path, has replaced the directory.
    pub(super) fn warn_of_replacement(&self, new: &Path) {
        let identity = |directory: &Metadata| (directory.dev(), directory.ino());
        let argument = shell_argument(new);

        if fs::metadata(".").is_ok_and(|working| identity(&working) == identity(&self.metadata)) {
            files::report_warning(&format!(
                "the new directory has replaced the working directory; to enter it, run `cd {argument}`"
            ));
        }

        let user = self.metadata.uid();
        let group = self.metadata.gid();
        if user != ROOT && fs::metadata(new).is_ok_and(|new| new.uid() == ROOT) {
            files::report_warning(&format!(
                "the new directory belongs to root, unlike the empty one that it has replaced; to give it back, run \
                 `chown -R {user}:{group} {argument}`"
            ));
        }
    }
}
