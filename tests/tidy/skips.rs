//! In CI, a test fails for a missing tool, but is skipped for a missing privilege.

use std::{env, fs};

use testutils::environment::clean_command;
use testutils::needs;
use testutils::process::run;

/// The variable that tells the test that it has been started by itself, and which tool to need.
const NEEDED: &str = "TEST_NEEDED_TOOL";

#[test]
fn ci_skips_a_test_only_for_a_privilege() {
    if let Ok(tool) = env::var(NEEDED) {
        testutils::tools::is_installed(&tool);
        return;
    }
    needs!("mount");

    // The programs that are found there include no `jq`, and an `unshare` that is always refused.
    let programs = tempfile::tempdir().unwrap();
    let prepare =
        r#"ln -s "$(command -v sh)" "$(command -v mount)" .; echo 'exit 1' >unshare; chmod +x unshare"#;
    run(clean_command("sh").args(["-ec", prepare]).current_dir(&programs), "").with_code(0);
    let with_ci = |tool: &str, ci: &str| {
        let mut test = clean_command(env::current_exe().unwrap());
        test.arg("ci_skips_a_test_only_for_a_privilege").env_remove("SKIPPED_TESTS");
        run(test.env(NEEDED, tool).env("CI", ci).env("PATH", programs.path()), "")
    };
    let needing = |tool: &str| with_ci(tool, "true");

    // `cargo smoke` cannot remove the variable, and so makes it empty.
    assert!(with_ci("jq", "").with_code(0).stderr.starts_with("skipped "));
    assert!(needing("unshare").with_code(0).stderr.starts_with("skipped "));
    assert!(needing("jq").with_code(101).stdout.contains("jq of tests/tools.txt"));
    fs::remove_file(programs.path().join("mount")).unwrap();
    assert!(needing("unshare").with_code(101).stdout.contains("mount of tests/tools.txt"));
}
