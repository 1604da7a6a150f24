//! Gives a test its own version of a system directory, such as `/opt`, in a mount namespace.
//!
//! A plain mount would also hide the checkout, the build or the scratch directory if they lie below that directory. A
//! [`Cover`] mounts them again at their old paths.

use std::env;
use std::path::{Path, PathBuf};

use crate::process::{program_path, quoted};
use crate::tools::{is_installed, skip};

pub const OPT: Cover<'_> = Cover { directory: "/opt", private: &["cloudhsm"] };
pub const RUN: Cover<'_> = Cover { directory: "/run", private: &["systemd"] };
pub const VAR_LIB: Cover<'_> = Cover { directory: "/var/lib", private: &["hsmd", "private/hsmd"] };

/// Returns from the test, and reports it as skipped, unless all these covers can be mounted.
#[macro_export]
macro_rules! needs_cover {
    ($($cover:expr),+) => {
        if !($($cover.is_possible())&&+) {
            return;
        }
    };
}

pub struct Cover<'a> {
    pub directory: &'a str,
    /// The paths in the directory to which tests write. They must never lead to the machine's own files.
    pub private: &'a [&'a str],
}

impl Cover<'_> {
    /// Returns whether this cover can be mounted. If not, the calling test is reported as skipped.
    pub fn is_possible(&self) -> bool {
        if let Err(reason) = self.script_keeping(&needed_directories(), None) {
            skip(&reason);
            return false;
        }
        is_installed("unshare")
    }

    /// Returns the shell command that covers the directory with an empty file system. Run it under
    /// `unshare --map-root-user --mount`. If the command fails, it ends the shell.
    pub fn script(&self) -> String {
        self.script_keeping(&needed_directories(), None).unwrap()
    }

    /// Works like [`script`](Self::script), but mounts the directory `substitute`, whose files outlive the namespace.
    pub fn script_with(&self, substitute: &Path) -> String {
        self.script_keeping(&needed_directories(), Some(substitute)).unwrap()
    }

    /// Returns the command for a cover that leaves the directories `kept` visible, or the reason why there is none.
    pub fn script_keeping(&self, kept: &[PathBuf], substitute: Option<&Path>) -> Result<String, String> {
        let covered = Path::new(self.directory).canonicalize().unwrap();
        let source =
            substitute.map_or("-t tmpfs tmpfs".to_owned(), |path| format!("--bind {}", quoted(path)));
        // A mount does not change the working directory, so relative paths still lead to the files below the cover.
        let mut steps = vec![format!("cd {0} && mount {source} {0}", quoted(&covered))];

        for directory in kept {
            let resolved = directory.canonicalize().unwrap();
            let original = Path::new(".").join(resolved.strip_prefix(&covered).unwrap_or(&resolved));
            // If the path has a symbolic link, the cover may hide the link's target, the link itself, or both.
            for path in [&resolved, directory] {
                let Ok(hidden) = path.strip_prefix(&covered).or(path.strip_prefix(self.directory)) else {
                    continue;
                };
                self.refuse_overlap(hidden)?;
                let [from, to] = [&original, path].map(quoted);
                // The mount point may be a symbolic link. With `--no-canonicalize`, util-linux 2.41 does not follow a
                // link that is the last part of a path, so the path ends in `/.`.
                steps.push(format!("mkdir -p {to} && mount --no-canonicalize --rbind {from} {to}/."));
            }
        }
        steps.dedup();
        // The shell enters its working directory again. Otherwise a relative and an absolute path would reach that
        // directory through different mounts, between which no file can be linked or renamed.
        Ok(format!(r#"({}) && cd "$PWD" || exit"#, steps.join(" && ")))
    }

    /// Fails if keeping `kept`, a path in the directory, would show any of the machine's files at a private path.
    fn refuse_overlap(&self, kept: &Path) -> Result<(), String> {
        let directory = self.directory;
        for private in self.private {
            if kept.starts_with(private) || Path::new(private).starts_with(kept) {
                return Err(format!(
                    "the test must hide the machine's {directory}/{private}, but needs {directory}/{}",
                    kept.display()
                ));
            }
        }
        Ok(())
    }
}

/// Returns the checkout, the directory of the programs under test, and the scratch directory.
fn needed_directories() -> [PathBuf; 3] {
    let checkout = Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).unwrap();
    [checkout.to_owned(), program_path("hsmd").parent().unwrap().to_owned(), env::temp_dir()]
}
