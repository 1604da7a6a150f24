//! `RUST_LOG=debug` shows connections, commands and requests, but nothing that they contain.

use testutils::cluster::{CO_PASSWORD, Cluster};
use testutils::process::{console, kmu, run, utf8};

#[test]
fn the_log_names_each_step_and_no_argument() {
    let cluster = Cluster::activated(2);
    let _first = cluster.run_hsm(0);
    let config = cluster.config();
    let script = format!(
        "loginHSM CO admin {CO_PASSWORD}\nlistUsers\ncreateU CU canary canary123\ny\ndeleteUser CU canary\n\
         deleteUser CU canary2\nB\ncanary\n"
    );
    let play = |level| run(console(&[utf8(&config), "--allow-unreachable"]).env("RUST_LOG", level), &script);
    let logged = play("trace");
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
    let usual = play("info");
    assert_eq!((&usual.stdout, usual.stderr.lines().collect()), (&logged.stdout, others));
    let keys = run(kmu(&[utf8(&config)]).env("RUST_LOG", "debug"), "listUsers\n").stderr;
    assert!(keys.contains("command{name=listUsers}") && keys.contains(utf8(&config)), "{keys}");
}
