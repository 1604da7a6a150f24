//! A test passes only what has run as its readers would run it.

use std::fs;

use testutils::process::{console, run};

use super::page::{Page, assert_has, fenced};

const LOGIN: &str = "aws-cloudhsm>loginHSM CU alice crypto123";
const NEEDS_LOGIN: &str = "aws-cloudhsm>logoutHSM";

#[test]
fn a_tool_that_a_page_starts_again_has_no_login() {
    let run_block = |line: &str| format!("<!-- #! run -->\n\n{}", fenced(line));
    for (between, code) in [
        (fenced("$ cloudhsm_mgmt_util /opt/cloudhsm/etc/cloudhsm_mgmt_util.cfg"), 1),
        (fenced("sudo /opt/cloudhsm/bin/cloudhsm_mgmt_util my.cfg"), 1),
        (run_block("cloudhsm_mgmt_util my.cfg"), 1),
        (fenced(&format!("$ cloudhsm_mgmt_util my.cfg\n{NEEDS_LOGIN}")), 1),
        (fenced(&format!("$ cloudhsm_mgmt_util my.cfg\n{LOGIN}")), 0),
        (fenced("$ key_mgmt_util"), 0),
        (fenced("$ cloudhsm_mgmt_util --help"), 0),
        (format!("<!-- #! skip -->\n\n{}", fenced("$ cloudhsm_mgmt_util my.cfg")), 0),
    ] {
        let report = Page::with(&[fenced(LOGIN), between, fenced(NEEDS_LOGIN)].concat()).report(&[], code);
        assert_eq!(report.contains("No user is logged in"), code == 1, "{report}");
    }
}

#[test]
fn no_command_runs_from_inside_a_shell_command() {
    for (block, code) in [
        ("if [ -f x ]; then\n  listUsers\nfi", 2),
        ("for name in a b; do\n  listUsers\ndone", 2),
        ("cd x; while true\ndo\n  listUsers\ndone", 2),
        ("cat > x << 'END'\nlistUsers\nEND", 2),
        ("cd x &&\nlistUsers", 2),
        ("if [ -f x ]; then\n  cd x\nfi\nlistUsers", 0),
        ("for name in a b; do cd $name; done\nlistUsers", 0),
        ("cd x &&\ncd y\nlistUsers", 0),
        ("cd x && {\nlistUsers", 2),
        ("time for i in 1 2; do\nlistUsers\ndone", 2),
        ("cat \"a; if b\" '<< c' $((1<<2))\nlistUsers", 0),
        ("cat <<\\END\nEND\ncat <<END>x\nEND\nlistUsers", 0),
        ("for i in 1; do cd; done>x\nif cat \" #\"; then cd; fi\nlistUsers", 0),
    ] {
        let head = "<!-- #! shell time if fi for while do done cd cat END -->\n<!-- #! run -->\n\n";
        let report = Page::with(&format!("{head}{}", fenced(block))).report(&[], code);
        assert_eq!(report.contains("stands inside a shell's"), code == 2, "{report}");
    }
}

#[test]
fn an_update_keeps_a_line_that_it_cannot_read() {
    for line in
        ["aws-cloudhsm&gt;deleteUser CU alice", "server0&gt;listUsers", "aws-cloudhsm\u{203a}lsitUsers"]
    {
        let directory = tempfile::tempdir().unwrap();
        let text = format!("#! cluster 1\naws-cloudhsm>listUsers\n{line}\n");
        fs::write(directory.path().join("a.transcript"), &text).unwrap();

        let ended = run(console(&["check", "--update", "."]).current_dir(directory.path()), "").with_code(1);

        assert_has(&ended.stderr, "a.transcript:3: not ");
        assert_eq!(fs::read_to_string(directory.path().join("a.transcript")).unwrap(), text);
    }
}

#[test]
fn a_skipped_file_fails_if_it_states_a_cluster() {
    let session = "aws-cloudhsm>listUsers\n";
    for (name, text, code) in [
        ("a.txt", format!("#! cluster 1\n{session}"), 1),
        ("a.txt", session.to_owned(), 0),
        ("a.md", format!("<!-- note #! cluster 1 -->\n\n{}", fenced(session)), 1),
        ("a.md", fenced(session), 0),
    ] {
        let page = Page::with(&fenced(session));
        fs::write(page.0.path().join(name), &text).unwrap();
        let ended = run(console(&["check", "."]).current_dir(page.0.path()), "");
        assert_eq!(ended.code, Some(code), "{text}{}", ended.stderr);
    }
}

#[test]
fn a_failure_is_saved_only_on_request() {
    let directory = tempfile::tempdir().unwrap();
    let script = "#! cluster 1\nlistUsers\nlistUsrs\n";
    let file = directory.path().join("script");
    fs::write(&file, script).unwrap();
    let play = |arguments: &[&str]| run(console(arguments).arg("script").current_dir(directory.path()), "");

    let refused = play(&["record"]).with_code(1);
    assert_eq!(refused.stdout, "");
    assert_has(&refused.stderr, "script:3: unknown command");
    assert_has(&play(&["record", "--accept-failures"]).with_code(0).stdout, "Unknown command listUsrs");
    assert_has(&play(&["check", "--update"]).with_code(1).stderr, "script:3: unknown command");
    assert_eq!(fs::read_to_string(&file).unwrap(), script);
    play(&["check", "--update", "--accept-failures"]).with_code(0);
    play(&["check", "--strict"]).with_code(0);
    play(&["check", "--update"]).with_code(0);

    let corrected = fs::read_to_string(&file).unwrap().replace(">listUsrs", ">listUsers");
    fs::write(&file, &corrected).unwrap();
    assert_has(
        &play(&["check", "--update"]).with_code(1).stderr,
        "the command now succeeds; --accept-failures",
    );
    assert_eq!(fs::read_to_string(&file).unwrap(), corrected);
    play(&["check", "--update", "--accept-failures"]).with_code(0);
}
