//! The environment of the processes that tests start. A proxy, a language or a login of the caller must change no result.

use std::env;
use std::ffi::{OsStr, OsString};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::Command;

use crate::cover::OPT;
use crate::wait::{LIMIT_VARIABLE, wait_limit};

/// The caller's variables that are passed on. All others are dropped.
const INHERITED: &[&str] = &[
    // Where programs, their libraries and temporary files are.
    "HOME",
    "JAVA_HOME",
    "LD_LIBRARY_PATH",
    "PATH",
    "PYENV_VERSION",
    "TMPDIR",
    // The settings of the tests, some of which start their own program again.
    "CI",
    "HISTORY_SECONDS",
    "LLVM_PROFILE_FILE",
    "NEXTEST_TEST_NAME",
    "RUST_BACKTRACE",
    "RUST_TEST_THREADS",
    "SEED",
    "SEEDS",
    "SKIPPED_TESTS",
    "TEST_LAG_MS",
    "TRANSCRIPTS",
];

/// The variables that have the same value on every machine.
const FIXED: &[(&str, &str)] = &[
    ("LANG", "C.UTF-8"),
    ("TZ", "UTC"),
    ("no_proxy", "*"),
    // Fedora and RHEL refuse these signatures by default.
    ("OPENSSL_ENABLE_SHA1_SIGNATURES", "1"),
    // The caller's files and accounts.
    ("AWS_CONFIG_FILE", "/dev/null"),
    ("AWS_EC2_METADATA_DISABLED", "true"),
    ("AWS_SHARED_CREDENTIALS_FILE", "/dev/null"),
    ("GIT_CONFIG_GLOBAL", "/dev/null"),
    ("GIT_CONFIG_NOSYSTEM", "1"),
    ("GOENV", "off"),
    ("HISTFILE", ""),
    ("INPUTRC", "/dev/null"),
];

/// Returns a command that has the tests' environment, and not the caller's.
pub fn clean_command(program: impl AsRef<OsStr>) -> Command {
    let mut command = Command::new(program);
    command.env_clear().envs(clean_variables());
    command
}

/// Returns a command for a program that reads the default paths, and must find nothing there.
///
/// If this machine has `/opt/cloudhsm`, a mount namespace hides it. Where that is not possible, the test is skipped.
pub fn without_installation(program: impl AsRef<OsStr>) -> Option<Command> {
    if !Path::new("/opt/cloudhsm").exists() {
        return Some(clean_command(program));
    }
    if !OPT.is_possible() {
        return None;
    }

    let hide = format!(r#"{}; exec "$0" "$@""#, OPT.script());
    let mut command = clean_command("unshare");
    command.args(["--map-root-user", "--mount", "sh", "-c", &hide]).arg(program);
    Some(command)
}

/// Starts this test program again in the tests' environment. It is for those that run the tools in their own process.
pub fn restart_clean() {
    const RESTARTED: &str = "TEST_RESTARTED";
    if env::var_os(RESTARTED).is_none() {
        let mut program = clean_command(env::current_exe().unwrap());
        panic!("{}", program.args(env::args_os().skip(1)).env(RESTARTED, "1").exec());
    }
}

pub(crate) fn clean_variables() -> impl Iterator<Item = (OsString, OsString)> {
    // Any process may run `hsmd exec`, which looks for the libraries beside itself.
    crate::built::directory();
    let inherited = env::vars_os().filter(|(name, _)| {
        name.to_str().is_some_and(|name| INHERITED.contains(&name) || name.starts_with("CARGO_BIN_EXE_"))
    });
    let fixed = FIXED.iter().map(|(name, value)| (name.into(), value.into()));
    // Scripts take their timeouts from this variable, so it is set even if the caller has not set it.
    let limit = (LIMIT_VARIABLE.into(), wait_limit().as_secs().to_string().into());
    inherited.chain(fixed).chain([limit])
}
