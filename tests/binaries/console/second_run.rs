//! A failure that only shows that a script has run before holds back no deletion. Any other failure still does.

use testutils::cluster::{Cluster, PASSWORD};
use testutils::process::{console, run, utf8};

use super::lasting::{ALICE, DELETE_BOB, FILE, Lasting, OFFICER, PIPE, assert_logged};

const CLI_ALICE: &str = "#! tool cloudhsm-cli\nlogin --username alice --role crypto-user --password ";

fn in_cli(line: &str) -> String {
    format!("{CLI_ALICE}{PASSWORD}\n{line}\n#! tool cloudhsm_mgmt_util\n")
}

#[test]
fn a_step_for_a_user_or_a_key_that_is_gone_holds_nothing_back() {
    let lasting = Lasting::new();
    let unshares = [
        "6 gone 0",
        "6 9 0",
        "6 gone 0 -ifShared",
        "6 9 0 -ifShared",
        "first gone,bob 0",
        "99 bob 0",
        "99 bob 0 -ifShared",
        "retired bob 0",
        "retired bob 0 -ifShared",
    ];
    let steps = unshares.map(|arguments| format!("{ALICE}shareKey {arguments}\n")).into_iter().chain([
        format!("{OFFICER}closeSessions CU gone\n"),
        in_cli("key unshare --filter attr.label=first --username gone --role crypto-user"),
        in_cli("key unshare --filter attr.label=retired --username bob --role crypto-user"),
    ]);

    for step in steps {
        let ended = lasting.play(PIPE, &format!("{step}{DELETE_BOB}")).with_code(1);
        assert!(lasting.has_deleted_bob(), "{step}{}", ended.stderr);
    }
}

#[test]
fn an_offboarding_script_runs_twice() {
    let lasting = Lasting::new();
    let offboard = |name| {
        format!("{ALICE}shareKey first {name} 0\n{OFFICER}closeSessions CU {name}\ndeleteUser CU {name}\n")
    };
    lasting
        .play(FILE, &format!("{OFFICER}createUser CU erin -env PW\n{ALICE}shareKey 6 bob,erin 1\n"))
        .with_code(0);
    lasting.play(PIPE, &offboard("bob")).with_code(0);

    lasting.play(PIPE, &(offboard("bob") + &offboard("erin"))).with_code(1);

    assert_eq!(lasting.copies_of("erin"), 0);
}

#[test]
fn a_step_that_may_have_left_a_share_or_a_session_holds_deletions_back() {
    let mut lasting = Lasting::new();
    lasting
        .play(FILE, &format!("{OFFICER}createUser CU erin -env PW\n{ALICE}shareKey 6 bob 1\n"))
        .with_code(0);
    let withholds = |lasting: &Lasting, options: &str, step: &str| {
        let ended = lasting.play(&format!("{PIPE} {options}"), &format!("{step}{DELETE_BOB}"));
        assert!(ended.stderr.contains("deleteUser failed: not run"), "{step}{}", ended.stderr);
    };

    // The HSMs refuse a whole list, so bob keeps his share.
    for arguments in ["6 gone,bob 0", "6 erin,bob 0", "6 gone,bob 0 -ifShared", "6 gone 1", "retired bob 1"] {
        withholds(&lasting, "", &format!("{ALICE}shareKey {arguments}\n"));
    }
    withholds(&lasting, "", "shareKey 6 bob 0\n");
    withholds(&lasting, "", &format!("{OFFICER}closeSessions CO bob\n"));
    withholds(
        &lasting,
        "",
        &in_cli("key share --filter attr.label=first --username gone --role crypto-user"),
    );

    lasting.0.stop(1);
    for step in [
        format!("{ALICE}shareKey 6 gone 0\n"),
        format!("{ALICE}shareKey 99 bob 0\n"),
        format!("{ALICE}shareKey retired bob 0\n"),
        format!("{OFFICER}closeSessions CU gone\n"),
        in_cli("key unshare --filter attr.label=retired --username bob --role crypto-user"),
    ] {
        withholds(&lasting, "--allow-unreachable", &step);
    }
}

#[test]
fn a_failed_activation_is_harmless_only_on_an_activated_cluster() {
    let cluster = Cluster::running(1);
    let pipe = |new_password: &str| {
        let script = format!(
            "loginHSM PRECO admin password\nchangePswd PRECO admin {new_password}\nloginHSM CO admin {PASSWORD}\n\
             loginHSM PRECO admin password\nloginHSM CO admin {PASSWORD}\ndeleteUser CU nobody\n"
        );
        run(&mut console(&[utf8(&cluster.config()), "--yes"]), &script)
    };

    assert_logged(&pipe("short"), "stdin:6: deleteUser failed: not run, because stdin:2 has failed");
    for _ in 0..2 {
        assert_logged(&pipe(PASSWORD), "stdin:6: deleteUser failed on server 0: This user doesn't exist");
    }
}

#[test]
fn a_stop_at_a_user_who_exists_names_the_option_that_goes_on() {
    let lasting = Lasting::new();
    let script = format!("{OFFICER}createUser CU bob -env PW\ncreateUser CU erin -env PW\n");

    assert_logged(&lasting.play(FILE, &script).with_code(1), "add --on-refusal ignore");
    for _ in 0..2 {
        lasting.run(&format!("{FILE} --on-refusal ignore")).with_code(0);
    }

    assert_eq!(lasting.copies_of("erin"), 2);
    assert!(!lasting.run(PIPE).with_code(1).stderr.contains("--on-refusal"));
}

#[test]
fn a_login_that_only_a_clone_refuses_leaves_the_other_servers_open() {
    let lasting = Lasting::new();
    let clone = lasting.0.cloned(1).started();
    clone.apply(&[format!("loginHSM CO admin {PASSWORD}"), "changePswd CO carol another123".to_owned()]);
    let pipe = format!("cloudhsm_mgmt_util cluster '{}' --yes < script", utf8(&clone.config()));
    let play = |lines: &str| lasting.play(&pipe, &format!("{OFFICER}loginHSM CO carol -env PW\n{lines}\n"));

    for name in ["erin", "frank"] {
        let allowed = play(&format!("server 0\ncreateUser CU {name} -env PW\nsyncUser {name} 1"));
        assert_eq!(lasting.copies_of(name), 2, "{}", allowed.stderr);
    }

    // On the clone, admin is still logged in. A later login that fails everywhere leaves carol logged in.
    for lines in [
        "createUser CU gina -env PW",
        "server 2\ncreateUser CU gina -env PW",
        "server 0\nsyncUser erin 2",
        "server 0\nsyncHSM all",
        "loginHSM CO nobody -env PW\nserver 0\ncreateUser CU gina -env PW",
    ] {
        assert_logged(&play(lines), "not run, because stdin:2 has failed to log in");
    }
}
