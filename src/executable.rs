//! Finds this program's own file, beside which its libraries and the other programs are installed.

use std::path::PathBuf;
use std::{env, io};

/// Returns the path of the running executable, without symbolic links.
pub(crate) fn path() -> io::Result<PathBuf> {
    env::current_exe().map(without_links)
}

/// On macOS, the system reports the link through which the program was started. A path that cannot be resolved, such as
/// that of a deleted file, is returned unchanged.
fn without_links(reported: PathBuf) -> PathBuf {
    reported.canonicalize().unwrap_or(reported)
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::{path, without_links};

    #[test]
    fn a_link_leads_to_the_executable() {
        let directory = tempfile::tempdir().unwrap();
        let link = directory.path().join("hsmd");
        assert_eq!(without_links(link.clone()), link);

        symlink(path().unwrap(), &link).unwrap();
        assert_eq!(without_links(link), path().unwrap());
    }
}
