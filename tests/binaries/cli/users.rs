//! `cluster` and `user`.

use std::fs;

use serde_json::{Value, json};
use testutils::cluster::Cluster;
use testutils::process::{Exited, Process, cli, console, hsmd, run, utf8, wait_until};

use super::{ADMIN, ALICE, Fixture};
use crate::console::lasting::{FILE, Lasting, OFFICER};

#[test]
fn a_new_cluster_is_activated_once() {
    let cluster = Cluster::new(2);
    let _daemon = cluster.run();
    let response = |arguments: &[&str], typed: &str| -> Value {
        let mut program = cli(arguments);
        let output = run(program.env("CLOUDHSM_CONFIG_FILENAME", cluster.path("cloudhsm-pkcs11.cfg")), typed);
        serde_json::from_str(&output.stdout).unwrap()
    };
    let first = |response: &Value| response["data"]["users"][0]["role"].clone();
    assert_eq!(first(&response(&["user", "list"], "")), "unactivated-admin");
    assert_eq!(response(&["cluster", "hsm-info"], "")["data"]["hsms"].as_array().unwrap().len(), 2);
    let activated = response(&["cluster", "activate"], "officer123\nofficer123\n");
    assert_eq!(activated, json!({ "error_code": 0, "data": "Cluster activation successful" }));
    assert_eq!(first(&response(&["user", "list"], "")), "admin");
    let again = response(&["cluster", "activate", "--password", "officer123"], "");
    assert_eq!(again, json!({ "error_code": 1, "data": "Cluster has already been activated" }));
}

#[test]
fn a_session_reconnects_with_the_password_that_it_changed() {
    let cluster = Cluster::activated(2);
    let daemon = cluster.run();
    let mut program = cli(&["interactive"]);
    program.env("CLOUDHSM_CONFIG_FILENAME", cluster.path("cloudhsm-pkcs11.cfg"));
    let mut session = Process::start(&mut program);
    session.send(&format!("login --username admin --role admin --password {}\n", ADMIN.2));
    session.wait_for("\"role\": \"admin\"");
    session.send("user change-password --username Admin --role admin --password officer789\nuser list\n");
    session.wait_for("\"users\"");
    daemon.kill();
    let _again = cluster.run();
    session.send("user create --username eve --role crypto-user --password crypto123\n");
    session.wait_for("\"username\": \"eve\"");
    session.end().with_code(0);
}

#[test]
fn users_are_managed_by_name() {
    let fixture = Fixture::new(2);
    let create = |name: &str, password: &str| {
        fixture.execute(
            ADMIN,
            &["user", "create", "--username", name, "--role", "admin", "--password", password],
        )
    };
    assert_eq!(create("Carl", "officer123")["data"], json!({ "username": "carl", "role": "admin" }));
    assert_eq!(create("carl", "officer123")["data"], "User already exists");
    for (name, password) in [("dan", "short12"), ("dan", "with:colon"), ("da-n", "officer123")] {
        assert_eq!(create(name, password)["error_code"], 1, "{name}");
    }
    let change = ["user", "change-password", "--username", "alice", "--role", "crypto-user", "--password"];
    fixture.expect_ok(ADMIN, &[&change[..], &["another123"]].concat());
    assert_eq!(fixture.expect_error(ALICE, &["key", "list"]), "Wrong password");
    // Users may also change their own password.
    fixture.expect_ok(("crypto-user", "alice", "another123"), &[&change[..], &[ALICE.2]].concat());
    let listed = fixture.expect_ok(ADMIN, &["user", "list"]);
    let expected = |username: &str, role: &str| {
        json!({
            "username": username, "role": role, "locked": "false", "mfa": [], "quorum": [],
            "cluster-coverage": "full",
        })
    };
    let users = [
        ("admin", "admin"),
        ("alice", "crypto-user"),
        ("bob", "crypto-user"),
        ("carl", "admin"),
        ("app_user", "internal(APPLIANCE_USER)"),
    ];
    assert_eq!(listed["users"], json!(users.map(|(username, role)| expected(username, role))));
    let delete = ["user", "delete", "--username", "carl", "--role", "admin"];
    assert_eq!(fixture.expect_ok(ADMIN, &delete), json!({ "username": "carl", "role": "admin" }));
    assert_eq!(fixture.expect_error(ADMIN, &delete), "User does not exist");
}

#[test]
fn the_list_of_users_shows_a_creation_that_missed_an_hsm() {
    let cluster = Cluster::activated(2);
    let first = cluster.run_hsm(0);
    let second = cluster.run_hsm(1);
    let create = |code: i32| -> Value {
        let mut program =
            cli(&["user", "create", "--username", "eve", "--role", "crypto-user", "--password", "crypto123"]);
        program.env("CLOUDHSM_CONFIG_FILENAME", cluster.path("cloudhsm-pkcs11.cfg"));
        program.env("CLOUDHSM_ROLE", ADMIN.0).env("CLOUDHSM_PIN", format!("{}:{}", ADMIN.1, ADMIN.2));
        let output = run(program.arg("--allow-unreachable"), "");
        assert_eq!(output.code, Some(code), "{}", output.stdout);
        serde_json::from_str(&output.stdout).unwrap()
    };
    second.kill();
    let missed = create(1)["data"].as_str().unwrap().to_owned();
    assert!(missed.starts_with("Done on 1 of 2 HSMs only. server 1("), "{missed}");
    let _second = cluster.run_hsm(1);
    let mut list = cli(&["user", "list"]);
    let listed = run(list.env("CLOUDHSM_CONFIG_FILENAME", cluster.path("cloudhsm-pkcs11.cfg")), "");
    assert!(listed.stdout.contains("\"cluster-coverage\": \"inconsistent\""), "{}", listed.stdout);
    assert!(listed.stderr.contains(" lacks eve: repeat the command"), "{}", listed.stderr);
    assert_eq!(create(0)["data"]["username"], "eve");
    assert_eq!(create(1)["data"], "User already exists");
    drop(first);
}

#[test]
fn a_wrong_password_reports_the_remaining_attempts_on_standard_error() {
    let fixture = Fixture::new(2);
    let mut program = fixture.program(&["key", "list"]);
    let output = run(program.env("CLOUDHSM_ROLE", ALICE.0).env("CLOUDHSM_PIN", "alice:wrong_password"), "");
    assert_eq!(output.stdout, "{\n  \"error_code\": 1,\n  \"data\": \"Wrong password\"\n}\n");
    assert!(
        output.stderr.contains("4 tries are left, then crypto-user alice is locked out"),
        "{}",
        output.stderr
    );
}

#[test]
fn a_refused_login_names_the_variables_that_it_comes_from() {
    const NOTE: &str = "The credentials of the refused login come from CLOUDHSM_ROLE and CLOUDHSM_PIN\n";
    let fixture = Fixture::new(1);
    for (pin, is_refused) in
        [("alice:stale_one", true), ("nobody:stale_one", true), ("alice:crypto123", false)]
    {
        let mut program = fixture.program(&["key", "list"]);
        let output = run(program.env("CLOUDHSM_ROLE", ALICE.0).env("CLOUDHSM_PIN", pin), "");

        assert_eq!(output.stderr.starts_with(NOTE), is_refused, "{}", output.stderr);
        assert!(!output.stderr.contains("stale_one") && !output.stdout.contains("CLOUDHSM_PIN"));
    }

    let typed = "login --username alice --role crypto-user --password stale_one\n";
    let output =
        run(fixture.program(&["interactive"]).env("CLOUDHSM_PIN", "alice:crypto123"), typed).with_code(1);
    assert!(!output.stderr.contains("CLOUDHSM_PIN"), "{}", output.stderr);
}

#[test]
fn passwords_of_the_command_line_are_not_in_the_list_of_processes() {
    let fixture = Fixture::new(1);
    let create = ["user", "create", "--username", "carl", "--role", "crypto-user", "--password=crypto_carl"];
    fixture.expect_ok(ADMIN, &create);
    fixture.create_keys("alice");
    let change = ["user", "change-mfa", "token-sign", "--username", "alice", "--role", "crypto-user"];
    let options = ["--change-password", "crypto456", "--token", "digests"];
    let mut program = fixture.program(&[&change[..], &options].concat());
    // The program waits until the file is signed.
    let program =
        Process::start(program.env("CLOUDHSM_ROLE", ALICE.0).env("CLOUDHSM_PIN", "alice:crypto123"));
    wait_until(|| fixture.home.path().join("digests").exists());
    let printed = fs::read_to_string(format!("/proc/{}/cmdline", program.id())).unwrap();
    assert!(printed.contains("\0--change-password\0********\0--token\0digests"), "{printed}");
}

#[test]
fn a_name_with_different_roles_on_different_hsms_has_one_row() {
    let lasting = Lasting::new();
    let users = "createUser CO both -env PW\ncreateUser CU both -env PW\n\
        server 0\ncreateUser CO either -env PW\nserver 1\ncreateUser CU either -env PW\n";
    lasting.play(FILE, &format!("{OFFICER}{users}")).with_code(0);

    let listed = lasting.run("cloudhsm-cli --config cluster user list").with_code(0);

    let response: Value = serde_json::from_str(&listed.stdout).unwrap();
    let roles = |name: &str| {
        let rows = response["data"]["users"].as_array().unwrap().iter();
        Vec::from_iter(rows.filter(|row| row["username"] == name).map(|row| row["role"].as_str().unwrap()))
    };
    assert_eq!([roles("either"), roles("both")], [vec!["inconsistent"], vec!["admin", "crypto-user"]]);
    assert!(listed.stderr.contains("either has different roles") && !listed.stderr.contains("lacks"));
}

const ACTIVATE_FIRST_HSM: &str =
    "loginHSM PRECO admin password\nserver 0\nchangePswd PRECO admin officer123\ny\n";

const ONE_PASSWORD: &str = "to each HSM that has her, and set the same password with changePswd";

fn run_on(cluster: &Cluster, arguments: &[&str]) -> Exited {
    run(cli(arguments).env("CLOUDHSM_CONFIG_FILENAME", cluster.path("cloudhsm-pkcs11.cfg")), "")
}

#[test]
fn the_first_admin_is_not_to_be_deleted_after_a_partial_activation() {
    let cluster = Cluster::new(3);
    let _daemon = cluster.run();
    cluster.play(ACTIVATE_FIRST_HSM).with_code(0);

    let log = run_on(&cluster, &["user", "list"]).stderr;

    assert!(log.contains("run `cluster activate` with the secret") && !log.contains("delete"), "{log}");
    let is_named = |server| log.contains(&format!("server {server}"));
    assert_eq!([0, 1, 2].map(is_named), [false, true, true], "{log}");
    run_on(&cluster, &["cluster", "activate", "--password", "officer123"]).with_code(0);
    assert_eq!(run_on(&cluster, &["user", "list"]).stderr, "");
}

#[test]
fn a_partial_activation_is_completed_after_too_many_wrong_passwords() {
    let cluster = Cluster::new(2);
    let _daemon = cluster.run();
    cluster.play(ACTIVATE_FIRST_HSM).with_code(0);
    let activate = |password| run_on(&cluster, &["cluster", "activate", "--password", password]);
    for _ in 0..6 {
        activate("mistaken1").with_code(1);
    }

    let refused = activate("officer123").with_code(1).stdout;

    assert!(refused.contains("hsmd unlock <cluster's directory> CO admin"), "{refused}");
    assert!(!refused.contains("changePswd"), "she is the only CO: {refused}");
    // The other HSM has no CO yet, and says so.
    let unlocked = run(&mut hsmd(&["unlock", utf8(&cluster.path("")), "CO", "admin"]), "").stdout;
    assert_eq!(unlocked, "Unlocked CO admin on hsm0\n");
    activate("officer123").with_code(0);
}

#[test]
fn a_partial_creation_is_completed_after_too_many_wrong_passwords() {
    let lasting = Lasting::new();
    let on_server_0 = |line| lasting.play(FILE, &format!("{OFFICER}server 0\n{line}\n")).with_code(0);
    on_server_0("createUser CU carl crypto123");
    let create = |password| {
        let options = format!("--username carl --role crypto-user --password {password}");
        let login = "CLOUDHSM_ROLE=admin CLOUDHSM_PIN=admin:$PW";
        lasting.run(&format!("{login} cloudhsm-cli --config cluster user create {options}"))
    };
    for _ in 0..4 {
        create("mistaken1").with_code(1);
    }

    let refused = create("mistaken1").with_code(1).stdout;

    assert!(refused.contains("A new password unlocks her") && refused.contains(ONE_PASSWORD), "{refused}");
    on_server_0("changePswd CU carl crypto456");
    create("crypto456").with_code(0);
}

#[test]
fn a_partial_activation_with_two_passwords_is_completed() {
    let cluster = Cluster::new(3);
    let _daemon = cluster.run();
    cluster.play(ACTIVATE_FIRST_HSM).with_code(0);
    cluster
        .play("server 1\nloginHSM PRECO admin password\nchangePswd PRECO admin officer456\ny\n")
        .with_code(0);
    let activate = |password| run_on(&cluster, &["cluster", "activate", "--password", password]);

    let refused = activate("officer456").with_code(1).stdout;
    assert!(refused.contains("Repeat the command with that password"), "{refused}");
    let refused = activate("officer123").with_code(1).stdout;

    assert!(
        refused.contains("another password than on server 0") && refused.contains(ONE_PASSWORD),
        "{refused}"
    );
    cluster.play("server 1\nloginHSM CO admin officer456\nchangePswd CO admin officer123\ny\n").with_code(0);
    activate("officer123").with_code(0);
}

#[test]
fn an_admin_with_mfa_completes_a_partial_activation_in_the_console() {
    let signed = "officer123 -2fa auth\n#! sign --officer admin auth\nauth";
    let activate = |server, credentials| {
        format!(
            "server {server}\nloginHSM PRECO admin password\nchangePswd PRECO admin {credentials}\nexit\n"
        )
    };
    // Server 0 has another password and no MFA, and server 2 is not activated.
    let partial = activate(0, "officer456") + &activate(1, signed);
    let play = |rest: &str| {
        let home = tempfile::tempdir().unwrap();
        run(console(&["--dev", "3", "--yes"]).current_dir(&home), &format!("{partial}{rest}"))
    };

    let log = play("#! setup cluster activate --password officer123\n").with_code(2).stderr;

    assert!(log.contains("with MFA. Give her the same password and key on each other HSM"), "{log}");
    let on_server_0 = format!("server 0\nloginHSM CO admin officer456\nchangePswd CO admin {signed}\nexit\n");
    let followed =
        play(&format!("{on_server_0}{}loginHSM CO admin {signed}\ncompareHSM\n", activate(2, signed)));
    assert!(followed.with_code(0).stdout.contains("are the same on servers 0-2"));
}
