//! `RUST_LOG=debug` shows connections, commands and requests, but nothing that they contain.

use std::fs;

use serde_json::{Value, json};
use testutils::cluster::{CO_PASSWORD, Cluster};
use testutils::process::{cli, console, hsmd, kmu, run, utf8};

#[test]
fn the_log_names_each_step_and_no_argument() {
    let cluster = Cluster::activated(2);
    let _first = cluster.run_hsm(0);
    let config = cluster.config();
    let script = format!(
        "loginHSM CO admin {CO_PASSWORD}\nlistUsers\ncreateU CU canary canary123\ny\ndeleteUser CU canary\n\
         deleteUser CU canary2\nB\ncanary\n"
    );
    let play = |level, script: &str| {
        run(console(&[utf8(&config), "--allow-unreachable"]).env("RUST_LOG", level), script)
    };
    let logged = play("trace", &script);
    let (log, others): (Vec<&str>, Vec<&str>) =
        logged.stderr.lines().partition(|line| line.contains("Z DEBUG "));
    for parts in [
        &["configuration", utf8(&config)][..],
        &["CA certificate", "customerCA.crt", "outcome=ok"],
        &["server=0", "TLSv1_3", "subject=\"", "CN=HSM:"],
        &["server=0", &cluster.address(0), "outcome=ok elapsed="],
        &["server=1", &cluster.address(1), "outcome=ConnectionRefused elapsed="],
        &["command{name=createUser}", "server=0 operation=CreateUser round=\"dry run\" outcome=ok elapsed="],
        &["command{name=createUser}", "server=0 operation=CreateUser round=\"commit\" outcome=ok elapsed="],
        &["command{name=listUsers}", "reconnecting server=1"],
        &["server=1 operation=ListUsers outcome=NotReached"],
        &["operation=DeleteUser", "outcome=NoSuchUser"],
        &["server=1 choice=LeaveOut"],
        &["server=0 choice=Stop"],
    ] {
        assert!(log.iter().any(|line| parts.iter().all(|part| line.contains(part))), "{parts:?} in {log:#?}");
    }
    assert!(!["canary", "admin", CO_PASSWORD].iter().any(|word| log.concat().contains(word)), "{log:#?}");
    // While a member is down, the name of a deleted user cannot be used again.
    let usual = play("info", &script.replace("canary", "parrot"));
    let [stdout, stderr] = [usual.stdout, usual.stderr].map(|text| text.replace("parrot", "canary"));
    assert_eq!((&stdout, stderr.lines().collect()), (&logged.stdout, others));
    let keys = run(kmu(&[utf8(&config)]).env("RUST_LOG", "debug"), "listUsers\n").stderr;
    assert!(keys.contains("command{name=listUsers}") && keys.contains(utf8(&config)), "{keys}");
}

#[test]
fn no_tool_logs_a_word_that_a_script_takes_for_a_prompt() {
    let cluster = Cluster::activated(1);
    let _daemon = cluster.run();
    let config = cluster.path("passwords.cfg");
    fs::copy(cluster.config(), &config).unwrap();
    let applications = cluster.path("cloudhsm-pkcs11.cfg");
    let old = format!("loginHSM CO admin {CO_PASSWORD}\nchangePswd CO admin {CO_PASSWORD}\ny\n");
    let admin = format!("--username admin --role admin --password {CO_PASSWORD}");
    let new = format!("login {admin}\nuser change-password {admin}\n");

    for (mut tool, script, split) in [
        (console(&[utf8(&config)]), &*old, r"operation=ChangePass\word"),
        (kmu(&[utf8(&config)]), "", r"pass\words.cfg"),
        (cli(&["interactive", "--config", utf8(&applications)]), &new, r"{name=user change-pass\word}"),
    ] {
        let log = run(tool.env("RUST_LOG", "debug"), script).with_code(0).stderr;
        assert!(log.contains(split) && !log.to_lowercase().contains("password"), "{log}");
    }
}

#[test]
fn the_log_file_of_cloudhsm_cli_names_the_command_and_no_argument() {
    let cluster = Cluster::activated(1);
    let _daemon = cluster.run();
    let config = cluster.path("cloudhsm-pkcs11.cfg");
    let mut settings: Value = serde_json::from_slice(&fs::read(&config).unwrap()).unwrap();
    let logs = tempfile::tempdir().unwrap();
    settings["logging"] =
        json!({ "log_type": "file", "log_file": logs.path().join("log"), "log_level": "debug" });
    fs::write(&config, settings.to_string()).unwrap();

    let mut tool = cli(&["--config", utf8(&config)]);
    tool.args("user change-password --username admin --role admin --password canary12".split(' '));
    run(tool.env("CLOUDHSM_ROLE", "admin").env("CLOUDHSM_PIN", format!("admin:{CO_PASSWORD}")), "")
        .with_code(0);

    let files = fs::read_dir(&logs).unwrap();
    let log: String = files.map(|file| fs::read_to_string(file.unwrap().path()).unwrap()).collect();
    assert!(log.contains("command{name=user change-password}") && log.contains("=ChangePassword"), "{log}");
    assert!(!["canary", "admin", "reconnecting"].iter().any(|word| log.contains(word)), "{log}");
}

#[test]
fn a_connection_without_authentication_is_logged_as_limited() {
    let cluster = Cluster::new(1);
    let _daemon = cluster.run();
    fs::copy(Cluster::new(1).path("customerCA.crt"), cluster.path("customerCA.crt")).unwrap();

    let log = run(console(&[utf8(&cluster.config())]).env("RUST_LOG", "debug"), "").stderr;
    let connections: String = log.lines().filter(|line| line.contains(": connection ")).collect();
    assert!(connections.contains("outcome=limited") && !connections.contains("outcome=ok"), "{log}");
}

#[test]
fn hsmd_prints_a_fatal_error_once_under_every_filter() {
    for filter in ["", "off", "error", "myapp=debug"] {
        let failed = run(hsmd(&["--log-format", "json", "run", "absent"]).env("RUST_LOG", filter), "");
        let line: Value = serde_json::from_str(&failed.with_code(1).stderr).unwrap();
        assert!(line["level"] == "ERROR" && line["message"].to_string().contains("absent"), "{line}");
    }
}
