//! An account with a damaged HSM.

use std::fs;

use serde_json::json;
use service::account::operation::Operation;

use crate::account::Fixture;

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

async fn first_hsm(fixture: &Fixture, cluster: &str) -> String {
    fixture.cluster(cluster).await["Hsms"][0]["HsmId"].as_str().unwrap().to_owned()
}
