//! `backup`, `status`, `unlock` and `audit` take a cluster's directory, even if part of the cluster is broken.

use serde_json::Value;
use testutils::cluster::Cluster;
use testutils::slot::unused_ports;
use testutils::socket::listen;

use super::clone::beside;
use crate::hints::followed_hints::between;

const LOGIN: &str = "loginHSM CO admin password1";

/// Backs up the cluster. Returns the chosen member, what the backup has, and standard error.
#[track_caller]
pub(super) fn back_up(cluster: &Cluster, code: i32) -> [String; 3] {
    let ended = beside(cluster, "rm -f backup; hsmd backup cluster backup").with_code(code);
    let checked = beside(cluster, "hsmd check-backup backup").with_code(0).stdout;
    [between(&ended.stdout, "backup of cluster/", "\n"), between(&checked, ", ", "\n"), &ended.stderr]
        .map(str::to_owned)
}

/// Returns the rows that `hsmd status` prints, with single blanks.
#[track_caller]
fn status(home: &Cluster, directory: &str, code: i32) -> Vec<String> {
    let table = beside(home, &format!("hsmd status {directory}")).with_code(code).stdout;
    table.lines().skip(1).map(|row| row.split_whitespace().collect::<Vec<_>>().join(" ")).collect()
}

#[test]
fn a_backup_prefers_a_running_member() {
    let mut cluster = Cluster::populated(2);
    assert_eq!(back_up(&cluster, 0), ["hsm0", "5 users, 1 key", ""]);
    cluster.stop(0);
    assert_eq!(back_up(&cluster, 0), ["hsm1", "5 users, 1 key", ""]);
}

#[test]
fn a_backup_is_that_of_the_least_damaged_member() {
    let mut cluster = Cluster::populated(2);
    cluster.stop(1);
    beside(&cluster, "cp cluster/hsm1/master.key cluster/hsm0").with_code(0);
    let [chosen, _, log] = back_up(&cluster, 1);
    assert!(chosen == "hsm1" && log.contains("cluster/hsm0: the HSM's hsm.redb has keys"), "{log}");

    let ended = beside(&cluster, "echo > cluster/hsm1/cluster.crt; hsmd backup cluster second").with_code(1);
    assert!(ended.stdout.contains("backup of cluster/hsm1") && ended.stderr.contains("needs a repair"));

    let log = beside(&cluster, "rm cluster/hsm?/master.key; hsmd backup cluster third").with_code(1).stderr;
    assert!(log.contains("no backup was written"), "{log}");
}

#[test]
fn a_broken_member_is_named_and_the_others_are_served() {
    for (damage, broken, state) in [
        ("rm -r cluster/hsm0", 0, "missing"),
        ("rm -r cluster/hsm2", 2, "missing"),
        ("echo > cluster/hsm0/hsmd.json", 0, "stopped, but its settings are damaged"),
        (
            "hsmd cluster clone cluster dr; rm -r cluster/hsm0; mv dr/hsm0 cluster",
            0,
            "replaced by another cluster's HSM",
        ),
    ] {
        let cluster = Cluster::new(3);
        beside(&cluster, damage).with_code(0);
        let name = format!("hsm{broken}");

        let row = format!("{name} {broken} {}:{} {state}", cluster.address(broken), cluster.port);
        assert_eq!(status(&cluster, "cluster", 1)[broken as usize], row);
        let [chosen, _, log] = back_up(&cluster, 1);
        assert!(chosen != name && log.contains(&name), "{damage}: {log}");
        for (command, line) in [("audit cluster", "HSM : "), ("unlock cluster PRECO admin", "Unlocked")] {
            let ended = beside(&cluster, &format!("hsmd {command}")).with_code(1);
            assert_eq!(ended.stdout.matches(line).count(), 2, "{damage}: {}", ended.stdout);
            assert!(
                ended.stderr.contains(&name) && !ended.stdout.contains(&name),
                "{damage}: {}",
                ended.stderr
            );
        }
    }
}

#[test]
fn a_running_member_is_unlocked_despite_damaged_settings() {
    let cluster = Cluster::running(2);
    let ended =
        beside(&cluster, "echo > cluster/hsm0/hsmd.json; hsmd unlock cluster PRECO admin").with_code(1);
    assert_eq!(ended.stdout.matches("Unlocked").count(), 2, "{}", ended.stderr);
}

#[test]
fn a_copied_directory_does_not_make_another_member_seem_missing() {
    let cluster = Cluster::new(3);
    beside(&cluster, "rm -r cluster/hsm1; cp -a cluster/hsm0 cluster/hsm1").with_code(0);
    assert_eq!(status(&cluster, "cluster", 1).len(), 3);
}

#[test]
fn the_status_tells_a_stopped_hsm_from_one_whose_address_is_taken() {
    let mut cluster = Cluster::running(2);
    let [first, second] = cluster.names();
    assert_eq!(
        status(&cluster, "cluster", 0),
        [format!("hsm0 0 {first}:2225 running"), format!("hsm1 1 {second}:2225 running")]
    );
    cluster.stop(1);
    assert_eq!(status(&cluster, "cluster/hsm1", 1), [format!("hsm1 1 {second}:2225 stopped")]);

    let port = unused_ports(3);
    let shared = format!(
        "hsmd cluster init shared --host localhost --port {port}; hsmd cluster remove-member shared hsm1"
    );
    beside(&cluster, &shared).with_code(0);
    let _other = listen(("127.0.0.1", port + 2));
    assert_eq!(
        status(&cluster, "shared", 1),
        [
            format!("hsm0 0 localhost:{port} stopped"),
            format!("hsm2 2 localhost:{} stopped, but its address is in use", port + 2)
        ]
    );
}

#[test]
fn the_status_of_a_test_cluster_has_the_addresses_that_its_clients_use() {
    let home = Cluster::new(1);
    let script = "hsmd cluster bundle $CLOUDHSM_CLUSTER_DIR out; hsmd status $CLOUDHSM_CLUSTER_DIR";
    let table = beside(&home, &format!("hsmd exec --nodes 2 -- sh -c '{script}'")).with_code(0).stdout;

    let config = beside(&home, "cat out/cloudhsm_mgmt_util.cfg").with_code(0).stdout;
    let config: Value = serde_json::from_str(&config).unwrap();
    for number in [0, 1] {
        let row = between(&table, &format!("\nhsm{number} "), "\n");
        assert!(row.contains(&format!(" 127.0.0.1:{} ", config["servers"][number]["port"])), "{table}");
    }
}

#[test]
fn the_first_advice_for_a_damaged_store_loses_nothing() {
    let mut cluster = Cluster::populated(2);
    cluster.stop(1);
    beside(&cluster, ": > cluster/hsm1/hsm.redb").with_code(0);
    let [.., log] = back_up(&cluster, 1);
    assert!(log.contains("with `hsmd cluster remove-member` and `add-member`; otherwise"), "{log}");

    let repair = "hsmd cluster remove-member cluster hsm1; hsmd cluster add-member cluster";
    beside(&cluster, repair).with_code(0);

    assert_eq!(back_up(&cluster, 0), ["hsm0", "5 users, 1 key", ""]);
}

#[test]
fn a_user_is_unlocked_on_running_and_stopped_members() {
    let mut cluster = Cluster::populated(2);
    cluster.play(&"loginHSM CO admin wrongpassword\n".repeat(5));
    cluster.play(&format!("{LOGIN}\n")).with_code(1);
    cluster.stop(0);

    let printed = beside(&cluster, "hsmd unlock cluster CO admin").with_code(0).stdout;

    assert_eq!(printed, "Unlocked CO admin on hsm0\nUnlocked CO admin on hsm1\n");
    cluster.start(0);
    cluster.apply(&[LOGIN]);
    beside(&cluster, "hsmd unlock cluster CO nobody").with_code(1);
}

#[test]
fn the_audit_log_names_each_hsm_and_no_sender_for_a_command_before_the_login() {
    let cluster = Cluster::activated(2);
    let daemon = cluster.run();
    let lines = "-c 'deleteUser CU x' -c 'deleteUser CU x' -c 'loginHSM CO admin officer123' -c 'createUser CU x password1'";
    beside(
        &cluster,
        &format!("cloudhsm_mgmt_util cluster/cloudhsm_mgmt_util.cfg --yes --on-error continue {lines}"),
    );
    // An HSM that stops records the commands that it has counted.
    daemon.signal("-TERM");
    daemon.end().with_code(0);

    let log = beside(&cluster, "hsmd audit cluster --json").with_code(0).stdout;
    let records = log.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
    let origins: Vec<_> =
        records.filter(|it| it["user"] == "x").map(|it| format!("{} {}", it["hsm"], it["sender"])).collect();
    let expected =
        ["hsm0", "hsm1"].map(|hsm| ["null", "\"CO admin\"", "null"].map(|it| format!("{hsm:?} {it}")));
    assert_eq!(origins, expected.concat());

    let text = beside(&cluster, "hsmd audit cluster").with_code(0).stdout;
    assert!(text.contains("CN_CRYPTO_USER (1)\nHSM : hsm1\nSender : CO admin\n\n"), "{text}");
    let single =
        beside(&cluster, "hsmd audit cluster/hsm0; hsmd audit --json cluster/hsm0").with_code(0).stdout;
    assert!(!single.contains("ender") && !single.contains("hsm0"), "{single}");
}

#[test]
fn erasing_and_exporting_need_the_directory_of_one_hsm() {
    let cluster = Cluster::new(1);
    beside(&cluster, "hsmd audit export cluster/hsm0 log").with_code(0);
    for line in
        ["zeroize cluster", "audit export cluster new", "audit prune cluster log", "audit verify cluster"]
    {
        let log = beside(&cluster, &format!("hsmd {line}")).with_code(1).stderr;
        assert!(log.contains("a cluster's directory"), "{line}: {log}");
    }
}

#[test]
fn a_removed_member_is_not_backed_up_even_if_its_directory_is_copied_back() {
    let cluster = Cluster::new(2);
    beside(&cluster, "cp -a cluster/hsm0 .; hsmd cluster remove-member cluster hsm0; cp -a hsm0 cluster")
        .with_code(0);

    assert_eq!(back_up(&cluster, 0)[0], "hsm1");
    assert_eq!(status(&cluster, "cluster", 1).len(), 1);
}
