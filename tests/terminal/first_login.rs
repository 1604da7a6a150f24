//! The banner and a hint spell out the first login, except where a script could answer the word "password".

use testutils::process::{PROMPT, console, run};
use testutils::terminal::{self, Session};

use crate::tools::AS_JOB;

const FIRST_LOGIN: &str = "loginHSM PRECO admin password";
const SETUP: [&str; 2] = ["--setup", concat!(env!("CARGO_MANIFEST_DIR"), "/examples/clone_setup.txt")];
const LOGIN_AFTER_SETUP: &str = "loginHSM CO admin password1";
const TOO_EARLY: &str = "loginHSM CO admin officer123";

/// Returns the banner, and the output of a login before the activation.
fn at_terminal(parent: &[&str], options: &[&str]) -> [String; 2] {
    let owned = |words: &[&str]| words.iter().map(|word| (*word).to_owned()).collect::<Vec<_>>();
    let mut session = Session::start(&[owned(parent), terminal::console(), owned(options)].concat(), "xterm");
    let banner = session.wait_for(PROMPT);
    session.send(&format!("{TOO_EARLY}\r"));
    session.wait_for("failed on server 0");
    [banner, session.wait_for(PROMPT)]
}

#[test]
fn banner_and_hint_show_the_first_login_with_line_editing() {
    for text in at_terminal(&[], &["--terminal", "full"]) {
        assert!(text.contains(FIRST_LOGIN), "{text}");
    }
}

#[test]
fn a_job_of_a_shell_has_a_plain_banner() {
    let [banner, hint] = at_terminal(&AS_JOB, &[]);
    assert!(banner.contains(FIRST_LOGIN), "{banner}");
    assert!(hint.contains("help loginHSM") && !hint.contains("password"), "{hint}");
    let [banner, _] = at_terminal(&AS_JOB, &SETUP);
    assert!(banner.contains(LOGIN_AFTER_SETUP), "{banner}");
}

#[test]
fn banner_and_hint_show_the_first_login_if_standard_error_is_no_terminal() {
    let stderr = run(&mut console(&["--dev", "1"]), &format!("{TOO_EARLY}\n")).stderr;
    // A script gets only the hint.
    assert_eq!(stderr.matches(FIRST_LOGIN).count(), 1, "{stderr}");
    assert!(run(console(&["--dev", "1"]).args(SETUP), "").stderr.contains(LOGIN_AFTER_SETUP));

    let home = tempfile::tempdir().unwrap();
    let log = home.path().join("log");
    at_terminal(&["sh", "-c", "exec \"$@\" 2>\"$0\"", log.to_str().unwrap()], &[]);
    let log = std::fs::read_to_string(log).unwrap();
    assert_eq!(log.matches(FIRST_LOGIN).count(), 2, "{log}");
}

#[test]
fn a_program_is_referred_to_the_help_which_has_both_logins() {
    let [after_setup, _] = at_terminal(&[], &SETUP);
    for text in at_terminal(&[], &[]).into_iter().chain([after_setup]) {
        assert!(text.contains("help loginHSM") && !text.contains("pass"), "{text}");
    }
    let help = run(&mut console(&["--dev", "1"]), "help loginHSM\n").stdout;
    assert!(help.contains(FIRST_LOGIN) && help.contains("password1"), "{help}");
}
