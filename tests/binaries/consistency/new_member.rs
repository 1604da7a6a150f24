//! A change never passes over a member that has joined since the session started without saying so.

use std::fs;

use testutils::cluster::{CO_PASSWORD, Cluster, edit_servers};
use testutils::process::{Process, cli, console, hsmd, run, utf8};

fn with_officers() -> (Cluster, Process) {
    let cluster = Cluster::activated(2);
    let daemon = cluster.run();
    let officers = "createUser CO carol officer456\ny\ncreateUser CO dave officer456\ny\n";
    cluster.play(&format!("loginHSM CO admin {CO_PASSWORD}\n{officers}")).with_code(0);
    (cluster, daemon)
}

fn add_member(cluster: &Cluster) {
    run(&mut hsmd(&["cluster", "add-member", "--dir", utf8(&cluster.path(""))]), "").with_code(0);
}

#[test]
fn the_console_warns_of_a_new_member_and_keeps_its_exit_code() {
    let (cluster, _daemon) = with_officers();
    let before = fs::read(cluster.config()).unwrap();
    let mut session = cluster.logged_in();
    session.command("deleteUser CO dave");
    add_member(&cluster);
    let _member = cluster.run_hsm(2);
    assert_eq!(session.command("deleteUser CO carol").matches("deleteUser success").count(), 2);
    let warning = format!(
        "deleteUser was not done on {}:{}, a new member of the cluster of server 0; start the console with --all-members, \
         and repeat the command on that server\n",
        cluster.address(2),
        cluster.port
    );
    assert_eq!(session.end().with_code(0).stderr, warning);

    fs::write(cluster.config(), before).unwrap();
    let repair =
        format!("loginHSM CO admin {CO_PASSWORD}\nserver 2\ndeleteUser CO carol\nexit\ncompareHSM\n");
    run(&mut console(&[utf8(&cluster.config()), "--all-members"]), &repair).with_code(0);
}

#[test]
fn a_member_that_was_left_out_from_the_start_is_not_named_again() {
    let (cluster, _daemon) = with_officers();
    let delete =
        |name: &str| cluster.play(&format!("loginHSM CO admin {CO_PASSWORD}\ndeleteUser CO {name}\n"));
    edit_servers(&cluster, |servers| servers[1]["enable"] = "no".into());
    assert_eq!(delete("carol").with_code(0).stderr, "");
    edit_servers(&cluster, |servers| servers.truncate(1));
    assert_eq!(delete("dave").with_code(0).stderr.lines().count(), 1);
}

#[test]
fn the_cli_reaches_a_new_member_or_fails() {
    let (cluster, _daemon) = with_officers();
    let mut session =
        Process::start(&mut cli(&["interactive", "--config", utf8(&cluster.path("cloudhsm-pkcs11.cfg"))]));
    let mut succeeds = |line: &str| {
        session.send(&format!("{line}\n"));
        session.wait_for("\n}\n").contains("\"error_code\": 0")
    };
    assert!(succeeds(&format!("login --username admin --role admin --password {CO_PASSWORD}")));
    add_member(&cluster);
    assert!(!succeeds("user delete --username carol --role admin"), "the new member is not running");
    let _member = cluster.run_hsm(2);
    assert!(succeeds("user delete --username carol --role admin"));
    let users = cluster.play("listUsers\n").with_code(0).stdout;
    assert_eq!([users.matches("carol").count(), users.matches("dave").count()], [0, 3], "{users}");
}

/// Each script makes requests for its diagnostics. The fault must strike the request that it would without them.
#[test]
fn requests_for_warnings_do_not_count_toward_a_fault() {
    let start = "loginHSM PRECO admin password\nchangePswd PRECO admin officer123\ncreateUser CU alice crypto123\n\
        #! tool key_mgmt_util\nloginHSM -u CU -s alice -p crypto123\ngenSymKey -t 31 -s 32 -l first\n\
        #! tool cloudhsm_mgmt_util\n#! clone 1\nloginHSM CO admin officer123\nserver 0\nchangePswd CU alice crypto456\n";
    for (line, requests) in [("createUser CU bob crypto123", 2), ("syncKey 6 1", 1)] {
        let script =
            format!("{start}#! server 0 dies after {}\n{line}\nlistUsers\nlistUsers\n", requests + 1);
        let output = run(&mut console(&["--dev", "1", "--yes"]), &script).stdout;
        let counts =
            [output.matches("Users on server 0").count(), output.matches("listUsers failed:").count()];
        assert_eq!(counts, [1, 1], "{output}");
    }
}
