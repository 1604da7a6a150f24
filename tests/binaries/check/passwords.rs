//! No echo, log, diff or report shows the password of a line that does not parse, and help stays readable.

use std::process::Command;

use testutils::process::{cli, console, kmu, run};

use super::page::{Page, assert_has};
use super::{Kept, check};

const SECRET: &str = "secret123";

/// A tool's prompt, its program, and its commands with a password.
type Tool = (&'static str, fn() -> Command, &'static [&'static str]);

const TOOLS: [Tool; 3] = [
    (
        "aws-cloudhsm>",
        || console(&["--dev", "1"]),
        &["loginHSM CO admin secret123", "createUser CU alice secret123", "changePswd CU alice secret123"],
    ),
    (
        "Command:  ",
        || kmu(&["--dev", "1"]),
        &["loginHSM -u CU -s alice -p secret123", "genPBEKey -c 1 -p secret123 -s salt -l key"],
    ),
    (
        "aws-cloudhsm > ",
        || cli(&["--dev", "1", "interactive"]),
        &[
            "login --username alice --role admin --password secret123",
            "cluster activate --password=secret123",
            "user create --password secret123 --username alice --role admin",
            "user change-mfa token-sign --username alice --role admin --disable --change-password secret123",
        ],
    ),
];

/// Returns the line with each mistake of copying or typing, in each place.
fn damaged(line: &str) -> Vec<String> {
    let mut lines = Vec::new();
    for (part, mistakes) in [
        (" ", &["\u{a0}", "\u{202f}", "\u{200b}", ","][..]),
        ("--", &["\u{2013}", "\u{2014}", "-", ""]),
        (" -", &[" \u{2013}", " \u{2212}"]),
    ] {
        for mistake in mistakes.iter().filter(|_| line.contains(part)) {
            let at = |(at, _): (usize, &str)| format!("{}{mistake}{}", &line[..at], &line[at + part.len()..]);
            lines.extend(line.match_indices(part).map(at));
            lines.extend(mistake.trim().is_empty().then(|| line.replace(part, mistake)));
        }
    }
    let words: Vec<&str> = line.split(' ').collect();
    lines.extend((1..words.len()).map(|at| [&words[..at], &words[at + 1..]].concat().join(" ")));
    lines.retain(|line| line.contains(SECRET));
    lines
}

fn assert_hidden(text: &str) {
    let shown: Vec<&str> = text.lines().filter(|line| line.contains(SECRET)).collect();
    assert!(shown.is_empty(), "{shown:#?}");
}

#[test]
fn a_pipe_echoes_and_logs_no_password() {
    for (_, program, commands) in TOOLS {
        let lines: Vec<String> = commands.iter().flat_map(|line| damaged(line)).collect();
        let log = Kept::new("");
        let ended = run(program().env("CLOUDHSM_COMMAND_LOG", log.path()), &(lines.join("\n") + "\n"));
        assert!(ended.stderr.contains(&format!(":{}: ", lines.len())), "{}", ended.stderr);
        assert_hidden(&[ended.stdout, ended.stderr, log.read()].concat());
    }
}

#[test]
fn a_diff_and_a_report_show_no_password() {
    // Each line has its own password, so that masking one does not mask the others.
    for (prompt, _, commands) in TOOLS {
        let lines = commands.iter().flat_map(|line| damaged(line)).enumerate();
        let step = |(at, line): (usize, String)| {
            format!("{prompt}{}\nother\n", line.replace(SECRET, &format!("{SECRET}{at}")))
        };
        assert_hidden(&report(&lines.map(step).collect::<String>()));
    }
    for comment in [
        "CLOUDHSM_PIN=alice:secret123",
        "run: export CLOUDHSM_PIN='alice:two secret123' CLOUDHSM_ROLE=admin",
        "$env:CLOUDHSM_PIN = \"alice:secret123\"",
        "CO_PASSWORD=secret123 make check",
        "was: loginHSM CO admin\u{a0}secret123",
        "was: loginHSM CO secret123",
        "was: login \u{2013}password secret123",
    ] {
        let report = report(&format!("aws-cloudhsm>info server 0\nother\n# {comment}\naws-cloudhsm>quit\n"));
        assert!(report.contains("********"), "{report}");
        assert_hidden(&report);
    }
}

#[test]
fn known_words_names_and_help_stay_readable() {
    let echo = run(&mut console(&["--dev", "1"]), "deleteUsr CU alice\nloginHSM CO secret123\n").stdout;
    assert!(echo.contains(">loginHSM CO *********\n") && echo.contains(">deleteUsr CU alice\n"), "{echo}");
    let named = report("aws-cloudhsm>createUser CU app_user\naws-cloudhsm>deleteUser CU app_user\n");
    assert!(named.contains(">deleteUser CU app_user\n"), "{named}");
    for (prompt, script) in [
        ("aws-cloudhsm>", "help\nhelp loginHSM\nhelp createUser\nhelp changePswd\n"),
        ("Command:  ", "help\nloginHSM -h\ngenPBEKey -h\n"),
        (
            "aws-cloudhsm > ",
            "login --help\nuser create --help\nuser change-mfa token-sign --help\nlogin --password\n",
        ),
    ] {
        let report = report(&script.lines().map(|line| format!("{prompt}{line}\n")).collect::<String>());
        // The first login is a real command, whose password is masked like any other.
        let report = report.replace("loginHSM PRECO admin ********", "");
        assert!(report.to_lowercase().contains("<password") && !report.contains("********"), "{report}");
    }
}

/// Returns all that `check` writes about a transcript that differs.
fn report(transcript: &str) -> String {
    let junit = Kept::new("");
    let ended = check(&["--dev", "1", "--junit", junit.path(), Kept::new(transcript).path()]);
    assert_ne!(ended.code, Some(0));
    [ended.stdout, ended.stderr, junit.read()].concat()
}

#[test]
fn a_diff_hides_the_password_of_a_quoted_shell_command() {
    let session = format!("$ ssh host \"pkcs11-tool --login -p {SECRET}\"\naws-cloudhsm>listUsers\nWrong.");
    let report = Page::of(&[&session]).report(&[], 1);
    assert_has(&report, "pkcs11-tool --login -p ***");
    assert_hidden(&report);
}

#[test]
fn a_misplaced_password_that_resembles_a_flag_is_not_echoed() {
    let echo = run(&mut console(&["--dev", "1"]), "loginHSM CO -password1\n").stdout;
    assert_has(&echo, ">loginHSM CO **********\n");
}

#[test]
fn a_diff_hides_a_prompted_password_even_if_it_is_also_a_users_name() {
    let report = report(&format!(
        "aws-cloudhsm>loginHSM CU {SECRET} -hpswd\nEnter password: {SECRET}\nother\n# The password is {SECRET}\n"
    ));
    assert_has(&report, "# The password is ********");
}
