//! `--update` says which failures it saves, and its advice leads to a right test.

use std::fs;

use testutils::process::{console, run};

use super::missing_answers::{ACTIVATE, CONFIRMATION, CREATE, LOGIN, both_forms};
use super::page::{Page, assert_has};
use super::{Kept, check};

const LOGIN_BY_VARIABLE: &str = "#! cluster 1\naws-cloudhsm>loginHSM PRECO admin -env PW\n";
const MISSPELT: &str = "aws-cloudhsm>lstUsers\n";
const EXPECTS: &str = "note: the file now expects";
const REMOVE: &str = "if that is intended, remove this line";
/// Updates a file with `--yes` and this value of `PW`, and returns standard error.
#[track_caller]
fn update_with(file: &Kept, password: &str, code: i32) -> String {
    let mut update = console(&["check", "--update", "--accept-failures", "--yes", file.path()]);
    run(update.env("PW", password), "").with_code(code).stderr
}

fn remove_lines(file: &Kept, is_removed: impl Fn(usize, &str) -> bool) {
    let text = file.read();
    let kept = (1..).zip(text.split_inclusive('\n')).filter(|(number, line)| !is_removed(*number, line));
    fs::write(file.place(), kept.map(|(_, line)| line).collect::<String>()).unwrap();
}

#[track_caller]
fn assert_lacks(text: &str, part: &str) {
    assert!(!text.contains(part), "{text}");
}

#[test]
fn a_first_update_ends_with_the_number_of_failures_that_it_was_told_to_accept() {
    for (session, count) in [
        (LOGIN_BY_VARIABLE.to_owned(), "1 failure;"),
        (format!("{LOGIN}{MISSPELT}#! file missing.txt\n"), "2 failures;"),
    ] {
        for text in both_forms(&session) {
            let log = check(&["--update", "--accept-failures", Kept::new(&text).path()]).with_code(0).stderr;

            assert_eq!(log.matches(EXPECTS).count(), 1, "{log}");
            let last = log.lines().last().unwrap();
            assert_has(last, &format!("kept: {EXPECTS} {count}"));
            assert_has(last, "correct the cause, and update again");
        }
    }
}

#[test]
fn only_a_new_failure_that_is_saved_gets_the_note_which_counts_the_old_ones_too() {
    let file = Kept::new(&format!("{LOGIN}aws-cloudhsm>loginHSM CU nobody crypto123\n"));
    assert_lacks(&check(&[file.path()]).with_code(1).stderr, EXPECTS);
    check(&["--update", "--accept-failures", file.path()]).with_code(0);

    let outdated = Kept::new(&file.read().replace("127.0.1.1", "127.0.1.9"));
    assert_eq!(check(&["--update", file.path(), outdated.path()]).with_code(0).stderr, "");

    let longer = Kept::new(&format!("{}{MISSPELT}", file.read().replace("^D", "A")));
    assert_lacks(&check(&["--update", longer.path()]).with_code(1).stderr, EXPECTS);
    let log = check(&["--update", "--accept-failures", longer.path()]).with_code(0).stderr;
    assert_has(&log, &format!("{EXPECTS} 2 failures;"));

    let page = Page::of(&["aws-cloudhsm>loginHSM CU nobody crypto123"]);
    assert_has(&page.report(&["--update", "--accept-failures"], 0), &format!("{EXPECTS} 1 failure;"));
}

#[test]
fn a_failure_for_another_reason_is_new() {
    for (session, old, new) in [
        ("aws-cloudhsm>loginHSM CU alice wrong1234\n", "CU alice wrong", "CU nobody wrong"),
        ("Command: loginHSM -u CU -s alice -env PW\n", "-env PW", "-env OTHER"),
        ("aws-cloudhsm>listUsers\n#! file first.txt\n", "#! file first", "#! file second"),
        (
            "Command: loginHSM -u CU -s alice -p crypto123\nCommand: imSymKey -f first -t 31 -l key -w 6\n",
            "-f first",
            "-f second",
        ),
        (
            "aws-cloudhsm > key list\n",
            "> key list",
            "> login --username admin --role admin --password wrong1234",
        ),
    ] {
        let file = Kept::new(&format!("#! cluster 1\n#! setup createUser CU alice crypto123\n{session}"));
        check(&["--update", "--accept-failures", file.path()]).with_code(0);

        let edited = Kept::new(&file.read().replace(old, new));

        assert_has(&check(&["--update", edited.path()]).with_code(0).stderr, EXPECTS);
    }
}

#[test]
fn correcting_the_cause_and_removing_the_named_answers_gives_a_right_test() {
    let session = format!("{LOGIN_BY_VARIABLE}{ACTIVATE}{CREATE}");
    let right = Kept::new(&session);
    assert_eq!(update_with(&right, "password", 0), "");
    let file = Kept::new(&session);
    check(&["--update", "--accept-failures", "--yes", file.path()]).with_code(0);

    let log = update_with(&file, "password", 1);
    assert_eq!(log.matches(REMOVE).count(), 2, "{log}");
    remove_lines(&file, |number, _| log.contains(&format!("kept:{number}: hint: ")));

    assert_lacks(&update_with(&file, "password", 0), EXPECTS);
    assert!(file.read().split_whitespace().eq(right.read().split_whitespace()), "{}", file.read());
}

#[test]
fn nobody_is_told_to_remove_the_answer_of_a_command_that_has_not_run() {
    for above in [LOGIN, "#! cluster 1\n"] {
        let file = Kept::new(&format!("{above}server0>createUser CU bob bobpass12\n{CONFIRMATION}y\n"));
        assert_lacks(&check(&["--update", file.path()]).with_code(1).stderr, REMOVE);
    }
}

#[test]
fn accept_failures_names_a_cancelled_confirmation_and_how_to_reach_the_hsm() {
    for text in both_forms(&format!("{LOGIN}{ACTIVATE}{CONFIRMATION}y\n{CREATE}{CONFIRMATION}y\n{CREATE}")) {
        let file = Kept::new(&text);

        let log = check(&["--update", "--accept-failures", "--strict", file.path()]).with_code(0).stderr;

        let note = log.lines().find(|line| line.contains("kept:7: note: ")).unwrap_or_default();
        assert!(["remove", "--yes", "--accept-failures"].iter().all(|word| note.contains(word)), "{log}");
        // A script has become a transcript by now.
        assert_lacks(note, "next line");
        remove_lines(&file, |_, line| line.contains("^D"));
        check(&["--update", "--accept-failures", "--yes", file.path()]).with_code(0);
        assert_has(&file.read(), "createUser failed");
    }
}

#[test]
fn accept_failures_names_a_missing_password() {
    for (command, remedy) in [
        ("aws-cloudhsm>loginHSM CO admin -hpswd", "-env NAME"),
        ("aws-cloudhsm > login --username admin --role admin", "CLOUDHSM_PIN"),
    ] {
        let file = Kept::new(&format!("#! cluster 1\n#! setup loginHSM CO admin password1\n{command}\n"));

        let log = check(&["--update", "--accept-failures", file.path()]).with_code(0).stderr;

        let note = log.lines().find(|line| line.contains("kept:3: note: ")).unwrap_or_default();
        assert!(note.contains("password is missing") && note.contains(remedy), "{log}");
    }
}

#[test]
fn each_form_of_file_gets_only_its_own_advice_for_an_answer() {
    let refusal = |text: &str, options: &[&str]| {
        check(&[&["--update", Kept::new(text).path()], options].concat()).with_code(1).stderr
    };
    let [transcript, script] = both_forms(&format!("{LOGIN}{ACTIVATE}"));
    let advice = [&format!("`{CONFIRMATION}y`"), "put y on the next line", "check the fences"];

    for (log, own_advice) in [
        (refusal(&transcript, &[]), advice[0]),
        (refusal(&format!("{transcript}y\n"), &[]), advice[0]),
        (refusal(&format!("{transcript}y\n"), &["--yes"]), advice[0]),
        (refusal(&script, &[]), advice[1]),
        (Page::with("```\naws-cloudhsm>server 0\n\nNo fence follows.").report(&["--update"], 1), advice[2]),
    ] {
        let given: Vec<_> = advice.into_iter().filter(|text| log.contains(text)).collect();
        assert_eq!(given, [own_advice], "{log}");
    }
}
