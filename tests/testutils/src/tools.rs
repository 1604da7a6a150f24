//! Skips tests whose tools are missing, except in CI.

use std::io::Write;
use std::{env, fs, io, thread};

use crate::environment::clean_command;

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
    let is_installed = clean_command("sh").args(["-c", probe]).output().unwrap().status.success();
    if !is_installed {
        skip(&format!("{tool} of tests/tools.txt is not available: `{probe}` fails"));
    }
    is_installed
}

/// Reports the calling test as skipped, which Rust's test harness cannot do at run time. In CI, fails it.
pub fn skip(reason: &str) {
    assert!(env::var_os("CI").is_none(), "CI skips no test, but {reason}");
    let test = env::var("NEXTEST_TEST_NAME").ok().or_else(|| thread::current().name().map(str::to_owned));
    let line = format!("skipped {}: {reason}\n", test.unwrap_or_default());
    // Not `eprintln!`: the harness hides that for a test that passes.
    let written = match env::var_os("SKIPPED_TESTS") {
        Some(log) => fs::File::options().append(true).open(log).unwrap().write_all(line.as_bytes()),
        None => io::stderr().write_all(line.as_bytes()),
    };
    written.unwrap();
}
