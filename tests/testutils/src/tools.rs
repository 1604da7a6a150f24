//! Skips tests that lack a tool or a privilege. In CI, a missing tool fails the test instead.

use std::io::Write;
use std::{env, fs, io, thread};

use crate::environment::clean_command;

/// The row of `tests/tools.txt` that probes for a privilege. Its programs are those of the row `mount`.
const NAMESPACES: &str = "unshare";

/// Returns from the test, and reports it as skipped, unless all these tools of `tests/tools.txt` are installed.
#[macro_export]
macro_rules! needs {
    ($($tool:literal),+) => {
        if !($($crate::tools::is_installed($tool))&&+) {
            return;
        }
    };
}

/// Returns whether a tool of `tests/tools.txt` is installed. If not, the calling test is reported as skipped.
pub fn is_installed(tool: &str) -> bool {
    let row = include_str!("../../tools.txt").lines().find(|row| row.split(' ').next() == Some(tool));
    let probe = row.unwrap().splitn(3, '|').nth(2).unwrap().trim();
    if clean_command("sh").args(["-c", probe]).output().unwrap().status.success() {
        return true;
    }

    if tool != NAMESPACES {
        skip(&format!("{tool} of tests/tools.txt is not available: `{probe}` fails"));
    } else if is_installed("mount") {
        skip_for_privilege(&format!("namespaces are not allowed: `{probe}` fails"));
    }
    false
}

/// Reports the calling test as skipped. In CI, fails it.
pub fn skip(reason: &str) {
    assert!(
        env::var_os("CI").is_none_or(|value| value.is_empty()),
        "CI skips a test only for a privilege, but {reason}"
    );
    report_skipped(reason);
}

/// Reports the calling test as skipped, also in CI, because no package can supply a privilege.
pub fn skip_for_privilege(reason: &str) {
    report_skipped(reason);
}

/// Rust's test harness cannot skip a test at run time, so this writes a line for `tests/run` to count.
fn report_skipped(reason: &str) {
    let test = env::var("NEXTEST_TEST_NAME").ok().or_else(|| thread::current().name().map(str::to_owned));
    let line = format!("skipped {}: {reason}\n", test.unwrap_or_default());
    // Not `eprintln!`: the harness hides that for a test that passes.
    let written = match env::var_os("SKIPPED_TESTS") {
        Some(log) => fs::File::options().append(true).open(log).unwrap().write_all(line.as_bytes()),
        None => io::stderr().write_all(line.as_bytes()),
    };
    written.unwrap();
}
