//! Shell scripts that use the programs as a user's test suite does.

use std::env;

use testutils::environment::clean_command;
use testutils::process::{Exited, run};

/// Runs a script in an empty directory, with the programs in `PATH`. Any failed command fails the test, also in a
/// pipeline; `fails COMMAND` expects a failure.
#[track_caller]
pub(crate) fn shell(script: &str) -> Exited {
    run_script("", script)
}

/// Runs a script like [`shell`], but under `hsmd exec` with these options.
#[track_caller]
pub(crate) fn exec(options: &str, script: &str) -> Exited {
    run_script(&format!("hsmd exec {options} -- env PKCS11_MODULE_PATH=\"$LIBRARY\""), script)
}

#[track_caller]
fn run_script(wrapper: &str, script: &str) -> Exited {
    let home = tempfile::tempdir().unwrap();
    let programs = testutils::built::directory();
    let prelude = r#"fails() { if "$@"; then return 1; fi; }; trap 'echo "failed: $BASH_COMMAND" >&2' ERR
        trap 'kill $(jobs -p) 2>/dev/null || :' EXIT"#;
    let mut bash = clean_command("bash");
    bash.args([
        "-c",
        &format!("exec {wrapper} bash -euo pipefail -c \"$0\""),
        &format!("{prelude}\n{script}"),
    ]);
    bash.env("PATH", format!("{}:{}:/usr/sbin", programs.display(), env::var("PATH").unwrap()));
    bash.env("PROJECT", env!("CARGO_MANIFEST_DIR")).env("LIBRARY", crate::library());
    run(bash.current_dir(home.path()), "").with_code(0)
}

#[test]
fn a_failure_early_in_a_pipeline_fails_the_script() {
    shell("if false | true; then exit 1; fi");
}
