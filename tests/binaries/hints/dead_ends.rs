//! The hints on the way through AWS's own pages lead on, if they are followed literally.

use std::fs;

use testutils::cluster::{CO_PASSWORD, Cluster, edit_servers, listed_users};
use testutils::process::{cli, console, kmu, run, utf8};

use crate::hints::followed_hints::{between, play};

#[test]
fn a_configuration_under_its_other_name_is_named() {
    let cluster = Cluster::new(1);
    let _daemon = cluster.run();
    let other = cluster.path("cloudhsm_mgmt_config.cfg");
    for missing in [other, cluster.config()] {
        for tool in [console, kmu] {
            let error = run(&mut tool(&[utf8(&missing)]), "").with_code(2).stderr;
            assert!(!error.contains("cluster init"), "{error}");
            run(&mut tool(&[between(&error, "another name: ", "\n")]), "listUsers\n").with_code(0);
        }
        let _ = fs::rename(cluster.config(), missing);
    }
    assert!(run(&mut console(&[utf8(&cluster.path("west.cfg"))]), "").stderr.contains("cluster init"));
}

#[test]
fn a_crypto_user_is_told_how_to_list_keys() {
    let login = "#! setup loginHSM CU alice crypto123\n#! setup genSymKey -t 31 -s 32 -l payments\nloginHSM CU alice crypto123\n";
    let hint = play(&format!("{login}findAllKeys 3 0\nlistKeys alice")).stderr;
    assert!(!hint.contains("labels"), "{hint}");
    assert!(
        play(&format!("{login}{}", between(&hint, "own keys with ", ".")))
            .with_code(0)
            .stdout
            .contains("payments")
    );
}

#[test]
fn a_user_whom_one_hsm_lacks_is_copied_and_not_created() {
    let login = "#! tool key_mgmt_util\nloginHSM -u CU -s ALICE -p crypto123";
    let hint = play(&format!("#! server 1 lacks CU alice\n{login}")).stderr;
    assert!(hint.contains("unless the user was being deleted") && !hint.contains("createUser"), "{hint}");
    assert!(hint.contains("--dev-dir"), "the hint must spell out the other tool's name: {hint}");
    let command = between(&hint, "server mode of cloudhsm_mgmt_util: ", "\n");
    play(&format!(
        "#! server 1 lacks CU alice\nloginHSM CO admin password1\nserver 0\n{command} alice 1\n{login}"
    ))
    .with_code(0);
    assert!(play(&format!("{login}\nloginHSM -u CU -s nobody -p crypto123")).stderr.contains(": createUser"));
}

#[test]
fn the_copy_to_an_unlisted_member_works_as_written() {
    let cluster = Cluster::activated(3);
    let _daemon = cluster.run();
    edit_servers(&cluster, |servers| drop(servers.remove(0)));
    let login = format!("loginHSM CO admin {CO_PASSWORD}\n");
    let hint = cluster
        .play(&format!("{login}server 1\ncreateUser CU carol crypto123\ny\nsyncUser carol 0\n"))
        .stderr;
    // `createUser` has named the missing servers, too.
    let hint = hint[hint.rfind("carol(CU)").unwrap()..].to_owned();
    let with_all = |script: &str| {
        run(&mut console(&[utf8(&cluster.config()), "--all-members"]), script).with_code(0).stdout
    };
    let startup = with_all("");
    let line = startup.lines().find(|line| {
        line.starts_with(between(&hint, "as in `", " 3`"))
            && line.contains(between(&hint, "missing on ", ":"))
    });
    let steps = between(&hint, "server mode: ", "\n")
        .replace(", then ", "\n")
        .replace("<server-number>", between(line.unwrap(), "server ", "("));
    let users = listed_users(&with_all(&format!("{login}{steps}\nexit\nlistUsers\n")));
    assert_eq!(users.concat().iter().filter(|user| user.ends_with("carol")).count(), 3);
}

/// This also guards the word by which `start_advice` recognizes the refusal.
#[test]
fn only_stopped_hsms_get_the_advice_to_start_them() {
    let cluster = Cluster::new(1);
    cluster.set(0, |settings| settings["client_ca"] = "../customerCA.crt".into());
    let advises = || {
        [
            console(&[utf8(&cluster.config())]),
            kmu(&[utf8(&cluster.config())]),
            kmu(&[utf8(&cluster.write_client_config(0, 1))]),
            cli(&["--config", utf8(&cluster.path("cloudhsm-pkcs11.cfg")), "user", "list"]),
        ]
        .map(|mut tool| {
            let ended = run(&mut tool, "");
            assert_ne!(ended.code, Some(0));
            ended.stderr.contains("hsmd start")
        })
    };
    assert_eq!(advises(), [true; 4]);
    let _daemon = cluster.run();
    assert_eq!(advises(), [false; 4]);
}

#[test]
fn an_unreadable_ca_file_is_the_only_cause_that_the_cli_gives() {
    let cluster = Cluster::new(1);
    let ca_file = cluster.path("ca.crt");
    cluster.configure_applications(|config| config["hsm_ca_file"] = utf8(&ca_file).into());
    let list =
        || run(&mut cli(&["--config", utf8(&cluster.path("cloudhsm-pkcs11.cfg")), "user", "list"]), "");

    // Even root cannot read a directory as a file.
    fs::create_dir(&ca_file).unwrap();
    let stopped = list().with_code(1);
    assert!(stopped.stdout.contains("Connection refused"), "{}", stopped.stdout);
    assert!(stopped.stderr.contains("hsmd start"), "{}", stopped.stderr);

    let _daemon = cluster.run();
    let running = list().with_code(1);
    assert!(running.stdout.contains("ca.crt: not a file"), "{}", running.stdout);
    assert!(
        !running.stderr.contains("hsmd start") && !running.stderr.contains("Tried"),
        "{}",
        running.stderr
    );

    fs::remove_dir(&ca_file).unwrap();
    fs::copy(cluster.path("customerCA.crt"), &ca_file).unwrap();
    list().with_code(0);
}

#[test]
fn a_sync_names_the_server_that_is_down() {
    let script = "#! setup createUser CU alice crypto123\nloginHSM CO admin password1\n#! server 2 is down\nserver 0\nsyncHSM all\n";
    let log = run(&mut console(&["--dev", "3"]), script).with_code(4).stderr;
    assert!(log.contains("stdin:5: syncHSM failed on server 2: ") && !log.contains("differences"), "{log}");

    let json = run(&mut console(&["--dev", "3", "--output", "json"]), script).with_code(4).stdout;
    assert!(json.contains(r#""outcome":"different""#), "{json}");
}

#[test]
fn a_sync_reports_a_remaining_difference_beside_a_server_that_is_down() {
    // The user who is logged in on the destination is never replaced.
    let script = "#! setup createUser CU alice crypto123\nloginHSM CO admin password1\n\
        server 1\nchangePswd CO admin password2\nexit\n\
        #! server 2 is down\nserver 0\nsyncHSM all\n";
    let log = run(&mut console(&["--dev", "3", "--yes"]), script).with_code(4).stderr;
    assert!(log.contains("found differences\nstdin:8: syncHSM failed on server 2: "), "{log}");
}
