//! A CU sees only some keys. If the servers have different logins, an unseen key must not count as missing.

use testutils::process::{Exited, console, run};

const SETUP: &str = "#! setup createUser CU alice password1\n#! setup createUser CU bob password1\n\
    #! setup createUser CO olivia password1\n#! setup loginHSM CU alice password1\n\
    #! setup genSymKey -t 31 -s 32 -l key\n#! server 0 lacks key 6\n";

/// Runs lines on a cluster that has one server for each login. Server 0 lacks alice's key 6.
fn play(logins: &[&str], lines: &str) -> Exited {
    let mut script = SETUP.to_owned();
    for (number, login) in logins.iter().enumerate() {
        script.push_str(&format!("server {number}\nloginHSM {login} password1\nexit\n"));
    }
    run(&mut console(&["--yes", "--dev", &logins.len().to_string()]), &format!("{script}{lines}\n"))
}

#[test]
fn the_server_of_another_cu_is_not_compared() {
    let bob_is_other = "on server 0: bob(CU) is logged in there, but alice(CU) on server 1";
    let alice_is_other = "on server 1: alice(CU) is logged in there, but bob(CU) on server 0";
    for (lines, code, reason) in [
        ("server 1\nsyncHSM 0", 1, bob_is_other),
        ("compareHSM 1", 4, bob_is_other),
        ("compareHSM", 4, alice_is_other),
    ] {
        let ended = play(&["CU bob", "CU alice"], lines).with_code(code);
        assert!(ended.stderr.contains(reason), "{lines}: {}", ended.stderr);
        assert!(!ended.stdout.contains("missing"), "{lines}: {}", ended.stdout);
    }
}

#[test]
fn the_other_destinations_still_get_their_copies() {
    let ended = play(&["CU alice", "CU bob", "CU alice"], "server 2\nsyncHSM all").with_code(4);
    assert!(ended.stdout.contains("server 0(127.0.1.1): 0 users and 1 key copied"), "{}", ended.stdout);
    assert!(ended.stderr.contains("on server 1: bob(CU) is logged in there"), "{}", ended.stderr);
}

#[test]
fn cos_and_one_cu_can_copy_and_compare() {
    for logins in [
        ["CO admin", "CO olivia"],
        ["CO admin", "CU alice"],
        ["CU alice", "CO admin"],
        ["CU ALICE", "CU alice"],
    ] {
        let ended = play(&logins, "server 1\nsyncHSM 0\nexit\ncompareHSM").with_code(0);
        assert!(ended.stdout.contains("1 key copied"), "{logins:?}: {}", ended.stdout);
    }
}

#[test]
fn list_keys_warns_only_if_a_cu_could_not_see_a_missing_key() {
    for (logins, lines, warns) in [
        (["CU bob", "CU alice"], "listKeys", true),
        (["CU bob", "CO admin"], "listKeys", true),
        (["CU bob", "CU alice"], "listKeys other", false),
        (["CU bob", "CU alice"], "server 1\nshareKey 6 bob 1\nexit\nlistKeys", false),
        (["CU Alice", "CO admin"], "listKeys", false),
        (["CO admin", "CU alice"], "listKeys", false),
    ] {
        let log = play(&logins, lines).with_code(0).stderr;
        assert_eq!(log.contains("Server 0 may have keys"), warns, "{logins:?}, {lines}: {log}");
    }
}
