//! In a translation of several files, each shell script runs as its first line says, or gets a warning.

use testutils::process::{Exited, hsmd};

use super::{CMU, Case};

const COMMANDS: &str = "listUsers\n";
const FAILING_COMMANDS: &str = "loginHSM CO admin password1\ndeleteUser CU nobody\n";

/// Runs the translation as a program, so that its first line takes effect.
const DIRECTLY: &str = "chmod +x new; ./new";

/// Returns a shell script that calls the console, and then runs `rest`.
fn script(shebang: &str, rest: &str) -> String {
    format!("#!{shebang}\necho listUsers | {CMU}\n{rest}\n")
}

/// Translates the files `old`, `2`, `3` and so on, and saves the result as `new`.
fn translate(files: &[&str]) -> (Case, Exited) {
    let names = &["2", "3"][..files.len() - 1];
    let case =
        names.iter().zip(&files[1..]).fold(Case::new(files[0]), |case, (name, text)| case.file(name, text));
    let translated = case.translate(names).with_code(0);
    (case.file("new", &translated.stdout), translated)
}

/// Translates the files, and runs the shell line `caller` on a new cluster.
fn run_with(caller: &str, files: &[&str]) -> Exited {
    translate(files).0.run(&mut hsmd(&["exec", "--nodes", "1", "--setup", "setup", "--", "sh", "-c", caller]))
}

#[test]
fn a_later_bash_script_takes_the_branch_that_it_took_before() {
    let branches = "if [[ a == a ]]; then echo then-branch; else echo else-branch; fi";
    for (first, bash, first_line) in [
        (COMMANDS.to_owned(), "/bin/bash", "#!/bin/bash"),
        (script("/bin/sh", ""), "/usr/bin/env bash", "#!/usr/bin/env bash"),
        (script("/bin/sh -e", ""), " /bin/bash -e", "#!/bin/bash -e"),
        (script("/bin/sh -eu", ""), "/usr/bin/env bash", "#!/bin/bash -eu"),
        (script("/usr/bin/env -S sh -e -u", ""), "/bin/bash", "#!/usr/bin/env -S bash -e -u"),
        (script("/usr/bin/env bash", ""), "/bin/bash", "#!/usr/bin/env bash"),
    ] {
        let files = [first.as_str(), &script(bash, branches)];
        assert_eq!(translate(&files).1.stdout.lines().next(), Some(first_line));
        assert!(run_with(DIRECTLY, &files).with_code(0).stdout.contains("then-branch"), "{first}");
    }
}

#[test]
fn a_later_scripts_e_stops_that_script_and_whatever_follows_it() {
    let following = script("/bin/sh", "echo went-on");
    for shebang in ["/bin/sh -e", "/bin/bash -ue", "/usr/bin/env -S bash -o errexit"] {
        let failing = script(shebang, "false\necho went-on");
        for (caller, files) in [
            ("bash new", &[COMMANDS, &failing, &following][..]),
            ("echo 'echo went-on' >> new; bash new", &[COMMANDS, &failing]),
        ] {
            assert!(!run_with(caller, files).with_code(1).stdout.contains("went-on"), "{shebang}");
        }
    }
}

#[test]
fn a_later_scripts_e_reaches_no_other_script() {
    let tolerant = script("/bin/bash --noprofile", "false\necho went-on");
    let files = [COMMANDS, &script("/bin/sh -e", "exit 0"), &tolerant];
    assert!(run_with(DIRECTLY, &files).with_code(0).stdout.contains("went-on"));
}

#[test]
fn the_e_of_the_first_script_or_of_the_caller_still_stops_every_script() {
    let last = script("/usr/bin/env bash", "echo went-on");
    for (caller, shebang) in [(DIRECTLY, "/bin/sh -e"), ("bash -e new", "/bin/sh")] {
        let failing = script(shebang, "false\necho went-on");
        let healthy = script(shebang, "");
        for files in [
            [&failing, COMMANDS, &last],
            [&healthy, FAILING_COMMANDS, &last],
            [&healthy, &script("/bin/sh", "false\necho went-on"), &last],
            [&healthy, &script("/bin/sh -e", "false\necho went-on"), &last],
        ] {
            assert!(!run_with(caller, &files).with_code(1).stdout.contains("went-on"), "{files:?}");
        }
    }
}

#[test]
fn a_set_e_in_a_later_script_still_stops_the_scripts_that_follow() {
    let failing = script("/bin/sh", "false\necho went-on");
    for (commands, code) in
        [("set -eu", 1), ("set +e; set -o errexit", 1), ("set -e; set +e", 0), ("set -u", 0)]
    {
        let output =
            run_with(DIRECTLY, &[COMMANDS, &script("/bin/sh -e", commands), &failing]).with_code(code);
        assert_eq!(output.stdout.contains("went-on"), code == 0, "{commands}");
    }
}

#[test]
fn the_other_stops_that_a_later_script_sets_still_reach_the_scripts_that_follow() {
    for (commands, failure) in [
        ("set -euo pipefail", "false | cat"),
        ("set -u", "echo $unset_variable"),
        ("set -e; lenient() { set +e; }", "false"),
        ("set -e; (set +e; false; true)", "false"),
    ] {
        let failing = script("/bin/bash", &format!("{failure}\necho went-on"));
        let ended = run_with(DIRECTLY, &[COMMANDS, &script("/bin/bash -e", commands), &failing]);
        assert!(ended.code != Some(0) && !ended.stdout.contains("went-on"), "{commands}");
    }

    let trapping = script("/bin/bash -e", "trap 'exit 1' ERR");
    let log = Case::new(COMMANDS).file("2", &trapping).file("3", COMMANDS).translate(&["2", "3"]).stderr;
    assert!(log.contains("2:1: warning: the translation runs this script in a subshell"), "{log}");
}

#[test]
fn an_option_that_a_later_script_may_not_have_set_stops_no_healthy_script() {
    let healthy = script("/bin/sh", "echo $unset_variable went-on");
    for commands in [
        "(set -o pipefail) 2> /dev/null && set -o pipefail; true",
        "set -- --user alice",
        "if [ -n \"$STRICT\" ]; then set -u; fi",
    ] {
        let ended = run_with(DIRECTLY, &[COMMANDS, &script("/bin/sh -e", commands), &healthy]).with_code(0);
        assert!(ended.stdout.contains("went-on"), "{commands}");
    }
}

#[test]
fn a_script_that_moves_to_bash_still_stops_within_a_command_substitution() {
    let failing = script("/bin/sh -e", "stamp=$(false; date)\necho went-on");
    let output = run_with(DIRECTLY, &[&failing, &script("/bin/bash", "")]).with_code(1).stdout;
    assert!(!output.contains("went-on"), "{output}");
}

#[test]
fn any_other_difference_gets_a_warning() {
    for (first, second, warning) in [
        ("/bin/bash", "/bin/bash -e", ""),
        (
            "/bin/sh -eu",
            "/bin/dash -ue",
            "2:1: warning: the translation runs this script in sh, and not in dash\n",
        ),
        ("/bin/sh", "/bin/bash", "old:1: warning: the translation runs this script in bash, and not in sh\n"),
        ("/bin/sh -", "/bin/sh", ""),
        ("/bin/sh", "/bin/zsh", "2:1: warning: the translation runs this script in sh, and not in zsh\n"),
        (
            "/bin/ksh",
            "/bin/bash",
            "old:1: warning: the translation runs this script in bash, and not in ksh\n",
        ),
        ("/bin/sh", "/bin/sh -eu", "2:1: warning: the translation runs this script without its option -u\n"),
        (
            "/bin/sh -e",
            "/bin/sh",
            "2:1: warning: the translation runs this script with the first script's option -e\n",
        ),
    ] {
        let files = [&script(first, "exit 0"), &script(second, "exit 0"), COMMANDS];
        assert_eq!(translate(&files).1.stderr, warning);
    }
}

#[test]
fn one_warning_names_the_first_script_whose_variables_reach_a_later_one() {
    let open = script("/bin/sh", "NAME=${NAME:-bob}");
    let exiting = script("/bin/sh", "NAME=bob; exit 0");
    let stopping = script("/bin/sh -e", "NAME=bob");
    let last = script("/bin/sh", "echo name=${NAME:-app}");
    for (files, warned) in [
        ([open.as_str(), &open, &last], Some("old")),
        ([&stopping, COMMANDS, &last], Some("old")),
        ([&exiting, &open, &last], Some("2")),
        ([&exiting, &stopping, &last], None),
        ([COMMANDS, COMMANDS, &last], None),
    ] {
        let log = translate(&files).1.stderr;
        let warnings = log.lines().filter(|line| line.contains("translate each script separately"));
        let names: Vec<_> = warnings.filter_map(|line| line.split(':').next()).collect();

        assert_eq!(names, warned.as_slice(), "{log}");
        assert_eq!(run_with(DIRECTLY, &files).with_code(0).stdout.contains("name=bob"), warned.is_some());
    }
    assert!(translate(&[&open, COMMANDS]).1.stderr.contains("working directory"));
}

#[test]
fn a_single_script_keeps_its_first_line_and_gets_no_subshell() {
    for shebang in [" /bin/zsh  -eu", "/usr/bin/env bash"] {
        let (_, translated) = translate(&[&script(shebang, "")]);
        assert!(translated.stdout.starts_with(&format!("#!{shebang}\nprintf ")), "{}", translated.stdout);
        assert_eq!(translated.stderr, "");
    }
}

#[test]
fn steps_after_a_shell_script_and_two_sessions_run_unless_a_session_has_failed() {
    for caller in [". ./new; echo later-step", "echo 'echo later-step' >> new; sh new"] {
        for (session, code) in [(COMMANDS, 0), (FAILING_COMMANDS, 1)] {
            let two_sessions = format!("{session}#! tool key_mgmt_util\nlistUsers\n");
            let output = run_with(caller, &[&script("/bin/sh", ""), &two_sessions]).with_code(code).stdout;
            assert_eq!(output.contains("later-step"), code == 0, "{caller}: {output}");
        }
    }
}
