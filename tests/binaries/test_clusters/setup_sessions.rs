//! Consecutive lines of a set-up file that make token keys share a session, which changes nothing else.

use std::fs;

use proptest::collection::vec;
use proptest::sample::select;
use proptest::test_runner::Config;
use testutils::process::{cli, hsmd, run, utf8};

const START: &str =
    "createUser CU alice password1\ncreateUser CU bob password1\nloginHSM CU alice password1\n";
const KEY: &str = "key generate-symmetric aes --key-length-bytes 16 --label key";
const PAIR: &str = "key generate-asymmetric-pair ec --curve secp256r1 --public-label a --private-label b";
const OLDER_KEY: &str = "genSymKey -t 31 -s 16 -l older";
const OLDER_PAIR: &str = "genECCKeyPair -i 2 -l pair -u 4";

#[test]
fn token_keys_of_one_tool_share_a_login() {
    let one = logins(OLDER_KEY);
    assert_eq!(logins(&format!("{OLDER_KEY}\n#! next key 70 80\n{OLDER_PAIR}\n{OLDER_KEY}")), one);
    assert_eq!(logins(&format!("{OLDER_KEY}\n{OLDER_KEY} -sess\n{OLDER_KEY}")), one + 2);
    assert_eq!(logins(&format!("{OLDER_KEY}\n{KEY}\n{KEY}\n{OLDER_KEY}")), one + 2);
}

#[test]
fn token_keys_share_a_login_until_another_line_or_a_fault() {
    let one = logins(KEY);
    assert_eq!(logins(&format!("{KEY}\n\n# A comment\n#! next key 70 80\n{PAIR}\n{KEY}")), one);
    assert_eq!(logins(&format!("{KEY}\n#! options --timeout 60\n{KEY}\n{KEY}")), one + 1);
    assert_eq!(logins(&format!("{KEY}\n{KEY} --session\n{KEY}")), one + 2);
    assert_eq!(logins(&format!("{KEY}\n{KEY} --attributes token=FALSE\n{KEY}")), one + 2);
    assert_eq!(logins(&format!("#! server 0 is slow by 1 ms\n{KEY}\n{KEY}\n{KEY}")), one + 2);
}

/// Returns the number of logins in the audit log after a set-up.
fn logins(lines: &str) -> usize {
    let home = tempfile::tempdir().unwrap();
    let setup = home.path().join("setup.txt");
    fs::write(&setup, format!("{START}{lines}\n")).unwrap();
    let audit = r#""$0" audit "$CLOUDHSM_CLUSTER_DIR/hsm0""#;
    let mut exec = hsmd(&["exec", "--nodes", "1", "--setup", utf8(&setup), "--", "sh", "-c", audit]);
    let log = run(exec.arg(hsmd(&[]).get_program()), "").with_code(0).stdout;
    log.matches("CN_LOGIN ").count()
}

/// Lines that succeed.
const LINES: [&str; 13] = [
    KEY,
    KEY,
    PAIR,
    "key generate-symmetric aes --key-length-bytes 16 --label session --session",
    "key generate-symmetric aes --key-length-bytes 16 --label session --attributes token=false",
    "key generate-symmetric generic-secret --key-length-bytes 9 --label '#! a -hpswd'",
    "loginHSM CU bob password1",
    OLDER_KEY,
    OLDER_KEY,
    OLDER_PAIR,
    "genSymKey -t 31 -s 16 -l session -sess",
    "# A comment",
    "y",
];

/// Lines that may fail, or make a later one fail.
const ENDINGS: [&str; 7] = [
    "#! next key 500",
    "#! next key 6",
    "key generate-symmetric aes --key-length-bytes 17 --label key",
    "key generate-symmetric aes --key-length-bytes 17 --label '\u{1b}'",
    "key generate-symmetric aes --key-length-bytes 16 --label a\\\\",
    "key generate-symmetric aes --no-such-option",
    "loginHSM CO admin password1",
];

#[test]
fn a_failure_below_a_shared_line_is_that_of_a_session_of_its_own() {
    for ending in ENDINGS {
        assert_as_in_own_sessions(&[KEY, PAIR, ending, KEY]);
    }
    for ending in ["#! next key 6", "genSymKey -t 31 -s 17 -l key", "importPubKey -l key -f missing.pem"] {
        assert_as_in_own_sessions(&[OLDER_KEY, OLDER_PAIR, ending, OLDER_KEY]);
    }
}

proptest::proptest! {
    #![proptest_config(Config { cases: 8, max_shrink_iters: 10, failure_persistence: None, ..Config::default() })]

    #[test]
    fn a_file_does_what_its_lines_do_in_their_own_sessions(lines in vec(select(&LINES), 2..12)) {
        assert_as_in_own_sessions(&lines);
    }
}

/// Compares the lines with their form as `#! setup` directives, which never share a session.
fn assert_as_in_own_sessions(lines: &[&str]) {
    let home = tempfile::tempdir().unwrap();
    let outcome = |prefix: &str| {
        let line = |line: &&str| format!("{}{line}\n", if line.starts_with('#') { "" } else { prefix });
        let setup = START.to_owned() + &lines.iter().map(line).collect::<String>();
        fs::write(home.path().join("setup.txt"), setup).unwrap();
        let list = |user| {
            format!(
                "login --username {user} --role crypto-user --password password1\nkey list --max-items 99\nlogout\n"
            )
        };
        let mut program = cli(&["--dev", "2", "--setup", "setup.txt", "interactive"]);
        let exited = run(program.current_dir(home.path()), &(list("alice") + &list("bob")));
        (exited.code, exited.stdout, exited.stderr)
    };
    assert_eq!(outcome(""), outcome("#! setup "), "{lines:#?}");
}
