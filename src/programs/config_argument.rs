//! Lets a cluster's directory, or a bundle's, stand for its configuration file on a tool's command line.
//!
//! The directory is resolved when the command line is read, so all later code sees only the file. Any other path stays as
//! it is, even a directory without that file, and the attempt to load that path then reports the error.

use std::path::{Path, PathBuf};

use clap::builder::{PathBufValueParser, TypedValueParser};
use hsmd::storage::directory::{CONFIG, PKCS11_CONFIG};

use crate::hsms::dev::temporary_sockets;
use crate::hsms::{EXEC_APPLICATIONS_CONFIG, EXEC_CONSOLE_CONFIG};

/// The configuration of `cloudhsm-cli`. A bundle has that file, and a cluster's directory normally does not.
const CLI_CONFIG: &str = "cloudhsm-cli.cfg";

/// Returns the parser of an argument that names the console's configuration.
pub(super) fn console_parser() -> impl TypedValueParser<Value = PathBuf> {
    PathBufValueParser::new().map(|path| for_console(&path))
}

/// Returns the parser of an argument that names the configuration of `cloudhsm-cli`.
pub(super) fn cli_parser() -> impl TypedValueParser<Value = PathBuf> {
    PathBufValueParser::new().map(|path| for_cli(&path))
}

/// Returns the file that an argument of the console or of `key_mgmt_util` stands for.
pub(super) fn for_console(path: &Path) -> PathBuf {
    // The usual file of a temporary cluster has addresses such as 127.0.1.1, on which that cluster does not listen. A
    // lasting cluster may listen there, so the usual file is not used even if `hsmd exec` has written no other.
    if is_temporary_cluster(path) {
        return path.join(EXEC_CONSOLE_CONFIG);
    }
    first_present(path, &[CONFIG])
}

/// Returns the file that an argument of `cloudhsm-cli` stands for.
pub(super) fn for_cli(path: &Path) -> PathBuf {
    // `hsmd exec` writes the real addresses to a file of its own, and copies that over the library's file. In any other
    // temporary cluster's directory, such as that of the clone, the library's file may lead to a lasting cluster. There,
    // the missing file of `hsmd exec` is returned, which cannot be loaded.
    let from_exec = path.join(EXEC_APPLICATIONS_CONFIG);
    if is_temporary_cluster(path) && !from_exec.exists() {
        return from_exec;
    }
    first_present(path, &[CLI_CONFIG, PKCS11_CONFIG])
}

fn is_temporary_cluster(path: &Path) -> bool {
    path.join(CONFIG).exists() && temporary_sockets(path).is_some()
}

/// Returns the first of these files that the directory `path` has, or else `path` itself. A broken link counts as
/// present, because the next file may lead to another cluster.
fn first_present(path: &Path, names: &[&str]) -> PathBuf {
    let mut files = names.iter().map(|name| path.join(name));
    files.find(|file| path.is_dir() && file.symlink_metadata().is_ok()).unwrap_or_else(|| path.to_owned())
}
