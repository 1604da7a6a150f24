//! Finds out what the tests may do on this machine. The user's ID does not tell: the root of a container lacks most
//! capabilities, and an ordinary user may gain them in a user namespace.

use std::fs;
use std::process::Command;

use crate::environment::clean_command;
use crate::process::{program_path, run};
use crate::tools::skip_for_privilege;

/// A capability of Linux, with its number in `linux/capability.h`.
#[derive(Clone, Copy)]
pub enum Capability {
    DacOverride = 1,
    SetGid = 6,
    SysPtrace = 19,
}

pub fn has_capability(capability: Capability) -> bool {
    let status = fs::read_to_string("/proc/self/status").unwrap();
    let mask = status.lines().find_map(|line| line.strip_prefix("CapEff:")).unwrap();
    u64::from_str_radix(mask.trim(), 16).unwrap() & (1 << capability as u8) != 0
}

/// Returns whether the test may become root in a user namespace, with these further options of `unshare`. If not, the
/// test is reported as skipped.
pub fn may_unshare(options: &[&str]) -> bool {
    let probe = run(clean_command("unshare").arg("--map-root-user").args(options).arg("true"), "");
    let is_allowed = probe.code == Some(0);
    if !is_allowed {
        skip_for_privilege(&format!("namespaces are not allowed: {}", probe.stderr.trim_end()));
    }
    is_allowed
}

/// Returns a program under test that is bound by the modes of files, even if the test itself is not.
pub fn bound_by_modes(name: &str) -> Command {
    if !has_capability(Capability::DacOverride) {
        return clean_command(program_path(name));
    }
    let mut command = clean_command("setpriv");
    command.args(["--inh-caps=-dac_override", "--bounding-set=-dac_override"]).arg(program_path(name));
    command
}
