//! A failed `tests/run` ends with the tests that failed, whichever runner it has used.

use testutils::environment::clean_command;
use testutils::process::run;

fn failures_in(log: &str) -> String {
    let program = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/failures.awk");
    run(clean_command("awk").args(["-f", program]), log).with_code(0).stdout
}

#[test]
fn the_failures_of_nextest_are_named_once() {
    let log = "        FAIL [   0.004s] ( 2/14) demo::binaries log::is_json
     Summary [   0.113s] 14 tests run: 12 passed, 2 failed, 0 skipped
        FAIL [   0.004s] ( 2/14) demo::binaries log::is_json
    failures:
        log::is_json
     SIGABRT [   0.107s] (14/14) demo tests::aborts
error: test run failed
";
    assert_eq!(
        failures_in(log),
        "failed: log::is_json (--test binaries)\nfailed: tests::aborts (--lib)\n\
         to repeat the first: tests/run --workspace --test binaries -- --exact 'log::is_json'\n"
    );
}

#[test]
fn the_failures_of_cargo_test_are_named_even_after_a_crash() {
    let log = "failures:\n\n---- docs/a.md stdout ----\n    output\n\nfailures:\n    docs/a.md\n\n\
        error: test failed, to rerun pass `-p demo --test pages`\n\
        error: test failed, to rerun pass `-p demo --lib`\n";
    assert_eq!(
        failures_in(log),
        "failed: docs/a.md (--test pages)\nfailed: the test program itself (--lib)\n\
         to repeat the first: tests/run --workspace --test pages -- --exact 'docs/a.md'\n"
    );
    assert_eq!(failures_in("error: could not compile `demo`\n"), "failed: the build or the test runner\n");
}
