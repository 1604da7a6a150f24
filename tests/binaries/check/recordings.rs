//! `record` reads a script as the tools do, and `check` accepts the recording.

use testutils::process::{console, run};
use testutils::terminal::Session;

use super::page::{Page, assert_has};
use super::{Kept, check};

#[test]
fn a_script_may_begin_with_a_continued_command() {
    for script in [
        "cluster activate \\\n  --password officer123\n",
        "# A path: C:\\\ncluster \\\n# A comment.\n  activate\nofficer123\\\nofficer123\\\n",
    ] {
        let recorded = run(&mut console(&["record", "--dev", "1", "-"]), script).with_code(0);
        assert_has(&recorded.stdout, "Cluster activation successful");
        assert_has(&recorded.stderr, "CLOUDHSM_PIN keeps them out");
        check(&[Kept::new(&recorded.stdout).path()]).with_code(0);
    }
}

#[test]
fn a_continued_login_takes_its_password_from_the_environment() {
    let with_pin = |arguments: &[&str], input: &str| {
        run(console(arguments).env("CLOUDHSM_PIN", "alice:crypto123"), input).with_code(0)
    };
    let script = "#! cluster 1\n#! setup createUser CU alice crypto123\n\
        login --username alice \\\n  --role crypto-user\nkey list\n";
    let recorded = with_pin(&["record", "-"], script);
    assert_eq!(recorded.stderr, "");
    assert_has(&recorded.stdout, "\"total_key_count\": 0");
    with_pin(&["check", Kept::new(&recorded.stdout).path()], "");
}

#[test]
fn a_refusal_that_counts_as_success_does_so_in_a_check_too() {
    let ignore = ["--on-refusal", "ignore"];
    for (stated, given) in [("--on-refusal ignore", &[][..]), ("", &ignore)] {
        let script = format!(
            "#! cluster 2\n#! setup createUser CU alice crypto123\n#! options --yes --on-error stop {stated}\n\
             loginHSM CO admin password1\ncreateUser CU alice crypto123\ndeleteUser CU nobody\nlistUsers\n"
        );
        let recorded = run(console(&["record", "-"]).args(given), &script).with_code(0).stdout;
        check(&["--strict", Kept::new(&recorded).path()]).with_code(0);
        // The transcript's own answer still takes precedence over the option.
        let aborted = Kept::new(&recorded.replace("(R/I/A):I", "(R/I/A):A"));
        assert_has(&check(&[aborted.path()]).with_code(1).stderr, "not played: aws-cloudhsm>listUsers");
    }

    let page = Page::of(&["aws-cloudhsm>loginHSM CO admin password1\naws-cloudhsm>deleteUser CU nobody"]);
    page.report(&[], 1);
    page.report(&ignore, 0);
}

#[test]
fn any_password_but_that_of_the_factory_login_gets_a_warning() {
    for (rest, warns) in [
        ("", false),
        ("changePswd PRECO admin officer123\ny\n", true),
        ("loginHSM PRECO admin password1\n", true),
        ("loginHSM PRECO admin password 123\n", true),
        ("loginHSM PRECO admin -hpswd\nofficer123\n", true),
    ] {
        let script = format!("loginHSM PRECO admin password\n{rest}");
        let recorded =
            run(&mut console(&["record", "--accept-failures", "--dev", "1", "-"]), &script).with_code(0);
        assert_eq!(recorded.stderr.contains("the transcript contains its secrets"), warns, "{script}");
    }
}

#[test]
fn a_pipe_needs_no_dash_but_a_terminal_needs_a_file() {
    let record = |arguments: &[&str]| run(&mut console(arguments), "listUsers\n").with_code(0).stdout;
    assert_eq!(record(&["record", "--dev", "1"]), record(&["record", "--dev", "1", "-"]));

    let arguments = [env!("CARGO_BIN_EXE_cloudhsm_mgmt_util"), "record", "--dev", "1"].map(str::to_owned);
    let mut terminal = Session::start(&arguments, "xterm");
    terminal.wait_for("record needs a script");
    assert_eq!(terminal.wait_for_end().exit_code(), 2);
}

#[test]
fn commands_below_quit_are_told_how_to_start_a_second_session() {
    let record =
        |script: &str| run(&mut console(&["record", "--accept-failures", "--dev", "1", "-"]), script);
    for (above, below, tool) in [
        ("listUsers\nquit\n", "listUsers\nlistUsers\n", "cloudhsm_mgmt_util"),
        ("findKey\nexit\n", "listUsers\n", "key_mgmt_util"),
        ("listUsers\nquit\n", "user list\n", "cloudhsm-cli"),
    ] {
        let stderr = record(&format!("{above}# Again.\n{below}")).with_code(1).stderr;
        assert_has(&stderr, &format!(":4: hint: the session has ended; a line `#! tool {tool}` above"));
        assert_eq!(stderr.matches("#! tool").count(), 1, "{stderr}");
        record(&format!("{above}#! tool {tool}\n{below}")).with_code(0);
    }

    let stopped = record("#! options --on-error stop\ngetKeyInfo 6\nlistUsers\n").with_code(1).stderr;
    assert!(!stopped.contains("#! tool"), "{stopped}");
}

#[test]
fn a_first_line_that_is_no_command_is_named_without_its_words() {
    for (script, line, reason) in [
        (
            "# Log in.\n\nloginHMS CO admin hunter2x\nlistUsers\n",
            3,
            "unknown command; did you mean loginHSM?",
        ),
        ("#! tool key_mgmt_util\ngenSymKy -l hunter2x\n", 2, "unknown command; did you mean genSymKey?"),
        ("logn --password hunter2x\n", 1, "unknown command; did you mean login?"),
        ("hunter2x\n", 1, "unknown command"),
        ("creatUser CU bob hunter2x\nuser list\n", 1, "unknown command; did you mean createUser?"),
        ("user crate --password hunter2x\n", 1, "not a valid command of cloudhsm-cli"),
    ] {
        let file = Kept::new(script);
        for command in [&["record"][..], &["check", "--update"]] {
            let log = run(console(command).args(["--dev", "1", file.path()]), "").with_code(2).stderr;
            assert!(log.contains(&format!("{}:{line}: ", file.path())), "{log}");
            assert!(log.contains(&format!(": {reason}\n")) && !log.contains("hunter2x"), "{log}");
        }
    }
}

#[test]
fn a_line_that_is_too_long_is_reported_and_not_lost() {
    let script = format!("listUsers\nfindAllKeys 0 0 {}\n", "x".repeat(65_536));
    let file = Kept::new(&script);

    for command in [&["record"][..], &["check", "--update"]] {
        let log = run(console(command).args(["--dev", "1", file.path()]), "").with_code(1).stderr;
        assert!(log.contains(":2: not played: a line that is too long"), "{log}");
    }
    assert_eq!(file.read(), script);
}

#[test]
fn a_recording_that_has_stopped_still_shows_a_file() {
    let notes = Kept::new("the content\n");
    let shown = format!("#! file {}\n", notes.path());
    let mut record = console(&["record", "--accept-failures", "--dev", "1", "--on-error", "stop", "-"]);

    let recorded = run(&mut record, &format!("getKeyInfo 99\n{shown}")).stdout;

    assert!(recorded.contains(&format!("{shown}the content\n")), "{recorded}");
}
