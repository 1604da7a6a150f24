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
