//! An account with a damaged HSM.

use std::fs;

use serde_json::json;
use service::account::operation::Operation;
use testutils::process::{hsmd, run, utf8};

use crate::account::Fixture;
use crate::program::stop;

#[tokio::test(flavor = "multi_thread")]
async fn an_hsm_is_deleted_even_if_its_backup_cannot_be_restored() {
    let mut fixture = Fixture::open().await;
    let cluster = fixture.active_cluster().await;
    let hsm = first_hsm(&fixture, &cluster).await;
    fs::write(fixture.path(&format!("clusters/{cluster}/{hsm}/cluster.key")), "").unwrap();

    fixture.call(Operation::DeleteHsm, json!({"ClusterId": cluster, "HsmId": hsm})).await;

    let backups = fixture.call(Operation::DescribeBackups, json!({})).await;
    assert_eq!(backups["Backups"][0]["ClusterId"], cluster);
    fixture.close().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_backup_on_demand_that_cannot_be_restored_is_kept_but_fails() {
    let mut fixture = Fixture::open().await;
    let cluster = fixture.active_cluster().await;
    let hsm = first_hsm(&fixture, &cluster).await;
    fixture.close().await;
    fs::write(fixture.path(&format!("clusters/{cluster}/{hsm}/cluster.key")), "").unwrap();

    let service = fixture.start_service();
    let exited = run(&mut hsmd(&["service", "backup", "--dir", utf8(&fixture.path("")), &cluster]), "");
    let log = exited.with_code(1).stderr;
    stop(service);

    fixture.reopen().await;
    let backups = fixture.call(Operation::DescribeBackups, json!({})).await;
    let backup = backups["Backups"][0]["BackupId"].as_str().unwrap();
    assert!(log.contains(backup) && log.contains("cannot be restored: the HSM's cluster.key"), "{log}");
    fixture.close().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_damaged_hsm_stops_no_daily_backup_of_another_cluster() {
    let mut fixture = Fixture::open().await;
    let mut clusters = [fixture.active_cluster().await, fixture.active_cluster().await];
    // The service backs clusters up in the order of their IDs.
    clusters.sort();
    let [damaged, healthy] = &clusters;
    let hsm = first_hsm(&fixture, damaged).await;
    fixture.close().await;
    let store = fixture.path(&format!("clusters/{damaged}/{hsm}/hsm.redb"));
    fs::rename(&store, fixture.path("../store")).unwrap();
    for cluster in &clusters {
        fixture.edit_state(|state| state["clusters"][cluster]["created"] = 0.into());
    }

    let service = fixture.start_service();
    service.wait_for_log(&format!("daily backup cluster={healthy}"));
    fs::rename(fixture.path("../store"), store).unwrap();
    service.wait_for_log(&format!("daily backup cluster={damaged}"));

    let log = stop(service);
    assert!(log.contains(&format!("the daily backup failed and will be retried cluster={damaged}")), "{log}");
}

async fn first_hsm(fixture: &Fixture, cluster: &str) -> String {
    fixture.cluster(cluster).await["Hsms"][0]["HsmId"].as_str().unwrap().to_owned()
}
