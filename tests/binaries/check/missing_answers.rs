//! `--update` saves no answer that neither the file nor an option has given.

use testutils::process::{console, run};

use super::page::assert_has;
use super::{Kept, check};

pub(super) const LOGIN: &str = "#! cluster 1\naws-cloudhsm>loginHSM PRECO admin password\n";
pub(super) const ACTIVATE: &str = "aws-cloudhsm>changePswd PRECO admin password1\n";
pub(super) const CREATE: &str = "aws-cloudhsm>createUser CU bob bobpass12\n";
pub(super) const CONFIRMATION: &str = "Do you want to continue(y/n)?";

/// Returns a transcript without output, and the same session as a script.
pub(super) fn both_forms(transcript: &str) -> [String; 2] {
    let prompts = ["aws-cloudhsm>", "aws-cloudhsm > ", "Command: ", "Enter password: ", CONFIRMATION];
    let script = prompts.iter().fold(transcript.to_owned(), |text, prompt| text.replace(prompt, ""));
    [transcript.to_owned(), script]
}

/// Checks that an update leaves the file alone, and advises the remedy for exactly these lines.
#[track_caller]
fn assert_refused(file: &Kept, lines: &[usize], remedy: &str) {
    let before = file.read();
    let ended = check(&["--update", file.path()]).with_code(1);

    assert_eq!(file.read(), before);
    let refusals: Vec<_> = ended.stderr.lines().filter(|line| line.contains("not updated")).collect();
    assert_eq!(refusals.len(), lines.len(), "{}", ended.stderr);
    for (refusal, line) in refusals.into_iter().zip(lines) {
        assert_has(refusal, &format!("kept:{line}: "));
        assert_has(refusal, remedy);
    }
    assert_has(&ended.stdout, &format!("kept:{}\n1 transcript not updated\n", lines[0]));
}

#[test]
fn a_first_update_needs_yes_for_a_confirmation() {
    for text in both_forms(&format!("{LOGIN}{ACTIVATE}{CREATE}")) {
        let file = Kept::new(&text);
        assert_refused(&file, &[3, 4], "--yes");

        check(&["--update", "--yes", file.path()]).with_code(0);

        assert_has(&file.read(), "createUser success");
        check(&[file.path()]).with_code(0);
    }
}

#[test]
fn a_blank_line_or_another_session_is_no_answer() {
    for below in [&format!("{CONFIRMATION}\n"), "#! tool cloudhsm_mgmt_util\n"] {
        for text in both_forms(&format!("{LOGIN}{ACTIVATE}{below}aws-cloudhsm>listUsers\n")) {
            assert_refused(&Kept::new(&text), &[3], "--yes");
        }
    }
}

#[test]
fn a_first_update_needs_the_password_in_every_tool() {
    for (command, next) in [
        ("aws-cloudhsm>loginHSM CO admin -hpswd\n", "aws-cloudhsm>listUsers\n"),
        ("aws-cloudhsm>createUser CU bob -hpswd\nEnter password: bobpass12\n", "aws-cloudhsm>listUsers\n"),
        ("Command: loginHSM -u CU -s alice -hpswd\n", "Command: listUsers\n"),
        ("aws-cloudhsm > login --username admin --role admin\n", "aws-cloudhsm > user list\n"),
    ] {
        for below in ["", next] {
            let session = format!("#! cluster 1\n#! setup createUser CU alice crypto123\n{command}{below}");
            for text in both_forms(&session) {
                assert_refused(&Kept::new(&text), &[3], "password is missing");
            }
        }
    }
}

#[test]
fn a_command_that_is_added_to_a_recording_or_corrected_there_needs_its_answer() {
    let recording = Kept::new(&format!("{LOGIN}{ACTIVATE}aws-cloudhsm>createUser CU bob\n"));
    check(&["--update", "--yes", "--accept-failures", recording.path()]).with_code(0);
    let recorded = recording.read();

    for text in [format!("{recorded}{CREATE}"), recorded.replace("CU bob\n", "CU bob bobpass12\n")] {
        let file = Kept::new(&text);
        let line = 1 + text.lines().position(|line| line == CREATE.trim_end()).unwrap();
        assert_refused(&file, &[line], "--yes");

        check(&["--update", "--yes", "--accept-failures", file.path()]).with_code(0);
        assert_has(&file.read(), "createUser success");
    }
}

#[test]
fn a_plain_check_offers_no_update_that_would_be_refused() {
    let ended = check(&[Kept::new(&format!("{LOGIN}{ACTIVATE}")).path()]).with_code(1);
    assert_has(&ended.stdout, "1 transcript differs");
    assert!(!format!("{}{}", ended.stdout, ended.stderr).contains("update"), "{}", ended.stdout);
}

#[test]
fn accept_failures_records_the_cancelled_prompts_and_later_updates_keep_them() {
    for text in both_forms(&format!("{LOGIN}aws-cloudhsm>loginHSM CO admin -hpswd\n{ACTIVATE}")) {
        let file = Kept::new(&text);
        let log = check(&["--update", "--accept-failures", file.path()]).with_code(0).stderr;
        assert!(!log.contains("not updated"), "{log}");
        assert_has(&file.read(), "Enter password: ^C\n");
        assert_has(&file.read(), &format!("{CONFIRMATION}^D\n"));

        let outdated = Kept::new(&file.read().replace("127.0.1.1", "127.0.1.9"));
        check(&["--update", outdated.path()]).with_code(0);
        assert_eq!(outdated.read(), file.read());
    }
}

#[test]
fn a_written_refusal_is_recorded_and_a_failure_only_on_request() {
    let answered = |answer: &str| format!("{LOGIN}{ACTIVATE}{CONFIRMATION}{answer}\n");
    let at_retry = answered("y").replace(ACTIVATE, &format!("#! server 0 is down\n{ACTIVATE}"));
    let at_password = format!("{LOGIN}aws-cloudhsm>loginHSM CO admin -hpswd\nEnter password: ^C\n");
    let cancelled = [answered("^C"), answered("^D"), at_password];

    for text in both_forms(&answered("n")) {
        assert_has(
            &check(&["--update", Kept::new(&text).path()]).with_code(0).stdout,
            "1 transcript updated",
        );
    }
    for text in cancelled.into_iter().chain(both_forms(&at_retry)) {
        let file = Kept::new(&text);
        check(&["--update", file.path()]).with_code(1);
        assert_has(
            &check(&["--update", "--accept-failures", file.path()]).with_code(0).stdout,
            "1 transcript updated",
        );
    }
}

#[test]
fn record_shows_what_a_pipe_would_do() {
    let [_, script] = both_forms(&format!("{LOGIN}{ACTIVATE}{CREATE}"));

    let recorded = run(&mut console(&["record", "--accept-failures"]), &script).with_code(0);

    let answers: Vec<_> = recorded.stdout.lines().filter_map(|it| it.strip_prefix(CONFIRMATION)).collect();
    assert_eq!(answers, ["n", "^D"]);
    assert!(!recorded.stderr.contains("not updated"), "{}", recorded.stderr);
}
