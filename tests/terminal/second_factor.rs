//! The prompts for a second factor and for a key's passphrase.

use std::path::Path;

use testutils::environment::clean_command;
use testutils::process::{PROMPT, assert_installed};
use testutils::terminal::{Session, console};

const FILE_PROMPT: &str = "Enter filename:";

#[test]
fn the_password_is_masked_and_enter_accepts_the_given_path() {
    let dir = tempfile::tempdir().unwrap();
    let authdata = text(&dir.path().join("authdata"));
    let mut session = Session::at_prompt();
    session.send(&format!("loginHSM PRECO admin password -2fa {authdata}\r"));
    let message = session.wait_for(FILE_PROMPT);
    assert!(
        message.starts_with(&format!("loginHSM PRECO admin ******** -2fa {authdata}\r\n")),
        "{message:?}"
    );
    assert!(
        message.ends_with("Leave this field blank to use the path initially provided.\r\n"),
        "{message:?}"
    );
    session.send("\r");
    let output = session.wait_for(PROMPT);
    assert_eq!(output, "\r\nloginHSM success on server 0(127.0.1.1)\r\n");

    session.send(&format!("loginHSM PRECO admin password -2fa {authdata}\r"));
    session.wait_for(FILE_PROMPT);
    session.send("\x03");
    assert!(!session.wait_for(PROMPT).contains("success"), "Ctrl-C is no answer");
}

#[test]
fn a_pass_phrase_is_not_shown_and_ctrl_c_signs_nothing() {
    assert_installed("openssl");
    let dir = tempfile::tempdir().unwrap();
    let path = |name: &str| text(&dir.path().join(name));
    let key = ["genrsa", "-aes256", "-passout", "pass:not to be seen", "-out", &path("officer.key"), "2048"];
    assert!(clean_command("openssl").args(key).output().unwrap().status.success());
    std::fs::write(path("token"), "anything").unwrap();
    let program = &console()[0];
    let arguments = [program, "sign", "--key", &path("officer.key"), &path("token")].map(str::to_owned);
    let prompt = format!("Enter pass phrase for {}:", path("officer.key"));
    for (typed, signs) in [("\x03", false), ("wrong\r", false), ("not to be seen\r", true)] {
        let mut session = Session::start(&arguments, "xterm");
        session.wait_for(&prompt);
        session.send(typed);
        assert_eq!(session.wait_for_end().success(), signs, "{typed:?}");
        assert!(!session.everything().contains("seen"), "{:?}", session.everything());
        session.assert_modes_restored();
        assert_eq!(Path::new(&path("token.sig")).exists(), signs);
    }
}

fn text(path: &Path) -> String {
    path.to_str().unwrap().to_owned()
}
