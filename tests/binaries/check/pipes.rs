//! A pipe, `-f`, `record` and `check` give the same session for the same lines and options.

use proptest::collection::vec;
use proptest::sample::select;
use proptest::test_runner::Config;
use testutils::process::{console, kmu, run};

use super::{ACTIVATION, Kept, check};

const STEPS: [&str; 20] = [
    "createUser CU alice crypto12\ny",
    "createUser CU alice crypto12",
    "createUser CU bob short\ny",
    "createUser CU no-name crypto12\ny",
    "createUser CU carl -hpswd\ncrypto12\ncrypto12\ny",
    "createUser CU no-name -hpswd\ncrypto12\ncrypto12\ny",
    "loginHSM CO admin -hpswd\nwrong123",
    "loginHSM CO admin wrong123 -2fa /nowhere/authdata",
    "deleteUser CU alice",
    "deleteUser CU bob\nI",
    "changePswd CU alice crypto34\nn",
    "server 1\ncreateUser CU bob crypto12\ny\nexit",
    "#! server 1 dies after 1\ncreateUser CU dora crypto12\ny",
    "#! server 1 is back",
    "#! server 0 restarts\nlistUsers",
    "R",
    "A",
    "",
    "# a comment",
    "listUsers",
];

const OPTIONS: [&[&str]; 5] =
    [&[], &[], &["--yes"], &["--on-refusal", "abort"], &["--yes", "--on-refusal", "ignore"]];

proptest::proptest! {
    #![proptest_config(Config { cases: 16, max_shrink_iters: 30, failure_persistence: None, ..Config::default() })]

    #[test]
    fn record_equals_the_pipe_and_check_accepts_it(
        steps in vec(select(&STEPS), 1..12),
        options in select(&OPTIONS),
        on_error in select(&["continue", "continue", "stop"]),
    ) {
        let script = format!("{ACTIVATION}{}\nlistUsers\nquit\n", steps.join("\n"));
        assert_same(&script, &[options, &["--on-error", on_error]].concat());
    }
}

#[test]
fn a_fault_above_the_first_command_comes_after_the_start() {
    let recorded = assert_same("#! server 1 dies after 0\nlistUsers\nquit\n", &[]);
    assert!(recorded.contains("listUsers failed on server 1"), "{recorded}");
    let at_start = run(
        &mut console(&["record", "--accept-failures", "--dev", "2", "--fault", "server 1 refuses", "-"]),
        "listUsers\n",
    );
    assert!(at_start.with_code(1).stdout.contains("Connection to one of servers failed"));
}

#[test]
fn a_fault_after_an_unanswered_prompt_waits_for_its_command() {
    let steps = "deleteUser CU alice\n#! server 1 dies after 1\ncreateUser CU dora crypto12\ny\nA\nquit\n";
    let recorded = assert_same(&format!("{ACTIVATION}{steps}"), &[]);
    assert!(recorded.contains("createUser may have been done on server 1"), "{recorded}");
}

#[test]
fn a_pipe_runs_a_set_up_and_ends_at_a_directive_that_fails() {
    assert_same("#! setup createUser CU alice crypto12\nloginHSM CU alice crypto12\nquit\n", &[]);
    let script =
        "#! tool key_mgmt_util\n#! setup createUser CU alice crypto12\nloginHSM -u CU -s alice -p crypto12\n";
    run(&mut kmu(&["--dev", "1"]), script).with_code(0);
    for directive in [
        "server 5 restarts",
        "server 0 …",
        "cluster 2",
        "tool key_mgmt_util on clone",
        "setup deleteUser CU nobody",
    ] {
        let ended = run(&mut console(&["--dev", "1"]), &format!("#! {directive}\nlistUsers\n")).with_code(2);
        assert!(ended.stderr.contains(directive) && !ended.stdout.contains("listUsers"), "{}", ended.stderr);
    }
    let ended =
        run(&mut console(&["--dev", "1"]), "#! /usr/bin/env console\n#! important\nlistUsers\n").with_code(0);
    assert!(
        ended.stderr.contains("warning: ignored #! important") && !ended.stderr.contains("/usr"),
        "{}",
        ended.stderr
    );
}

/// Returns the transcript.
fn assert_same(script: &str, options: &[&str]) -> String {
    let options = [&["--dev", "2"], options].concat();
    let piped = run(&mut console(&options), script);
    let from_file = run(console(&["-f", Kept::new(script).path()]).args(&options), "");
    let recorded = run(console(&["record", "--accept-failures", "-"]).args(&options), script);
    // Only `-f` stops at an error unless it is told otherwise.
    if options.contains(&"--on-error") {
        assert_eq!((session(&from_file.stdout), from_file.code), (session(&piped.stdout), piped.code));
    }
    assert_eq!(session(&recorded.stdout), session(&piped.stdout));
    if recorded.code == Some(0) {
        check(&["--dev", "2", Kept::new(&recorded.stdout).path()]).with_code(0);
    } else {
        let has_stopped = piped.code != Some(0) && recorded.stderr.contains("not played");
        let is_unfired = [&piped, &recorded].iter().all(|ended| ended.stderr.contains("never fired"));
        assert!(has_stopped || is_unfired, "{}", recorded.stderr);
    }
    recorded.stdout
}

/// Returns the lines from the first prompt on, without comments and passwords.
fn session(text: &str) -> Vec<String> {
    let lines = text
        .lines()
        .skip_while(|line| !line.starts_with("aws-cloudhsm>"))
        .filter(|line| !line.starts_with('#'));
    let words = |line: &str| match line {
        _ if line.contains("nter password:") => 2,
        _ if line.contains('>') => 3,
        _ => usize::MAX,
    };
    lines.map(|line| line.split(' ').take(words(line)).collect()).collect()
}
