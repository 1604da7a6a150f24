//! Lets a script for AWS's tools reach the test cluster of `hsmd exec`, on a machine that has no cluster configured.
//!
//! Such a script names a configuration file in `/opt/cloudhsm/etc`, or none. If no cluster is configured there, the
//! script can only mean the test cluster, so the console and `key_mgmt_util` use that cluster instead of stopping.

use std::env;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use crate::configure::{CLIENT_FILE, CONSOLE_FILE};
use crate::hsms::dev::temporary_sockets;
use files::config::{ClientConfig, Config, PLACEHOLDER, ServerConfig};
use files::layout::CLONE_DIRECTORY;
use files::{ExecRun, limit, read_regular_text};

/// The name that AWS's documentation uses for the console's configuration.
const DOCUMENTED_CONSOLE_FILE: &str = "/opt/cloudhsm/etc/cloudhsm_mgmt_config.cfg";

/// All files through which a script may reach a configured cluster.
const INSTALLED_FILES: [&str; 3] = [CONSOLE_FILE, DOCUMENTED_CONSOLE_FILE, CLIENT_FILE];

/// The configuration of the test cluster, which takes the place of an installed file.
pub(super) struct ExecConfig {
    /// The file that `CLOUDHSM_CONSOLE_CONFIG` names.
    pub(super) path: PathBuf,
    /// That file's servers, without those of a clone. A script for one cluster must not change two.
    pub(super) config: Config,
}

impl ExecConfig {
    /// Returns what the console uses in place of its sole configuration file, if anything.
    pub(super) fn for_console(named: &Path) -> Option<Self> {
        Self::in_place_of(named, &[CONSOLE_FILE, DOCUMENTED_CONSOLE_FILE])
    }

    /// Returns what `key_mgmt_util` uses in place of its configuration file, if anything.
    pub(super) fn for_key_tool(named: &Path) -> Option<Self> {
        Self::in_place_of(named, &INSTALLED_FILES)
    }

    fn in_place_of(named: &Path, replaceable: &[&str]) -> Option<Self> {
        let path = PathBuf::from(env::var_os("CLOUDHSM_CONSOLE_CONFIG")?);
        // A script may have pointed the variable at another cluster.
        let directory = ExecRun::of_variable()?
            .directory
            .filter(|directory| resolved(&path).parent() == Some(directory))?;
        let is_replaceable = replaceable.iter().any(|file| resolved(Path::new(file)) == resolved(named));
        if !is_replaceable || !INSTALLED_FILES.iter().all(|file| is_unconfigured(Path::new(file))) {
            return None;
        }

        let clone_sockets = temporary_sockets(&directory.join(CLONE_DIRECTORY)).unwrap_or_default();
        let is_in_clone = |server: &ServerConfig| {
            clone_sockets.iter().any(|socket| server.is_at(&socket.ip().to_string(), socket.port()))
        };
        let config =
            Config::of(Config::load(&path).ok()?.entries().iter().filter(|it| !is_in_clone(it)).cloned());
        tracing::debug!(?named, ?path, "no cluster is configured, so the file of hsmd exec is used");
        Some(Self { path, config })
    }
}

/// Returns a path without `..` and links, so that two names of one file are equal. The file may be missing.
fn resolved(path: &Path) -> PathBuf {
    let in_resolved_directory = || {
        let directory = std::path::absolute(path).ok()?.parent()?.canonicalize().ok()?;
        Some(directory.join(path.file_name()?))
    };
    path.canonicalize().ok().or_else(in_resolved_directory).unwrap_or_else(|| path.to_owned())
}

/// Returns whether a file is absent, or is a template in which no address has been entered. A file that cannot be read
/// or parsed may be meant for a real cluster, and so counts as configured.
fn is_unconfigured(file: &Path) -> bool {
    if file.symlink_metadata().is_err_and(|error| error.kind() == ErrorKind::NotFound) {
        return true;
    }
    let Ok(text) = read_regular_text(file, limit::CONFIG) else { return false };

    let is_placeholder = |server: &ServerConfig| server.hostname == PLACEHOLDER;
    match Config::from_text(file, &text) {
        Ok(console) => console.entries().iter().all(is_placeholder),
        Err(_) => ClientConfig::from_text(file, &text)
            .is_ok_and(|client| client.servers().iter().all(is_placeholder)),
    }
}
