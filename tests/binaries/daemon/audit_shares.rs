//! The audit log says who got or lost a key, and `hsmd audit` selects records by user, key and time.

use serde_json::{Value, json};
use testutils::cluster::Cluster;

use super::clone::beside;

fn shared_and_unshared() -> Cluster {
    let cluster = Cluster::populated(1);
    cluster.generate_key("alice", "second");
    cluster.apply(&[
        "loginHSM CU alice password1",
        "shareKey 6 bob 1",
        "shareKey 6 bob 0",
        "shareKey 7 bob 1",
    ]);
    cluster
}

fn records(cluster: &Cluster, options: &str) -> Vec<Value> {
    let lines = beside(cluster, &format!("hsmd audit cluster --json {options}")).with_code(0).stdout;
    lines.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

fn shares(cluster: &Cluster, options: &str) -> Vec<Value> {
    let shares = records(cluster, options).into_iter().filter(|record| record["sharing"].is_string());
    shares.map(|record| json!([record["key"], record["sharing"], record["users"]])).collect()
}

#[test]
fn a_share_is_recorded_with_its_key_users_and_direction() {
    let mut cluster = shared_and_unshared();
    cluster.stop(0);

    let expected =
        [json!([6, "share", ["bob"]]), json!([6, "unshare", ["bob"]]), json!([7, "share", ["bob"]])];
    assert_eq!(shares(&cluster, ""), expected);
    let text = beside(&cluster, "hsmd audit cluster").with_code(0).stdout;
    assert!(text.contains("Key Handle : 6\nUnshared From : bob\nHSM : hsm0\nSender : CU alice\n"), "{text}");
    assert!(!beside(&cluster, "hsmd audit cluster/hsm0").with_code(0).stdout.contains("Unshared"));
}

#[test]
fn an_export_with_another_user_or_direction_does_not_verify() {
    let cluster = shared_and_unshared();
    beside(&cluster, "hsmd audit export cluster/hsm0 log; hsmd audit verify log").with_code(0);

    for edit in [r#"s/\["bob"\]/["eve"]/"#, r#"s/"unshare"/"share"/"#] {
        beside(&cluster, &format!("sed '{edit}' log > edited; hsmd audit verify edited")).with_code(1);
    }
}

#[test]
fn records_are_selected_by_user_key_and_time() {
    let cluster = shared_and_unshared();

    for (options, count) in [
        ("--user bob", 3),
        ("--user ALICE --key 6", 2),
        ("--user carol", 0),
        ("--key 7", 1),
        ("--since 2020-01-01 --until 2200-01-01T00:00:00+01:00", 3),
        ("--until 2020-01-01", 0),
        ("--since 2200-01-01 --until 2201-01-01", 0),
    ] {
        assert_eq!(shares(&cluster, options).len(), count, "{options}");
    }
    assert!(records(&cluster, "--key 7").iter().all(|record| record["key"] == 7));
    beside(&cluster, "hsmd audit cluster --since yesterday").with_code(2);
}
