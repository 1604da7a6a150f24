//! Hints for someone who only pastes, which an expect script must be able to ignore.

use testutils::environment::clean_command;
use testutils::process::PROMPT;
use testutils::terminal::{Session, console};

/// Pastes four lines, and returns the output of each.
fn paste(variables: &[(&str, &str)]) -> [String; 4] {
    let mut session = Session::start_with(&console(), variables);
    session.wait_for(PROMPT);
    ["loginHSM PRECO admin wrong123", "getKeyInfo 6", "listUsers nobody", "loginHSM PRECO admin password"]
        .map(|line| {
            session.send(&format!("{line}\r"));
            session.wait_for(PROMPT)
        })
}

#[test]
fn hints_follow_failures_from_the_first_command_and_change_nothing_else() {
    let plain = paste(&[("TERM", "xterm"), ("CLOUDHSM_HINTS", "off")]);
    assert_eq!(paste(&[("TERM", "dumb")]), plain);
    assert_eq!(paste(&[("TERM", "")]), plain);
    let hints = [
        "hint: 4 tries are left, then PRECO admin is locked out\r\n",
        "hint: The HSM is not activated yet (see help loginHSM): loginHSM PRECO admin -hpswd, then changePswd PRECO \
         admin -hpswd\r\n",
        "",
        "",
    ];
    for ((shown, plain), hint) in paste(&[("TERM", "xterm")]).into_iter().zip(plain).zip(hints) {
        assert_eq!(shown, plain + hint);
    }
}

#[test]
fn ctrl_c_ends_the_prompt_of_zeroize() {
    let hsmd = env!("CARGO_BIN_EXE_hsmd");
    let home = tempfile::tempdir().unwrap();
    let dir = home.path().join("hsm").display().to_string();
    assert!(clean_command(hsmd).args(["init", &dir]).output().unwrap().status.success());
    let mut session = Session::start(&[hsmd, "zeroize", &dir].map(str::to_owned), "xterm");
    session.wait_for("Type its ID");
    session.send("\x03");
    assert!(!session.wait_for_end().success());
    assert!(
        clean_command(hsmd)
            .args(["backup", &dir, "--out", &format!("{dir}.backup")])
            .output()
            .unwrap()
            .status
            .success()
    );
}

#[test]
fn a_non_breaking_space_gets_a_warning_with_and_without_line_editing() {
    for editing_keys in ["", "x\x7f\r"] {
        let mut session = Session::at_prompt();
        session.send(&format!("{editing_keys}listUsers admin\r"));
        assert!(!session.wait_for("PRECO").contains("warning"));
        session.wait_for(PROMPT);
        session.send("listUsers\u{a0}admin\r");
        session.wait_for("warning: a non-breaking space (U+00A0) does not separate words");
    }
}
