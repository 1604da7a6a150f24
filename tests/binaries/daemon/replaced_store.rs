//! An HSM whose store has been deleted or replaced acknowledges no change, because a restart would lose it.

use std::fs;

use testutils::cluster::{CO_PASSWORD, Cluster, PASSWORD, listed_users};
use testutils::process::{Process, hsmd, utf8, wait_until};

use super::clone::beside;
use super::start::start;
use super::storage_failures::{limit_file_size, start_ignoring_sigxfsz};

const REFUSAL: &str = "The change could not be stored, try again when the HSM's disk has space";
const CAUSE: &str = "the store has been deleted or replaced";

fn login_and_create_dave() -> String {
    format!("loginHSM CO admin {CO_PASSWORD}\ncreateUser CU dave davepass1\ny\n")
}

/// The first attempt lets the HSM notice the deletion. The second would succeed if the HSM then opened another store.
#[track_caller]
fn assert_refuses_changes(console: &mut Process) {
    for _ in 0..2 {
        let printed = console.command("createUser CU dave davepass1\ny\nA");
        assert!(printed.contains(REFUSAL), "{printed}");
    }
    assert_eq!(listed_users(&console.command("listUsers")), [["1 CO admin", "2 AU app_user"]]);
}

#[test]
fn a_snapshot_that_is_unpacked_over_a_running_cluster_takes_changes_only_after_a_restart() {
    let cluster = Cluster::activated(2);
    beside(&cluster, "cp -a cluster snapshot").with_code(0);
    start(&cluster);

    // This is what rsync does. With tar, a store is missing for a moment, in which its daemon might end.
    beside(&cluster, "for hsm in hsm0 hsm1; do mv snapshot/$hsm/* cluster/$hsm; done").with_code(0);

    let refused = cluster.play(&login_and_create_dave()).with_code(1);
    assert!(refused.stdout.contains(REFUSAL) && !refused.stdout.contains("success"), "{}", refused.stdout);
    assert!(refused.stderr.contains("The HSM's log usually has the cause"), "{}", refused.stderr);
    let log = fs::read_to_string(cluster.path("hsm1/hsmd.log")).unwrap();
    assert!(
        log.contains(CAUSE) && log.contains("restart") && log.contains("stop the whole cluster"),
        "{log}"
    );

    for commands in [&login_and_create_dave(), "loginHSM CU dave davepass1\n"] {
        beside(&cluster, "hsmd stop cluster; hsmd start cluster").with_code(0);
        cluster.play(commands).with_code(0);
    }
}

#[test]
fn a_foreground_hsm_refuses_changes_and_leaves_the_file_at_its_path_alone() {
    for (deletion, afterwards) in [
        ("tar -xf snapshot.tar", "true"),
        ("rm -r cluster; tar -xf snapshot.tar", "true"),
        ("rm -r cluster/hsm0", "tar -xf snapshot.tar"),
        // In these cases, the open file still has a name.
        ("mv cluster/hsm0/hsm.redb old; tar -xf snapshot.tar", "true"),
        ("ln cluster/hsm0/hsm.redb link; tar -xf snapshot.tar", "true"),
        ("ln cluster/hsm0/hsm.redb link; rm -r cluster; tar -xf snapshot.tar", "true"),
    ] {
        let cluster = Cluster::activated(1);
        let snapshot = fs::read(cluster.path("hsm0/hsm.redb")).unwrap();
        beside(&cluster, "tar -cf snapshot.tar cluster").with_code(0);
        let daemon = cluster.run();
        let mut console = cluster.logged_in();

        for line in [deletion, afterwards] {
            beside(&cluster, line).with_code(0);
            assert_refuses_changes(&mut console);
        }

        daemon.signal("-TERM");
        assert_eq!(daemon.end().with_code(0).stderr.matches(CAUSE).count(), 1, "{deletion}");
        assert!(fs::read(cluster.path("hsm0/hsm.redb")).unwrap() == snapshot, "{deletion}");
    }
}

#[test]
fn a_store_that_has_made_way_for_another_file_has_every_acknowledged_change() {
    let cluster = Cluster::activated(1);
    beside(&cluster, "cp -a cluster/hsm0/hsm.redb saved").with_code(0);
    start(&cluster);
    let login = "loginHSM CU dave davepass1\n";
    cluster.play(&login_and_create_dave()).with_code(0);

    for line in
        ["mv cluster/hsm0/hsm.redb old; cp -a saved cluster/hsm0/hsm.redb", "mv old cluster/hsm0/hsm.redb"]
    {
        beside(&cluster, line).with_code(0);
        assert!(cluster.play(login).with_code(1).stdout.contains(REFUSAL));
        let status = beside(&cluster, "hsmd status cluster").with_code(3).stdout;
        assert!(status.contains("deleted or replaced"), "{status}");
    }

    beside(&cluster, "hsmd stop cluster; hsmd start cluster").with_code(0);
    cluster.play(login).with_code(0);
}

#[test]
fn users_keys_and_the_audit_log_can_be_rescued() {
    let mut cluster = Cluster::populated(1);
    let audit_log = beside(&cluster, "hsmd audit cluster").with_code(0).stdout;
    let login = format!("loginHSM CU alice {PASSWORD}\n");

    fs::remove_file(cluster.path("hsm0/hsm.redb")).unwrap();
    cluster.play(&login).with_code(1);

    assert_eq!(beside(&cluster, "hsmd audit cluster").with_code(0).stdout, audit_log);
    beside(&cluster, "hsmd backup cluster rescued").with_code(0);
    cluster.stop(0);
    beside(&cluster, "rm -r cluster; hsmd restore cluster rescued; hsmd start cluster").with_code(0);
    cluster.play(&format!("{login}getKeyInfo 6\n")).with_code(0);
}

#[test]
fn the_commands_of_hsmd_change_nothing_either() {
    for change in ["hsmd unlock cluster CO admin", "hsmd audit prune cluster/hsm0 exported"] {
        let cluster = Cluster::activated(1);
        let daemon = cluster.run();
        beside(&cluster, "hsmd audit export cluster/hsm0 exported; rm cluster/hsm0/hsm.redb").with_code(0);

        for _ in 0..2 {
            beside(&cluster, change).with_code(1);
        }
        daemon.wait_for_log(CAUSE);
    }
}

#[test]
fn the_recovery_from_a_full_disk_does_not_take_a_replacement() {
    let cluster = Cluster::activated(1);
    beside(&cluster, "tar -cf snapshot.tar cluster").with_code(0);
    let daemon = start_ignoring_sigxfsz(&["run", utf8(&cluster.path(""))]);
    let mut console = cluster.logged_in();
    limit_file_size(&daemon, Some(0));
    assert_refuses_changes(&mut console);
    wait_until(|| beside(&cluster, "hsmd audit cluster").code == Some(0));

    beside(&cluster, "tar -xf snapshot.tar").with_code(0);
    limit_file_size(&daemon, None);

    assert_refuses_changes(&mut console);
    daemon.wait_for_log(CAUSE);
}

#[test]
fn a_store_that_still_has_a_name_keeps_its_changes() {
    let cluster = Cluster::activated(1);
    let daemon = cluster.run();
    let mut console = cluster.logged_in();
    let steps = [
        "mv cluster moved; mkdir cluster",
        "touch moved/hsm0/hsm.redb; chmod 400 moved/hsm0/hsm.redb",
        "ln moved/hsm0/hsm.redb link",
        "rm moved/hsm0/hsm.redb",
        "chmod 600 link; mv link moved/hsm0/hsm.redb; mv -T moved cluster",
    ];

    for (number, step) in steps.iter().enumerate() {
        beside(&cluster, step).with_code(0);
        console.command(&format!("createUser CU user{number} crypto123\ny\nA"));
    }

    daemon.kill();
    let _daemon = cluster.run();
    assert_eq!(listed_users(&cluster.play("listUsers\n").stdout)[0].len(), 2 + steps.len());
}

#[test]
fn a_test_cluster_needs_no_name_for_its_stores() {
    let script = r#"rm "${CLOUDHSM_CLUSTER_DIR:?}"/hsm*/hsm.redb; "$0" "$CLOUDHSM_CONSOLE_CONFIG""#;
    let console = env!("CARGO_BIN_EXE_cloudhsm_mgmt_util");
    let mut exec = Process::start(&mut hsmd(&["exec", "--", "sh", "-ec", script, console]));

    exec.send(&login_and_create_dave().replace(CO_PASSWORD, PASSWORD));

    assert_eq!(exec.end().with_code(0).stdout.matches("createUser success").count(), 2);
}
