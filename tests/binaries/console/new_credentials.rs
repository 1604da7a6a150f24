//! A command that sets a password sets the intended one, and says what else the user loses.

use super::lasting::{FILE, Lasting, OFFICER, assert_logged};

#[test]
fn a_file_with_several_lines_sets_no_password_but_still_serves_a_login_a_pipe_and_a_descriptor() {
    let lasting = Lasting::new();
    lasting.write("vault", "$ANSIBLE_VAULT;1.1;AES256\n36623465\n");
    lasting.write("two", "password1\npassword2\n");
    lasting.write("one", "password2\n\n");

    for command in ["createUser CU dave -file vault", "changePswd CU alice -file vault"] {
        let refused = lasting.play(FILE, &format!("{OFFICER}{command}\n")).with_code(1);
        assert_logged(&refused, "vault: has several lines");
    }
    assert_eq!(lasting.copies_of("dave"), 0);

    let script = format!(
        "loginHSM CU alice -file two\n{OFFICER}changePswd CU bob -file /dev/stdin\nchangePswd CU bob -fd 3
        changePswd CU bob -file one\nloginHSM CU bob password2\n"
    );
    lasting.play(&format!("set -e; for run in 1 2; do cat two | {FILE} 3< two; done"), &script).with_code(0);
}

#[test]
fn a_change_without_2fa_says_that_it_removes_the_second_factor_and_so_does_a_rehearsal() {
    const ADVICE: &str = "Without -2fa, this removes the second factor of CO carol";
    let lasting = Lasting::new();
    lasting.write("key", &testutils::test_keys::rsa_key("carol"));
    let with_factor = "changePswd CO carol -env PW -2fa digests\n#! sign --key key digests\ndigests\n";
    let without = "changePswd CO carol -env PW\n";
    let log =
        |line: &str, script: &str| lasting.play(line, &format!("{OFFICER}{script}")).with_code(0).stderr;
    for _ in 0..2 {
        assert!(!log(FILE, with_factor).contains(ADVICE));
    }
    assert!(!log(FILE, "changePswd CU bob -env PW\n").contains("second factor"));

    let declined = log("cloudhsm_mgmt_util cluster < script", &format!("{without}n\n"));
    assert!(declined.contains(ADVICE), "{declined}");
    let rehearsed = log(&format!("{FILE} --rehearse"), without);
    assert!(rehearsed.contains("  CHANGE  user carol(CO): loses the second factor"), "{rehearsed}");

    assert!(log(FILE, without).contains(ADVICE));
    assert!(!log(FILE, without).contains(ADVICE));
}
