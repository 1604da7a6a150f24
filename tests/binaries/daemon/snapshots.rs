//! When an HSM writes a snapshot. The deletion of a user is slow to replay, so a start replays only a few.

use hsm::Event;
use hsmd::storage::store::Store;
use protocol::user::UserId;
use redb::{Database, ReadableDatabase, ReadableTable, TableDefinition};
use testutils::bulk_keys::generate_keys;
use testutils::cluster::{CO_PASSWORD, Cluster};
use testutils::environment::clean_command;
use testutils::privileges::may_unshare;
use testutils::process::{program_path, run};

const STORE: &str = "hsm0/hsm.redb";

/// Returns the number of deletions of users that the next start of the stopped HSM will replay.
fn deletions_to_replay(cluster: &Cluster) -> usize {
    let database = Database::open(cluster.path(STORE)).unwrap();
    let table = TableDefinition::<u64, &[u8]>::new("history");
    let history = database.begin_read().unwrap().open_table(table).unwrap();
    let events = history.iter().unwrap().flat_map(|row| Event::read_stored(row.unwrap().1.value()).unwrap());
    events.filter(|event| matches!(event, Event::UserDeleted(_))).count()
}

/// Starts the HSM, creates and deletes this many users, and stops the HSM.
fn delete_users(cluster: &Cluster, count: usize) {
    let daemon = cluster.run();
    if count > 0 {
        let lines = "createUser CU bob crypto12\ny\ndeleteUser CU bob\n".repeat(count);
        cluster.play(&format!("loginHSM CO admin {CO_PASSWORD}\n{lines}")).with_code(0);
    }
    daemon.signal("-TERM");
    daemon.end().with_code(0);
}

#[test]
fn every_eighth_deletion_causes_a_snapshot_even_across_restarts() {
    let cluster = Cluster::activated(1);
    for (deletions, to_replay) in [(7, 7), (2, 1), (17, 2)] {
        delete_users(&cluster, deletions);
        assert_eq!(deletions_to_replay(&cluster), to_replay, "after {deletions}");
    }
}

/// Returns a cluster whose store has 40 deletions and no snapshot, as an earlier release would leave it.
fn overdue_cluster() -> Cluster {
    let cluster = Cluster::activated(1);
    let (mut store, _) = Store::open(&cluster.path(STORE)).unwrap();
    store.commit(&[&[Event::UserDeleted(UserId(9))][..]; 40]).unwrap();
    cluster
}

#[test]
fn the_deletions_that_an_earlier_release_has_left_are_replayed_only_once() {
    let cluster = overdue_cluster();
    assert_eq!(deletions_to_replay(&cluster), 40);

    delete_users(&cluster, 0);

    assert_eq!(deletions_to_replay(&cluster), 0);
}

#[test]
fn a_snapshot_that_might_pass_the_limit_on_file_size_is_postponed() {
    let cluster = overdue_cluster();
    let blocks = std::fs::metadata(cluster.path(STORE)).unwrap().len() / 256;
    let script = format!(r#"ulimit -f {blocks} && "$0" start "$1" && "$0" stop "$1""#);

    run(clean_command("sh").args(["-c", &script]).arg(program_path("hsmd")).arg(cluster.path("")), "")
        .with_code(0);

    assert_eq!(deletions_to_replay(&cluster), 40);
}

#[test]
fn a_snapshot_is_written_on_a_file_system_that_reports_no_size() {
    if !may_unshare(&["--mount"]) {
        return;
    }
    let cluster = overdue_cluster();
    let disk = tempfile::tempdir().unwrap();
    let script = r#"mount -t ramfs sizeless "$2" && cp -R --preserve=mode "$1" "$2/cluster" &&
        "$0" start "$2/cluster" && "$0" stop "$2/cluster" && cp "$2/cluster/$3" "$1/$3""#;
    let mut command = clean_command("unshare");
    command.args(["--map-root-user", "--mount", "sh", "-c", script]).arg(program_path("hsmd"));

    run(command.arg(cluster.path("")).arg(disk.path()).arg(STORE), "").with_code(0);

    assert_eq!(deletions_to_replay(&cluster), 0);
}

#[test]
fn an_overdue_snapshot_that_does_not_fit_stops_no_change() {
    if !may_unshare(&["--mount"]) {
        return;
    }
    let cluster = Cluster::activated(1);
    let daemon = cluster.run();
    cluster.play(&format!("loginHSM CO admin {CO_PASSWORD}\ncreateUser CU bob crypto12\ny\n")).with_code(0);
    // The snapshot of these keys is larger than the free space.
    generate_keys(&cluster.config(), 0, ("bob", "crypto12"), 9000);
    daemon.signal("-TERM");
    daemon.end().with_code(0);
    Store::open(&cluster.path(STORE)).unwrap().0.commit(&[&[][..]; 4096]).unwrap();

    let disk = tempfile::tempdir().unwrap();
    let script = r#"mount -t tmpfs -o size=128m small "$3" && cp -R --preserve=mode "$2" "$3/cluster" || exit
        head -c 3145728 /dev/zero > "$3/free"; cat /dev/zero > "$3/filler"; rm "$3/free"
        "$0" start "$3/cluster" || exit
        (echo loginHSM CU bob crypto12; seq -f 'setAttribute 6 3 label%g' 20) | "$1" "$3/cluster" --yes &&
            "$0" status "$3/cluster" && ! grep 'no more changes' "$3/cluster/hsm0/hsmd.log"; code=$?
        "$0" stop "$3/cluster"; exit $code"#;
    let mut command = clean_command("unshare");
    command.args(["--map-root-user", "--mount", "sh", "-c", script]);
    command.args(["hsmd", "cloudhsm_mgmt_util"].map(program_path));

    run(command.arg(cluster.path("")).arg(disk.path()), "").with_code(0);
}
