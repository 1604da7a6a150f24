//! A rehearsal prints what the real run then prints, and ends with its exit code.

use testutils::cluster::Cluster;
use testutils::process::{Process, hsmd, utf8};
use testutils::random::{SeededRandom, seed};

use super::random::replicating_cluster;
use super::{ALICE, CONSOLE, KMU_ALICE, OFFICER, changes, feed};
use crate::daemon::clone::change_keys_on;

/// Rehearses a script, runs it for real, and returns the rehearsal's standard error.
fn assert_predicted(cluster: &Cluster, tool: &str, script: &str) -> String {
    let rehearsed = feed(cluster, &format!("{tool} --rehearse"), script);
    let real = feed(cluster, tool, script);
    assert_eq!((rehearsed.code, &rehearsed.stdout), (real.code, &real.stdout), "{script}");
    assert!(rehearsed.stderr.contains(&real.stderr), "{script}\n{}\n{}", rehearsed.stderr, real.stderr);
    rehearsed.stderr
}

#[test]
fn random_scripts_are_predicted_and_so_are_their_users() {
    let cluster = Cluster::populated(3);
    let mut random = SeededRandom::new(seed(), "rehearsals");
    let mut users = listed_users(&cluster);
    for round in 0..8 {
        // Random lines may all fail once the servers differ, so the first line always changes the users.
        let mut script = ["createUser CU frank password1\n", "deleteUser CU frank\n"][round % 2].to_owned();
        script.extend((0..8).map(|_| console_line(&mut random)));
        let log =
            assert_predicted(&cluster, "cloudhsm_mgmt_util cluster --yes", &format!("{OFFICER}{script}"));
        for change in changes(&log).iter().filter(|line| !line.contains("only on") || line.contains(" 0")) {
            match change.split([' ', '(']).filter(|word| !word.is_empty()).collect::<Vec<_>>()[..] {
                ["DELETE", "user", name, ..] => users.retain(|user| user != name),
                ["create", "user", name, ..] => users.push(name.to_owned()),
                _ => {}
            }
        }
        users.sort();
        assert_eq!(users, listed_users(&cluster), "{script}\n{log}");

        let script: String = (0..6).map(|_| key_line(&mut random)).collect();
        assert_predicted(&cluster, "key_mgmt_util cluster", &format!("{KMU_ALICE}{script}"));
    }
}

/// Returns the sorted names of the users of server 0.
fn listed_users(cluster: &Cluster) -> Vec<String> {
    let rows = testutils::cluster::listed_users(&cluster.play("listUsers\n").stdout).remove(0);
    let mut users: Vec<_> = rows.iter().map(|row| row.rsplit(' ').next().unwrap().to_owned()).collect();
    users.sort();
    users
}

fn console_line(random: &mut SeededRandom) -> String {
    let user = ["bob", "dave", "erin"][random.below(3)];
    let key = 6 + random.below(4);
    match random.below(8) {
        0 | 1 => format!("createUser CU {user} password1\n"),
        2 => format!("deleteUser CU {user}\n"),
        3 => format!("changePswd CU {user} password2\n"),
        4 => format!("logoutHSM\n{ALICE}shareKey {key} {user} {}\nlogoutHSM\n{OFFICER}", random.below(2)),
        5 => format!("findAllKeys {user} 0\n"),
        6 => format!("server {}\ncreateUser CU {user} password1\nexit\n", random.below(3)),
        _ => "listUsers\n".to_owned(),
    }
}

fn key_line(random: &mut SeededRandom) -> String {
    let key = random.below(4);
    match random.below(5) {
        0 | 1 => format!("genSymKey -t 31 -s 32 -l key{key}\n"),
        2 => format!("deleteKey -k key{key}\n"),
        3 => format!("getKeyInfo -k {}\n", 6 + key),
        _ => "findKey\n".to_owned(),
    }
}

#[test]
fn each_copy_has_the_drift_of_its_hsm_even_if_that_is_stopped() {
    let mut cluster = Cluster::populated(2);
    cluster.apply(&["loginHSM CO admin password1", "server 1", "createUser CU dave password1"]);
    change_keys_on(&cluster, 0, "genSymKey -t 31 -s 32 -l lonely");
    let script = format!("{OFFICER}listUsers\nfindAllKeys 0 0\ncompareHSM\n");
    let log = assert_predicted(&cluster, "cloudhsm_mgmt_util cluster", &script);
    assert_eq!(changes(&log), ["Afterwards, the servers would differ; compareHSM shows how."]);

    let real = feed(&cluster, "cloudhsm_mgmt_util cluster", &script).stdout;
    (0..2).for_each(|node| cluster.stop(node));
    assert_eq!(feed(&cluster, "cloudhsm_mgmt_util cluster --rehearse", &script).stdout, real);
}

#[test]
fn the_copy_of_a_stopped_member_is_down_until_a_fault_brings_it_back() {
    let mut cluster = Cluster::populated(2);
    cluster.stop(1);
    let script = format!("{OFFICER}createUser CU dave password1\n");

    let log = assert_predicted(&cluster, CONSOLE, &script);
    assert!(log.contains("Server 1 is stopped") && changes(&log).is_empty(), "{log}");

    let fault = "--fault 'server 1 is back'";
    for (line, first_line) in [
        (format!("{CONSOLE} --rehearse {fault}"), ""),
        (format!("{CONSOLE} --rehearse << END\n\n#! server 1 is back\n{script}END"), ""),
        (format!("{CONSOLE} --rehearse --allow-unreachable"), "help\n#! server 1 is back\n"),
        (
            format!("cat > script; {CONSOLE} --rehearse < script"),
            "# Restart it first.\n#! server 1 is back\n",
        ),
        (
            format!("cat > script; {CONSOLE} --rehearse -f script"),
            "#! options --rehearse\n#! server 1 is back\n",
        ),
    ] {
        let log = feed(&cluster, &line, &format!("{first_line}{script}")).with_code(0).stderr;
        assert_eq!(changes(&log), ["create  user dave(CU)"], "{line}");
    }
    let script = format!("{KMU_ALICE}deleteKey -k 6\n");
    let log =
        feed(&cluster, &format!("key_mgmt_util cluster --rehearse {fault}"), &script).with_code(0).stderr;
    assert_eq!(changes(&log), ["DELETE  key 6 \"first\" of alice"]);
}

#[test]
fn a_rehearsed_program_leaves_the_input_that_the_real_one_leaves() {
    let mut cluster = Cluster::populated(2);
    let assert_same = |cluster: &Cluster, tool: &str, arguments: &str| {
        let input = "#! server 0 is back\nlistUsers\n";
        let script = |option| format!("{tool} {option} {arguments} > /dev/null 2>&1; cat");
        for (before, after) in [("{", "; } < input"), ("cat input | { sleep 0.2;", "; }")] {
            let line = |option| format!("cat > input; {before} {}{after}", script(option));
            let left = ["--rehearse", ""].map(|option| feed(cluster, &line(option), input).stdout);
            assert_eq!(left, [input; 2], "{}", line(""));
        }
    };

    assert_same(&cluster, "key_mgmt_util cluster", "singlecmd listUsers");
    assert_same(&cluster, "cloudhsm-cli --config cluster", "user list");
    assert_same(&cluster, "cloudhsm_mgmt_util cluster", "-c listUsers");
    // A tool that does not start leaves its script to the next one.
    cluster.stop(1);
    let left = feed(&cluster, "cloudhsm_mgmt_util cluster --rehearse > /dev/null || cat", "listUsers\n");
    assert_eq!(left.stdout, "listUsers\n");
}

#[test]
fn a_rehearsed_command_reads_its_data_from_standard_input() {
    let cluster = Cluster::populated(1);
    let kmu = format!("singlecmd {}", KMU_ALICE.trim());
    let steps = format!(
        "set -e; key_mgmt_util cluster {kmu} genECCKeyPair -i 2 -l signer; echo data > data
        cat data | {{ sleep 0.2; key_mgmt_util cluster --rehearse {kmu} sign -k 8 -m 17 -f /dev/stdin -out /dev/fd/3; }} 3> signature
        key_mgmt_util cluster {kmu} verify -k 7 -m 17 -f data -s signature"
    );

    feed(&cluster, &steps, "").with_code(0);
}

#[test]
fn a_recording_can_bring_back_the_copy_of_a_stopped_member() {
    let mut cluster = Cluster::populated(2);
    cluster.stop(1);
    let line = |command: &str| {
        format!("PW=password1 cloudhsm_mgmt_util {command} --config cluster --yes --rehearse")
    };
    let script = "#! server 1 is back\nloginHSM CO admin -env PW\ncreateUser CU dave -env PW\n";

    feed(&cluster, &format!("{} > a.transcript", line("record")), script).with_code(0);

    for _ in 0..2 {
        let log = feed(&cluster, &line("check a.transcript"), "").with_code(0).stderr;
        assert_eq!(changes(&log), ["create  user dave(CU)"]);
    }
}

#[test]
fn a_login_that_the_script_does_not_first_close_fails_it_as_in_the_real_run() {
    let cluster = Cluster::populated(2);
    let mut application = cluster.at_prompt();
    application.command("loginHSM CU bob password1");
    let [delete, change, close] =
        ["deleteUser CU bob\n", "changePswd CU bob password2\n", "closeSessions CU bob\n"];

    for (lines, fails) in [
        (delete.to_owned(), true),
        (format!("{change}{close}"), true),
        ("changePswd CU alice password2\n".to_owned(), false),
        (format!("{close}{delete}"), false),
    ] {
        // The real run must not reach a `closeSessions` below its failure, which would end the login too early.
        let console = format!("{CONSOLE} --on-error stop --on-refusal abort");
        let script = format!("{OFFICER}{lines}");
        let log = assert_predicted(&cluster, &console, &script);
        assert_eq!(changes(&log).is_empty(), fails, "{log}");
    }
}

#[test]
fn the_report_has_what_replication_will_spread() {
    let cluster = replicating_cluster();
    feed(&cluster, CONSOLE, &format!("{ALICE}shareKey 6 bob 1\n")).with_code(0);
    let script = format!("{ALICE}server 0\nshareKey 6 bob 0\nsetAttribute 7 3 renamed\n");

    let log = feed(&cluster, &format!("{CONSOLE} --rehearse"), &script).stderr;

    assert_eq!(
        changes(&log),
        ["unshare key 6 \"first\" from bob", "change  key 7 \"renamed\": label was \"kek\""]
    );
}

#[test]
fn nothing_spreads_under_a_daemon_that_does_not_replicate() {
    let mut cluster = replicating_cluster();
    (0..3).for_each(|node| cluster.stop(node));
    let daemon = Process::start(&mut hsmd(&["run", utf8(&cluster.path("")), "--no-replication"]));
    daemon.wait_until_ready();

    let log =
        feed(&cluster, &format!("{CONSOLE} --rehearse"), &format!("{ALICE}server 0\nshareKey 6 bob 1\n"))
            .stderr;

    assert_eq!(changes(&log)[0], "share   key 6 \"first\" with bob (only on server 0)");
}

#[test]
fn a_deletion_below_a_failure_is_stopped_as_on_the_real_cluster() {
    let cluster = Cluster::populated(1);
    let script = format!("{KMU_ALICE}extractMaskedObject -o 6 -out missing/key\ndeleteKey -k 6\n");

    let log = assert_predicted(&cluster, "key_mgmt_util cluster", &script);

    assert!(log.contains("deleteKey failed: not run") && changes(&log).is_empty(), "{log}");
}

#[test]
fn a_backup_stands_for_its_cluster() {
    let cluster = Cluster::populated(2);
    let script = format!("{OFFICER}createUser CU dave password1\nfindAllKeys 0 0\n");
    feed(&cluster, "hsmd backup cluster saved", "").with_code(0);

    let rehearsed = feed(&cluster, "cloudhsm_mgmt_util saved --yes --rehearse", &script).with_code(0);

    assert_eq!(changes(&rehearsed.stderr), ["create  user dave(CU)"]);
    assert_eq!(feed(&cluster, "cloudhsm_mgmt_util cluster --yes", &script).stdout, rehearsed.stdout);
}

#[test]
fn a_cluster_and_its_clone_are_rehearsed_together() {
    let cluster = Cluster::populated(1);
    feed(&cluster, "hsmd cluster clone cluster west", "").with_code(0);
    cluster.generate_key("alice", "late");

    let script = format!("{OFFICER}server 0\nsyncKey late 1\n");
    let log = feed(&cluster, "cloudhsm_mgmt_util cluster west --yes --rehearse", &script).with_code(0).stderr;

    assert_eq!(changes(&log), ["create  key 7 \"late\" of alice (only on server 1)"]);
}
