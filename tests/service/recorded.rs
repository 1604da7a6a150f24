//! Compares responses with published ones from the real service, word for word.

use serde_json::{Value, json};
use service::account::operation::Operation;

use crate::account::{Desk, EAST};

const INVALID: &str = "CloudHsmInvalidRequestException";

#[tokio::test(flavor = "multi_thread")]
async fn a_second_hsm_has_to_wait_until_the_cluster_is_active() {
    let desk = Desk::open().await;
    let id = desk.new_cluster().await;
    let first = desk.new_hsm(&id, "us-east-1a").await;
    let second = json!({"ClusterId": id, "AvailabilityZone": "us-east-1b"});
    let reason = format!("Cluster '{id}' already contains an HSM but has not yet been fully activated");
    let refusal = (INVALID, reason);
    assert_eq!(desk.refusal(Operation::CreateHsm, second.clone()).await, refusal);
    desk.initialize(&id).await;
    assert_eq!(desk.refusal(Operation::CreateHsm, second.clone()).await, refusal);
    desk.activate(first["EniIp"].as_str().unwrap()).await;
    // This must work even if the cluster was not described after its activation.
    desk.call(Operation::CreateHsm, second).await;
    let hsms = desk.cluster(&id).await["Hsms"].clone();
    assert_eq!((&hsms[0]["HsmId"], &hsms[0]["StateMessage"]), (&first["HsmId"], &json!("HSM created.")));
    desk.account.unwrap().close().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn fields_and_messages_match_aws() {
    let desk = Desk::open().await;
    let tags = json!([{"Key": "Name", "Value": "east"}]);
    let input = json!({"HsmType": "hsm1.medium", "SubnetIds": ["subnet-0e358c43"], "TagList": tags});
    let made = desk.call(Operation::CreateCluster, input).await["Cluster"].clone();
    let id = made["ClusterId"].as_str().unwrap();
    let has = |cluster: &Value, name: &str| cluster.get(name).is_some();
    assert!(!has(&made, "SecurityGroup") && !has(&made, "TagList"), "{made}");
    let description = desk.cluster(id).await;
    assert!(has(&description, "SecurityGroup") && !has(&description, "PreCoPassword"), "{description}");
    assert_eq!(description["TagList"], tags);

    let without_mode = json!({"HsmType": "hsm2m.medium", "SubnetIds": ["subnet-0e358c43"]});
    let refusal = desk.refusal(Operation::CreateCluster, without_mode).await;
    assert_eq!(refusal, (INVALID, "Mode is a required argument for this hsm type.".to_owned()));

    let deleted = desk.call(Operation::DeleteCluster, json!({"ClusterId": id})).await["Cluster"].clone();
    assert_eq!(deleted["StateMessage"], "The cluster is being deleted.");
    let refusal = desk.refusal(Operation::ListTags, json!({"ResourceId": id})).await;
    let reason = format!("The resource '{id}' was not found.");
    assert_eq!(refusal, ("CloudHsmResourceNotFoundException", reason));
    desk.account.unwrap().close().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_backup_without_a_policy_has_an_empty_one() {
    let desk = Desk::open().await;
    let id = desk.active_cluster().await;
    let hsm = desk.cluster(&id).await["Hsms"][0]["HsmId"].clone();
    desk.call(Operation::DeleteHsm, json!({"ClusterId": id, "HsmId": hsm})).await;
    for never_expires in [false, true] {
        let filter = if never_expires { "True" } else { "False" };
        let filters = json!({"Filters": {"neverExpires": [filter]}});
        let backups = desk.call(Operation::DescribeBackups, filters).await["Backups"].clone();
        let backup = &backups[0];
        assert_eq!(backup["NeverExpires"], never_expires, "{backups}");
        let policy = desk.call(Operation::GetResourcePolicy, json!({"ResourceArn": backup["BackupArn"]}));
        assert_eq!(policy.await, json!({"Policy": "{}"}));
        let keep = json!({"BackupId": backup["BackupId"], "NeverExpires": true});
        desk.call(Operation::ModifyBackupAttributes, keep).await;
    }
    let backup = desk.call(Operation::DescribeBackups, json!({})).await["Backups"][0]["BackupId"].clone();
    let elsewhere = json!({"BackupId": backup, "DestinationRegion": "us-gov-west-1"});
    assert_eq!(desk.refusal(Operation::CopyBackupToRegion, elsewhere).await.0, INVALID);
    desk.account.unwrap().close().await;
}

/// Published scripts delete a cluster, create another, and take `Clusters[0]` for it.
#[tokio::test(flavor = "multi_thread")]
async fn the_first_cluster_that_is_listed_is_not_a_deleted_one() {
    let desk = Desk::open().await;
    let mut deleted = Vec::new();
    for _ in 0..3 {
        let id = desk.new_cluster().await;
        let clusters = desk.call(Operation::DescribeClusters, json!({})).await["Clusters"].clone();
        let listed: Vec<_> =
            clusters.as_array().unwrap().iter().map(|one| one["ClusterId"].clone()).collect();
        assert_eq!(listed[0], id);
        assert_eq!(listed[1..], deleted);
        desk.call(Operation::DeleteCluster, json!({"ClusterId": id})).await;
        deleted.push(json!(id));
    }
    // By now, clients that wait for DELETED have seen it.
    desk.clock.advance(std::time::Duration::from_secs(5 * 60 + 1));
    assert_eq!(desk.call(Operation::DescribeClusters, json!({})).await["Clusters"], json!([]));
    desk.account.unwrap().close().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_subnet_is_in_its_configured_zone() {
    let mut desk = Desk::open().await;
    desk.subnets = [("subnet-1e358c44", "us-east-1a"), ("subnet-2e358c45", "us-east-1a")].into();
    desk.reopen().await;
    let create = |subnets: Value| json!({"HsmType": "hsm1.medium", "SubnetIds": subnets});
    let input = create(json!(["subnet-0e358c43", "subnet-1e358c44"]));
    let made = desk.call(Operation::CreateCluster, input.clone()).await;
    let zones = json!({"us-east-1a": "subnet-1e358c44", "us-east-1b": "subnet-0e358c43"});
    assert_eq!(made["Cluster"]["SubnetMapping"], zones);
    let both = create(json!(["subnet-1e358c44", "subnet-2e358c45"]));
    let (kind, reason) = desk.refusal(Operation::CreateCluster, both).await;
    assert_eq!(kind, INVALID);
    assert!(reason.ends_with("are both in us-east-1a: specify one for each zone."), "{reason}");
    let elsewhere = desk.try_call("us-west-2", Operation::CreateCluster, input).await.unwrap_err();
    assert_eq!(elsewhere.to_string(), "Subnet subnet-1e358c44 is in us-east-1a, not in us-west-2.");
    assert!(desk.try_call(EAST, Operation::DescribeClusters, json!({})).await.is_ok());
    desk.account.take().unwrap().close().await;
}
