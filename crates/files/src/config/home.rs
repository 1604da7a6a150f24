//! Ties a configuration file to a cluster by the place where the file lies.
//!
//! A file has only addresses and a CA certificate, which a cluster may share with its copies and clones. But whoever
//! names a file in a cluster's directory means the HSMs of that directory.

use std::env;
use std::path::{self, Path, PathBuf};

use crate::ExecCluster;
use crate::layout::{CLUSTER_VARIABLE, INSTALLED, MASTER, REPORT_FILE, STORE, present_hsm_directories};

/// The cluster that a configuration file is meant for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Home {
    /// The file lies in this directory of a cluster. At the address of a member, only that member may respond. The file
    /// may also list servers at other addresses, such as those of a clone.
    Directory(PathBuf),
    /// The file is installed on this machine, and the program runs under `hsmd exec`, whose test cluster has this
    /// directory. Only that cluster and its clone may respond.
    TestCluster(PathBuf),
    /// Like `TestCluster`, for a program that has lost the variables of `hsmd exec`. This holds only for as long as
    /// `hsmd exec` is a living ancestor of the program.
    AncestorsTestCluster,
}

impl Home {
    /// Returns the home of the configuration file at this path. Most files outside a cluster's directory have none.
    pub(super) fn of(config: &Path) -> Option<Self> {
        let directory = config.canonicalize().ok()?.parent()?.to_owned();
        if is_installed(&directory) || path::absolute(config).ok()?.parent().is_some_and(is_installed) {
            if let Some(test_cluster) = exec_directory() {
                return Some(Self::TestCluster(test_cluster));
            }
            if ExecCluster::of_ancestor().is_some() {
                return Some(Self::AncestorsTestCluster);
            }
        }
        // Settings alone make no HSM: a directory of templates may have an `hsmd.json` beside a client's file.
        let is_hsm =
            |hsm: &PathBuf| *hsm != directory || [STORE, MASTER].iter().any(|it| hsm.join(it).exists());
        present_hsm_directories(&directory).iter().any(is_hsm).then_some(Self::Directory(directory))
    }
}

/// Returns the directory of the test cluster, if this program runs under `hsmd exec`.
///
/// A user may have set the variable for a lasting cluster. So it counts only if the directory has the file that `hsmd
/// exec` creates.
#[must_use]
pub fn exec_directory() -> Option<PathBuf> {
    let directory = Path::new(&env::var_os(CLUSTER_VARIABLE)?).canonicalize().ok()?;
    directory.join(REPORT_FILE).exists().then_some(directory)
}

fn is_installed(directory: &Path) -> bool {
    let installed = Path::new(INSTALLED).canonicalize();
    directory.canonicalize().is_ok_and(|directory| installed.is_ok_and(|installed| installed == directory))
}
