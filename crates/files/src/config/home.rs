//! Ties a configuration file to a cluster by the place where the file lies.
//!
//! A file has only addresses and a CA certificate, which a cluster may share with its copies and clones. But whoever
//! names a file in a cluster's directory means the HSMs of that directory.

use std::path::{Path, PathBuf};

use crate::layout::{MASTER, STORE, present_hsm_directories};

/// The directory of the cluster in which a configuration file lies. At the address of a member, only that member may
/// respond. The file may also list servers at other addresses, such as those of a clone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Home(pub PathBuf);

impl Home {
    /// Returns the home of the configuration file at this path. A file outside a cluster's directory has none.
    pub(super) fn of(config: &Path) -> Option<Self> {
        let directory = config.canonicalize().ok()?.parent()?.to_owned();
        // Settings alone make no HSM: a directory of templates may have an `hsmd.json` beside a client's file.
        let is_hsm =
            |hsm: &PathBuf| *hsm != directory || [STORE, MASTER].iter().any(|it| hsm.join(it).exists());
        present_hsm_directories(&directory).iter().any(is_hsm).then_some(Self(directory))
    }
}
