//! `key_mgmt_util` reports a failure only with its real cause.

use std::fs;

use testutils::process::{Exited, kmu, run};

/// Runs lines as alice on two HSMs, in a directory that has the file `data`.
fn play(lines: &str) -> Exited {
    let home = tempfile::tempdir().unwrap();
    fs::write(home.path().join("data"), "data").unwrap();
    let login = "#! setup createUser CU alice password1\nloginHSM -u CU -s alice -p password1";
    run(kmu(&["--dev", "2"]).current_dir(&home), &format!("{login}\n{lines}\n"))
}

#[test]
fn the_hsm_that_lacks_a_session_key_is_not_named_as_the_cause() {
    // Key 6 is a secret key, key 7 a public key, and key 8 a private key.
    let keys = "genSymKey -t 31 -s 32 -l aes -sess\ngenECCKeyPair -i 2 -l ec -sess";
    for (line, cause) in [
        ("sign -f missing -k 8 -m 17 -out signature", "missing"),
        ("exSymKey -k 6 -w 6 -out missing/key", "missing/key"),
        ("exportPubKey -k 7 -out missing/key", "missing/key"),
        ("getAttribute -o 6 -a 3 -out missing/label", "missing/label"),
        ("getCaviumPrivKey -k 8 -out missing/key", "missing/key"),
        ("verify -f data -s data -k 7 -m 17", "on node 0"),
        ("getKeyInfo -k 99", "on node 0, node 1"),
    ] {
        let log = play(&format!("{keys}\n{line}")).stderr;
        assert!(log.lines().any(|it| it.starts_with("stdin:5:") && it.contains(cause)), "{line}: {log}");
    }
}

#[test]
fn a_name_in_another_case_has_a_count_of_failed_logins() {
    let output = play("getLoginFailureCount -u CU -s Alice").stdout;
    assert_eq!(output.matches("Login failure count: 0").count(), 2, "{output}");
}
