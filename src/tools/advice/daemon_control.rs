//! Chooses the shell command that a message advises for starting or stopping HSMs.
//!
//! The packages have a systemd unit for one directory. HSMs that `hsmd start` ran there would keep that unit from
//! starting, so the advice for that directory is `systemctl`.

use std::path::Path;

use crate::ui::sanitize::shell_argument;
use hsmd::serving::socket::is_served;
use hsmd::storage::directory::present_hsm_directories;

pub(super) const UNIT_DIRECTORY: &str = "/var/lib/hsmd";

const UNIT_FILES: [&str; 2] = ["/usr/lib/systemd/system/hsmd.service", "/lib/systemd/system/hsmd.service"];

/// This directory exists only while systemd manages the machine.
const RUNNING_SYSTEMD: &str = "/run/systemd/system";

/// Returns the command that starts the stopped HSMs in the directory of a cluster or of an HSM.
pub(crate) fn start_command(dir: &Path) -> String {
    if !belongs_to_unit(dir) {
        return format!("hsmd start {}", shell_argument(dir));
    }

    // The unit serves all HSMs in one process. If that process runs already, only a restart adds an HSM.
    let hsms = present_hsm_directories(Path::new(UNIT_DIRECTORY));
    let is_running = hsms.iter().any(|hsm| is_served(hsm).unwrap_or_default());
    format!("systemctl {} hsmd", if is_running { "restart" } else { "start" })
}

/// Returns the command that stops a cluster.
pub(crate) fn stop_command(dir: &Path) -> String {
    if belongs_to_unit(dir) {
        "systemctl stop hsmd".to_owned()
    } else {
        format!("hsmd stop {}", shell_argument(dir))
    }
}

/// Returns whether a directory is that of the unit's cluster, or of one of its HSMs.
pub(crate) fn belongs_to_unit(dir: &Path) -> bool {
    let (Ok(dir), Ok(cluster)) = (dir.canonicalize(), Path::new(UNIT_DIRECTORY).canonicalize()) else {
        return false;
    };
    is_unit_set_up() && (dir == cluster || present_hsm_directories(&cluster).contains(&dir))
}

/// Returns whether systemd runs, and has both the unit and its directory. That directory is often a link that only root
/// can follow.
pub(super) fn is_unit_set_up() -> bool {
    Path::new(RUNNING_SYSTEMD).exists()
        && UNIT_FILES.iter().any(|file| Path::new(file).exists())
        && Path::new(UNIT_DIRECTORY).symlink_metadata().is_ok()
}
