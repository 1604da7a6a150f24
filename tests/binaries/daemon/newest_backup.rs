//! A cluster's backup is that of the member with the newest keys, and its user learns of a new encryption key.

use hsm::Hsm;
use hsmd::provisioning::backup::Backup;
use testutils::cluster::Cluster;
use testutils::process::wait_until;

use super::clone::{beside, change_keys_on};
use super::whole_cluster::back_up;

const LOGIN: &str = "loginHSM CO admin password1";
const GENERATE: &str = "genSymKey -t 31 -s 32 -l late";

#[test]
fn a_member_with_newer_keys_is_preferred_whether_it_runs_or_not() {
    for (change, keys) in [(GENERATE, "2 keys"), ("deleteKey -k 6", "0 keys")] {
        let mut cluster = Cluster::populated(3);
        change_keys_on(&cluster, 2, change);
        let expected = ["hsm2", &format!("5 users, {keys}"), ""];
        assert_eq!(back_up(&cluster, 0), expected);

        cluster.stop(2);
        assert_eq!(back_up(&cluster, 0), expected);
    }
}

#[test]
fn keys_count_for_more_than_a_certificate_that_can_be_replaced() {
    let cluster = Cluster::populated(2);
    change_keys_on(&cluster, 1, GENERATE);
    beside(&cluster, "echo > cluster/hsm1/cluster.crt").with_code(0);

    let ended = beside(&cluster, "hsmd backup cluster backup").with_code(1);

    assert!(ended.stdout.ends_with("hsm1\n") && ended.stderr.contains("needs a repair"), "{}", ended.stderr);
}

/// Returns a cluster whose HSMs have deleted key 6, and know of that only by their lasting tombstones. One member has
/// then been stopped, and its directory replaced with a copy from before the deletion.
fn with_old_copy_of(node: u32) -> Cluster {
    let mut cluster = Cluster::populated(2);
    (0..2).for_each(|node| cluster.stop(node));
    beside(&cluster, &format!("cp -a cluster/hsm{node} old")).with_code(0);
    cluster.set_replication_interval(Some(1));
    (0..2).for_each(|node| cluster.start(node));

    let login = "loginHSM -u CU -s alice -p password1";
    beside(
        &cluster,
        &format!("key_mgmt_util cluster/cloudhsm_mgmt_util.cfg singlecmd {login} deleteKey -k 6"),
    )
    .with_code(0);
    let kept = cluster.path(&format!("hsm{}", 1 - node));
    let is_settled = |hsm: Hsm| hsm.compared_keys().count() == hsm.token_keys().count();
    wait_until(|| is_settled(Backup::of(&kept).unwrap().hsm));

    (0..2).for_each(|node| cluster.stop(node));
    cluster.set_replication_interval(None);
    beside(&cluster, &format!("rm -r cluster/hsm{node}; mv old cluster/hsm{node}")).with_code(0);
    cluster.start(1 - node);
    cluster
}

#[test]
fn an_old_copy_does_not_win_by_still_having_a_deleted_key() {
    let cluster = with_old_copy_of(1);

    assert_eq!(back_up(&cluster, 0), ["hsm0", "5 users, 0 keys", ""]);
    assert_eq!(beside(&cluster, "hsmd cluster clone cluster west").with_code(0).stderr, "");
}

#[test]
fn an_old_copy_loses_to_the_member_that_has_deleted_its_key() {
    let mut cluster = with_old_copy_of(0);
    cluster.start(0);

    assert_eq!(back_up(&cluster, 0), ["hsm1", "5 users, 0 keys", ""]);
}

#[test]
fn a_key_that_was_restored_after_its_deletion_counts() {
    let cluster = Cluster::populated(3);
    change_keys_on(&cluster, 0, "deleteKey -k 6");
    // Server 1 never hears of the deletion, and a restoration beats a concurrent deletion.
    cluster.apply(&[LOGIN, "server 2", "syncKey 6 1"]);

    let [chosen, content, _] = back_up(&cluster, 0);

    assert_eq!([chosen, content], ["hsm1", "5 users, 1 key"]);
}

#[test]
fn a_named_key_file_that_is_created_is_reported_once() {
    let cluster = Cluster::new(1);
    for (line, code, is_new) in [
        ("cluster one --key-file key", 1, true),
        ("cluster five --key-file first --new-key", 0, false),
        ("cluster six --key-file first --new-key", 0, false),
        ("cluster seven --new-key", 2, false),
        ("cluster two --key-file key", 0, false),
        ("cluster/hsm0 absent/three --key-file other", 1, true),
        ("cluster two --key-file unused", 1, false),
        ("cluster four", 0, false),
    ] {
        let log = beside(&cluster, &format!("hsmd backup {line}")).with_code(code).stderr;
        assert_eq!(log.contains("did not exist, so it now has a new key"), is_new, "{line}: {log}");
    }
    for (backup, key) in [("one", "key"), ("five", "first"), ("six", "first")] {
        let checked = beside(&cluster, &format!("hsmd check-backup {backup} --key-file {key}")).with_code(0);
        assert!(checked.stdout.contains("\nIt was made at 20"), "{}", checked.stdout);
    }
}
