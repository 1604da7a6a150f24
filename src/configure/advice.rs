//! Messages that tell the user what to do about a configuration that is missing, incomplete, or for the wrong cluster.
//!
//! `hsmd exec` runs a program with a temporary test cluster, and names that cluster's configuration file in the
//! variable `CLOUDHSM_CONSOLE_CONFIG`. If that variable is set, this module assumes that the program runs under
//! `hsmd exec`.

use std::path::{Path, PathBuf};
use std::{env, io};

use super::{CLIENT_FILE, CONSOLE_FILE, ConfigureError, ReplaceError};
use crate::ui::sanitize::shell_argument;
use client::cluster::{Clusters, UnlistedMembers};
use files::config::ConfigError;
use hsmd::storage::directory::{CONFIG, PKCS11_CONFIG};
use protocol::message::PORT;

/// Returns a line that names the HSMs that the configuration at `path` does not list, and says how to add them. If the
/// file lists several clusters, the line suggests no command, because `configure --cmu` would remove the other
/// clusters' HSMs.
#[must_use]
pub(crate) fn advice(path: &Path, unlisted: &UnlistedMembers) -> String {
    let names = unlisted.members.iter().map(|member| match member.port {
        PORT => member.hostname.clone(),
        port => format!("{}:{port}", member.hostname),
    });
    let names = names.collect::<Vec<_>>().join(", ");
    if unlisted.clusters == Clusters::Several {
        let asked_server = &unlisted.asked.name;
        return format!(
            "the cluster of {asked_server} has HSMs that {} lacks: {names}; add them to its servers",
            path.display()
        );
    }
    let command = update_command(path, &unlisted.asked.hostname, Some(unlisted.asked.port));
    format!("the cluster has HSMs that {} lacks: {names}; `{command}` adds them", path.display())
}

/// Returns the command that writes all members of this HSM's cluster into the configuration.
#[must_use]
pub(crate) fn update_command(path: &Path, hostname: &str, port: Option<u16>) -> String {
    let mut command = format!("configure --cmu {hostname}");
    if let Some(port) = port.filter(|port| *port != PORT) {
        command.push_str(&format!(" --port {port}"));
    }
    if path != Path::new(CONSOLE_FILE) {
        command.push_str(&format!(" --cmu-config {}", shell_argument(path)));
    }
    command
}

/// Describes a configuration error. If the file is missing, or the path is a directory instead of a file, the
/// description also names the next step.
#[must_use]
pub(crate) fn describe_config_error(error: &ConfigError) -> String {
    let ConfigError::Unreadable(file) = error else { return error.to_string() };
    let path = file.path.as_path();
    if [CONFIG, PKCS11_CONFIG].iter().all(|name| path.join(name).is_file()) {
        let [console, cli] = [CONFIG, PKCS11_CONFIG].map(|name| shell_argument(path.join(name)));
        return format!("{error}\nName the configuration file in it: {console}, or for cloudhsm-cli {cli}");
    }
    if path.is_dir() {
        return match path.join(CONFIG).symlink_metadata() {
            // If the user may not enter the directory, nothing is known about the files in it.
            Err(cause) if cause.kind() == io::ErrorKind::PermissionDenied => {
                files::unreadable(path)(cause).to_string()
            }
            Ok(_) | Err(_) => {
                format!("{error}\nThis directory lacks the configuration file that a cluster's directory has")
            }
        };
    }
    if !file.is_missing() {
        return error.to_string();
    }

    let default_files = [(CLIENT_FILE, "key_mgmt_util"), (CONSOLE_FILE, "cloudhsm_mgmt_util")];
    if let Some((_, program)) = default_files.into_iter().find(|(file, _)| path == Path::new(file))
        && let Some(advice) = exec_advice(program)
    {
        return format!("{error}\n{advice}");
    }
    if let Some(other) = under_other_name(path) {
        return format!(
            "{error}\nThe configuration in that directory has another name: {}",
            shell_argument(other)
        );
    }

    // By default, `configure --cluster` writes only the installed files, so it is not suggested for a path elsewhere.
    let is_installed = path.parent() == Path::new(CONSOLE_FILE).parent();
    let install = if is_installed { ", and `configure --cluster DIR` installs them" } else { "" };
    format!(
        "{error}\n`hsmd cluster init DIR` creates a cluster with its configuration files{install}; to try the \
         program without one, pass --dev 3"
    )
}

/// Describes the error of `configure` on a machine that has no configuration yet, if the error is a missing file.
///
/// The error itself says how to create the file from a template. That is not enough to reach an HSM, which also needs
/// the CA certificate. So the description begins with the command that installs everything.
pub(crate) fn describe_missing_installation(error: &ConfigureError) -> Option<String> {
    if !matches!(error, ConfigureError::File(ReplaceError::Missing(..)) | ConfigureError::Files(..)) {
        return None;
    }
    let directory = Path::new(CONSOLE_FILE).parent()?.display();
    Some(format!(
        "{directory} has no configuration yet\n\
         First install the files of a cluster of hsmd: `configure --cluster DIR`\n\
         If you have no cluster, `hsmd cluster init DIR` creates one, and `hsmd start DIR` starts it.\n\n\
         If the cluster is on another machine, create the missing files as follows, and then copy its customerCA.crt \
         to {directory}.\n\
         {error}"
    ))
}

/// The console's configuration has two names: `configure` writes cloudhsm_mgmt_util.cfg, but AWS's documentation says
/// cloudhsm_mgmt_config.cfg. If the missing file has one of these names, returns the file beside it that has the other.
fn under_other_name(missing: &Path) -> Option<PathBuf> {
    const NAMES: [&str; 2] = [CONFIG, "cloudhsm_mgmt_config.cfg"];
    if !NAMES.contains(&missing.file_name()?.to_str()?) {
        return None;
    }
    NAMES.into_iter().map(|name| missing.with_file_name(name)).find(|path| path.is_file())
}

/// If this program runs under `hsmd exec`, returns the advice to pass the test cluster's configuration file.
pub(crate) fn exec_advice(program: &str) -> Option<String> {
    env::var_os("CLOUDHSM_CONSOLE_CONFIG")?;
    Some(format!(
        "Under `hsmd exec`, pass its configuration file as the first argument: \"$CLOUDHSM_CONSOLE_CONFIG\"\n\
         Only a shell that it starts has that variable: hsmd exec -- sh -c '{program} \"$CLOUDHSM_CONSOLE_CONFIG\" …'"
    ))
}
