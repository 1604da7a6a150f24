//! A session that is copied from the terminal passes `check`, once its passwords are filled in.

use std::fs;

use proptest::collection::vec;
use proptest::sample::select;
use proptest::test_runner::Config;
use testutils::process::{Exited, console, program_path, run, utf8};
use testutils::terminal::Session;

const SETUP: &str =
    "createUser CU alice crypto123\nloginHSM CU alice crypto123\ngenSymKey -t 31 -s 32 -l payments\n";

const PROMPTS: [&str; 8] = [
    "aws-cloudhsm>",
    "server0>",
    "server1>",
    "(y/n)?",
    "(R/I/A):",
    "(R/B/I):",
    "Enter password:",
    "Enter new password:",
];

/// Steps that begin and end as the CO, with all servers up. `PROMPT|LINE` is typed only at that prompt.
const STEPS: [&str; 18] = [
    "createUser CU bob password1\n(y/n)?|y\n(R/I/A):|A",
    "createUser CU no-name password1",
    "deleteUser CU alice\n(R/B/I):|B",
    "deleteUser CU nobdy\n(R/B/I):|B",
    "#! server 1 restarts\nfindAllKeys 0 0",
    "#! server 1 is down\ncreateUser CU carol password1\n(y/n)?|y\n#! server 1 is back\n(R/I/A):|R\n(R/I/A):|A",
    "#! server 1 lacks key 6\ncompareHSM\ncompareHSM 0\nserver 0\nsyncHSM all\n(y/n)?|y\nexit",
    "logoutHSM\nfindAllKeys 0 0\nloginHSM CO admin\nEnter password:|password1",
    "genSymKey",
    "loginHSM admin password1",
    "server 0\nsyncKey 99 1\nexit",
    "listUsers # verify",
    "createUser CU bob two words99",
    "changePassword",
    "help",
    "#! help",
    "deleteUser CU alice\x1b[D\x03",
    "changePswd CU alice -hpswd\nEnter new password:|\x04",
];

/// Types the steps with line editing, and returns the screen with its passwords.
fn copied(steps: &[&str], setup: &str) -> String {
    let program = program_path("cloudhsm_mgmt_util");
    let arguments = [utf8(&program), "--dev", "2", "--setup", setup, "--terminal", "full"].map(str::to_owned);
    let mut session = Session::start_with(&arguments, &[("TERM", "xterm"), ("PAGER", "cat")]);
    let (_, mut prompt) = session.wait_for_any(&PROMPTS[..1]);
    for line in ["loginHSM CO admin password1"].iter().chain(steps).flat_map(|step| step.lines()) {
        let (wanted, typed) = line.split_once('|').unwrap_or((prompt, line));
        if wanted == prompt {
            session.skip();
            let is_key = typed.ends_with(['\x03', '\x04']);
            session.send(&format!("{typed}{}", if is_key { "" } else { "\r" }));
            session.wait_for(if is_key { "^" } else { "\n" });
            (_, prompt) = session.wait_for_any(&PROMPTS);
        }
    }
    session.send("quit\r");
    session.wait_for("please wait...");
    let fill = |line: &str| match line.trim_end() {
        "Enter password:" => "Enter password: password1\n".to_owned(),
        _ if line.contains('>') => {
            line.replace("no-name *********", "no-name password1")
                .replace("bob *** *******", "bob two words99")
                .replace("***** *********", "admin password1")
                .replace("*********", "password1")
                + "\n"
        }
        _ => format!("{line}\n"),
    };
    session.selection().lines().map(fill).collect()
}

/// Returns the screen of these steps, and a function that checks a text on the same cluster.
fn session(steps: &[&str]) -> (String, impl Fn(&str) -> Exited + use<>) {
    let home = tempfile::tempdir().unwrap();
    let setup = home.path().join("setup");
    fs::write(&setup, SETUP).unwrap();
    let screen = copied(steps, utf8(&setup));
    let check = move |text: &str| {
        let file = home.path().join("session");
        fs::write(&file, text).unwrap();
        run(&mut console(&["check", "--dev", "2", "--setup", utf8(&setup), utf8(&file)]), "")
    };
    (screen, check)
}

fn assert_passes(steps: &[&str]) {
    let (screen, check) = session(steps);
    for text in [screen.clone(), format!("```\n{screen}```\n")] {
        let ended = check(&text);
        assert_eq!(ended.code, Some(0), "{text}\n{}{}", ended.stdout, ended.stderr);
    }
}

proptest::proptest! {
    #![proptest_config(Config { cases: 6, max_shrink_iters: 4, failure_persistence: None, ..Config::default() })]

    #[test]
    fn the_screen_of_any_script_passes(steps in vec(select(&STEPS), 1..4)) {
        assert_passes(&steps);
    }
}

#[test]
fn the_screen_of_every_step_passes() {
    assert_passes(&STEPS);
    // Alone, a step has no other that shows whose session it is.
    for step in STEPS {
        assert_passes(&[step]);
    }
}

#[test]
fn a_screen_with_the_warning_of_two_secrets_passes() {
    let step = "#! server 1 lacks key 6\n#! server 1 lacks CU alice\ncreateUser CU alice password1\n(y/n)?|y\n(R/I/A):|I";
    let (screen, _) = session(&[step]);
    assert!(screen.contains("changePswd CU alice -hpswd"), "{screen}");
    assert_passes(&[step]);
}

#[test]
fn only_the_hints_of_this_run_pass_and_only_a_shown_login_is_repeated() {
    let (screen, check) = session(&[STEPS[4], STEPS[6], STEPS[8]]);
    let line_with = |text| screen.lines().find(|line| line.contains(text)).unwrap();
    let hint = line_with("is a command of key_mgmt_util");
    check(&screen.replace(&format!("{hint}\n"), "")).with_code(0);
    for (old, new) in [
        (hint, format!("{hint}\n{hint}")),
        (hint, hint.replace("genSymKey", "findKey")),
        (line_with("Logged in again as"), String::new()),
        ("\"payments\"", "\"salaries\"".to_owned()),
    ] {
        assert!(screen.contains(old), "{screen}");
        check(&screen.replace(old, &new)).with_code(1);
    }
}
