//! After `rsync --delete`, a running HSM has neither its store nor its control socket. It looks stopped, but its process
//! may have the last copy of some keys.

use std::fs;

use testutils::cluster::{CO_PASSWORD, Cluster, unused_net};
use testutils::process::{Process, inspectable_hsmd, quoted, utf8};

use super::clone::beside;
use super::start::start;
use crate::hints::followed_hints::between;

const WARNING: &str = "stopped, but the address is in use";

/// Does to one HSM what `rsync -a --delete snapshot/ cluster/` does.
fn put_snapshot_back(cluster: &Cluster, hsm: &str) {
    let script =
        format!("cp -a snapshot/{hsm} new; mv new/* cluster/{hsm}; rm -r new cluster/{hsm}/control.sock");
    beside(cluster, &script).with_code(0);
}

#[test]
fn stop_and_backup_warn_once_of_the_hsms_that_they_cannot_reach() {
    let cluster = Cluster::activated(3);
    beside(&cluster, "cp -a cluster snapshot").with_code(0);
    start(&cluster);
    put_snapshot_back(&cluster, "hsm0");
    put_snapshot_back(&cluster, "hsm2");

    for (command, named) in [
        ("hsmd backup cluster all", "cluster/hsm0, cluster/hsm2"),
        ("hsmd backup cluster/hsm2 one", "cluster/hsm2"),
        ("hsmd stop cluster/hsm0", "cluster/hsm0"),
        ("hsmd stop cluster", "cluster/hsm0, cluster/hsm2"),
    ] {
        let ended = beside(&cluster, command).with_code(0);

        assert!(ended.stderr.starts_with(&format!("hsmd: warning: {named}: {WARNING}")), "{}", ended.stderr);
        assert_eq!(ended.stderr.matches("warning").count(), 1, "{}", ended.stderr);
        assert!(!ended.stdout.contains("warning"), "{}", ended.stdout);
    }
}

#[test]
fn stop_does_not_call_an_hsm_stopped_that_has_lost_only_its_socket() {
    let cluster = Cluster::new(2);
    let _daemon = cluster.run();

    let log = beside(&cluster, "rm cluster/*/control.sock; hsmd stop cluster").with_code(1).stderr;

    assert!(!log.contains(WARNING), "{log}");
    assert_eq!(log.matches("rescue").count(), 1, "{log}");
}

#[test]
fn stop_names_the_rescue_before_it_advises_killing_a_shared_process() {
    let cluster = Cluster::new(2);
    let _daemon = cluster.run();
    let script = "mkdir moved; mv cluster/* moved; rm moved/hsm1/control.sock; hsmd stop moved";

    let log = beside(&cluster, script).with_code(1).stderr;

    assert!(between(&log, "hsmd: ", "`kill").contains("rescue"), "{log}");
}

#[test]
fn hsms_that_run_or_have_just_stopped_get_no_warning() {
    let cluster = Cluster::activated(2);
    let _daemon = cluster.run();
    let script = "hsmd backup cluster a; hsmd stop cluster; hsmd stop cluster; hsmd backup cluster b
        hsmd start cluster; hsmd stop cluster/hsm0; hsmd backup cluster c; hsmd stop cluster";
    assert_eq!(beside(&cluster, script).with_code(0).stderr, "");
}

#[test]
fn the_steps_that_the_warning_names_rescue_a_later_user_and_key() {
    let cluster = Cluster::activated(1);
    beside(&cluster, "cp -a cluster snapshot").with_code(0);
    let Some(mut command) = inspectable_hsmd(&["run", utf8(&cluster.path(""))]) else { return };
    let daemon = Process::start(&mut command);
    daemon.wait_until_ready();
    cluster.play(&format!("loginHSM CO admin {CO_PASSWORD}\ncreateUser CU dave davepass1\ny\n")).with_code(0);
    let as_dave = "key_mgmt_util cluster singlecmd loginHSM -u CU -s dave -p davepass1";
    beside(&cluster, &format!("{as_dave} genSymKey -t 31 -s 32 -l later")).with_code(0);
    put_snapshot_back(&cluster, "hsm0");

    let warning = beside(&cluster, "hsmd stop cluster").with_code(0).stderr;
    let manual = fs::read_to_string("docs/hsms/repairs.md").unwrap();
    let steps = between(&manual, &format!("## {}\n", between(&warning, "\"", "\"")), "\n## ");
    let (before_kill, _) = steps.split_once("`kill").unwrap();
    let follow = |start: &str, number: &str| {
        let command = format!("{start}{}", between(before_kill, &format!("`{start}"), "`"));
        let command = command.replace("SNAPSHOT", "snapshot").replace("PID", &daemon.id().to_string());
        beside(&cluster, &command.replace("NUMBER", number)).with_code(0).stdout
    };
    follow("cp -a", "");
    let listing = follow("ls -l", "");
    let (entry, _) = listing.split_once(" -> ").unwrap();
    follow("cp /proc", entry.rsplit(' ').next().unwrap());
    follow("hsmd backup rescue", "");
    daemon.kill();

    beside(&cluster, "mv cluster old; hsmd restore cluster FILE; hsmd start cluster").with_code(0);
    beside(&cluster, &format!("{as_dave} getKeyInfo -k 6")).with_code(0);
}

#[test]
fn advice_to_stop_a_cluster_first_names_the_loss_and_the_rescue() {
    let cluster = Cluster::activated(1);
    beside(&cluster, "cp -a cluster snapshot; hsmd backup cluster FILE").with_code(0);
    let _daemon = cluster.run();
    cluster.play(&format!("loginHSM CO admin {CO_PASSWORD}\ncreateUser CU dave davepass1\ny\n")).with_code(0);
    put_snapshot_back(&cluster, "hsm0");

    let login = format!("cloudhsm_mgmt_util cluster -c 'loginHSM CO admin {CO_PASSWORD}'");
    for (command, harmful) in [
        ("hsmd start cluster", "stop it"),
        ("hsmd restore cluster FILE", "stop it"),
        ("hsmd restore new FILE", "stop it"),
        (&login, "manual's"),
        ("echo loginHSM -u CU -s dave -p davepass1 | key_mgmt_util cluster", "manual's"),
        ("hsmd run cluster", "stop it"),
    ] {
        let log = beside(&cluster, command).with_code(1).stderr;

        let (before, _) = log.split_once(harmful).unwrap();
        assert!(before.contains("latest users and keys") && before.contains("rescue them"), "{log}");
        assert!(log.contains("repairs.md"), "{log}");
    }
}

#[test]
fn restore_names_the_rescue_only_if_an_hsm_may_run_without_its_store() {
    let cluster = Cluster::new(2);
    for (step, may_run) in [
        ("hsmd backup cluster FILE", false),
        ("hsmd start cluster/hsm1", false),
        ("hsmd start cluster", false),
        ("cp -a cluster/hsm1/hsm.redb new; mv new cluster/hsm1/hsm.redb", true),
        ("hsmd stop cluster", false),
        (
            "cp -a cluster snapshot; hsmd start snapshot/hsm1; sed -i /listen/s/127/192/ cluster/*/hsmd.json",
            true,
        ),
        ("hsmd stop snapshot", false),
        ("echo damaged >cluster/hsm1/hsmd.json", true),
        ("rm -r cluster/hsm1", true),
    ] {
        beside(&cluster, step).with_code(0);
        let log = beside(&cluster, "hsmd restore cluster FILE").with_code(1).stderr;
        assert_eq!(log.contains("rescue"), may_run, "{step}: {log}");
    }
}

#[test]
fn restore_names_the_rescue_if_only_the_lock_shows_that_an_hsm_runs() {
    let [cluster, other] = [Cluster::new(1), Cluster::new(1)];
    beside(&cluster, &format!("hsmd backup {} FILE", quoted(other.path("")))).with_code(0);
    let _daemon = cluster.run();
    fs::remove_file(cluster.path("hsm0/control.sock")).unwrap();
    for file in ["hsm0/hsmd.json", "cloudhsm_mgmt_util.cfg"] {
        fs::copy(other.path(file), cluster.path(file)).unwrap();
    }

    let log = beside(&cluster, "hsmd restore cluster FILE").with_code(1).stderr;

    assert!(between(&log, "not restored", "stop it").contains("rescue"), "{log}");
}

#[test]
fn the_rescue_is_named_once_any_store_has_been_replaced_or_overwritten() {
    for damage in [
        "cp -a snapshot/hsm0/hsm.redb new; mv new cluster/hsm0/hsm.redb",
        "cp -a snapshot/hsm0/hsm.redb cluster/hsm0",
    ] {
        let cluster = Cluster::activated(2);
        beside(&cluster, "cp -a cluster snapshot; hsmd backup cluster FILE").with_code(0);
        let _daemon = cluster.run();
        cluster
            .play(&format!("loginHSM CO admin {CO_PASSWORD}\ncreateUser CU dave davepass1\ny\n"))
            .with_code(0);

        for (step, is_in_doubt) in [("true", false), (damage, true)] {
            beside(&cluster, step).with_code(0);
            for command in ["hsmd cluster remove-member cluster hsm1", "hsmd restore cluster FILE"] {
                let log = beside(&cluster, command).with_code(1).stderr;
                assert!(log.contains("stop it"), "{log}");
                assert_eq!(log.contains("rescue"), is_in_doubt, "{step}: {log}");
            }
        }
    }
}

#[test]
fn a_store_with_a_longer_but_different_history_is_not_taken_for_the_running_one() {
    let cluster = Cluster::activated(1);
    let login = format!("cloudhsm_mgmt_util cluster -c 'loginHSM CO admin {CO_PASSWORD}'");
    let script = format!(
        "cp -a cluster early; hsmd start cluster; for _ in 1 2 3 4 5 6; do {login}; done; hsmd stop cluster
        hsmd backup cluster FILE; mv cluster late; mv early cluster"
    );
    beside(&cluster, &script).with_code(0);
    let _daemon = cluster.run();
    cluster.play(&format!("loginHSM CO admin {CO_PASSWORD}\ncreateUser CU dave davepass1\ny\n")).with_code(0);

    let log =
        beside(&cluster, "cp late/hsm0/hsm.redb cluster/hsm0; hsmd restore cluster FILE").with_code(1).stderr;

    assert!(between(&log, "not restored", "stop it").contains("rescue"), "{log}");
}

#[test]
fn the_keys_of_an_hsm_without_its_master_key_are_rescued_as_the_manual_says() {
    let cluster = Cluster::activated(1);
    let other = Cluster::new(1);
    let daemon = cluster.run();
    let officer = format!("loginHSM CO admin {CO_PASSWORD}\n");
    cluster.play(&format!("{officer}createUser CU leaver davepass1\ny\n")).with_code(0);
    beside(&cluster, "hsmd backup cluster FILE; cp -a cluster/hsm0/master.key saved").with_code(0);
    cluster.play(&format!("{officer}createUser CU dave davepass1\ny\ndeleteUser CU leaver\n")).with_code(0);
    let as_dave = "key_mgmt_util cluster singlecmd loginHSM -u CU -s dave -p davepass1";
    beside(&cluster, &format!("{as_dave} genSymKey -t 31 -s 32 -l later")).with_code(0);

    for (step, is_in_doubt) in [
        (&*format!("cp {} cluster/hsm0", quoted(other.path("hsm0/master.key"))), true),
        ("cp saved cluster/hsm0/master.key", false),
        ("rm cluster/hsm0/master.key", true),
    ] {
        let log = beside(&cluster, &format!("{step}; hsmd restore cluster FILE")).with_code(1).stderr;
        assert_eq!(between(&log, "not restored", "stop it").contains("rescue"), is_in_doubt, "{step}: {log}");
    }

    // Only the clone's addresses are this test's own.
    let (net, port) = unused_net();
    let manual = fs::read_to_string("docs/hsms/repairs.md").unwrap();
    let steps = between(&manual, "back that clone up:\n\n", "\n\n")
        .replace("DIR", "--yes cluster")
        .replace("-hpswd", CO_PASSWORD)
        .replace("FILE", &format!("FILE --net {net}.0 --port {port}"));
    let rescued = beside(&cluster, &format!("trap 'hsmd stop rescue' EXIT\n{steps}")).with_code(0).stdout;
    assert!(rescued.contains("to delete: User leaver(CU)"), "{rescued}");
    daemon.kill();

    beside(&cluster, "mv cluster old; hsmd restore cluster RESCUED; hsmd start cluster").with_code(0);
    beside(&cluster, &format!("trap 'hsmd stop cluster' EXIT; {as_dave} getKeyInfo -k 6")).with_code(0);
}

#[test]
fn a_member_that_runs_without_its_socket_is_not_removed() {
    let cluster = Cluster::new(2);
    let _daemon = cluster.run();
    let log = beside(&cluster, "rm cluster/hsm1/control.sock; hsmd cluster remove-member cluster hsm1")
        .with_code(1)
        .stderr;
    assert!(log.contains("this HSM is running"), "{log}");
}
