//! Compares responses with published ones from the real service, word for word.

use serde_json::{Value, json};
use service::account::operation::Operation;

use crate::account::{EAST, Fixture};

const INVALID: &str = "CloudHsmInvalidRequestException";

#[tokio::test(flavor = "multi_thread")]
async fn a_second_hsm_has_to_wait_until_the_cluster_is_active() {
    let fixture = Fixture::open().await;
    let id = fixture.new_cluster().await;
    let first = fixture.new_hsm(&id, "us-east-1a").await;
    let second = json!({"ClusterId": id, "AvailabilityZone": "us-east-1b"});
    let reason = format!("Cluster '{id}' already contains an HSM but has not yet been fully activated");
    let refusal = (INVALID, reason);
    assert_eq!(fixture.refusal(Operation::CreateHsm, second.clone()).await, refusal);
    fixture.initialize(&id).await;
    assert_eq!(fixture.refusal(Operation::CreateHsm, second.clone()).await, refusal);
    fixture.activate(first["EniIp"].as_str().unwrap()).await;
    // This must work even if the cluster was not described after its activation.
    fixture.call(Operation::CreateHsm, second).await;
    let hsms = fixture.cluster(&id).await["Hsms"].clone();
    assert_eq!((&hsms[0]["HsmId"], &hsms[0]["StateMessage"]), (&first["HsmId"], &json!("HSM created.")));
    fixture.account.unwrap().close().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn fields_and_messages_match_aws() {
    let fixture = Fixture::open().await;
    let tags = json!([{"Key": "Name", "Value": "east"}]);
    let input = json!({"HsmType": "hsm1.medium", "SubnetIds": ["subnet-0e358c43"], "TagList": tags});
    let created = fixture.call(Operation::CreateCluster, input).await["Cluster"].clone();
    let id = created["ClusterId"].as_str().unwrap();
    let has = |cluster: &Value, name: &str| cluster.get(name).is_some();
    assert!(!has(&created, "SecurityGroup") && !has(&created, "TagList"), "{created}");
    let description = fixture.cluster(id).await;
    assert!(has(&description, "SecurityGroup") && !has(&description, "PreCoPassword"), "{description}");
    assert_eq!(description["TagList"], tags);

    let without_mode = json!({"HsmType": "hsm2m.medium", "SubnetIds": ["subnet-0e358c43"]});
    let refusal = fixture.refusal(Operation::CreateCluster, without_mode).await;
    assert_eq!(refusal, (INVALID, "Mode is a required argument for this hsm type.".to_owned()));

    let deleted = fixture.call(Operation::DeleteCluster, json!({"ClusterId": id})).await["Cluster"].clone();
    assert_eq!(deleted["StateMessage"], "The cluster is being deleted.");
    let refusal = fixture.refusal(Operation::ListTags, json!({"ResourceId": id})).await;
    let reason = format!("The resource '{id}' was not found.");
    assert_eq!(refusal, ("CloudHsmResourceNotFoundException", reason));
    fixture.account.unwrap().close().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_backup_without_a_policy_has_an_empty_one() {
    let fixture = Fixture::open().await;
    let id = fixture.active_cluster().await;
    let hsm = fixture.cluster(&id).await["Hsms"][0]["HsmId"].clone();
    fixture.call(Operation::DeleteHsm, json!({"ClusterId": id, "HsmId": hsm})).await;
    for never_expires in [false, true] {
        let filter = if never_expires { "True" } else { "False" };
        let filters = json!({"Filters": {"neverExpires": [filter]}});
        let backups = fixture.call(Operation::DescribeBackups, filters).await["Backups"].clone();
        let backup = &backups[0];
        assert_eq!(backup["NeverExpires"], never_expires, "{backups}");
        let policy = fixture.call(Operation::GetResourcePolicy, json!({"ResourceArn": backup["BackupArn"]}));
        assert_eq!(policy.await, json!({"Policy": "{}"}));
        let keep = json!({"BackupId": backup["BackupId"], "NeverExpires": true});
        fixture.call(Operation::ModifyBackupAttributes, keep).await;
    }
    let backup = fixture.call(Operation::DescribeBackups, json!({})).await["Backups"][0]["BackupId"].clone();
    let elsewhere = json!({"BackupId": backup, "DestinationRegion": "us-gov-west-1"});
    assert_eq!(fixture.refusal(Operation::CopyBackupToRegion, elsewhere).await.0, INVALID);
    fixture.account.unwrap().close().await;
}

/// Published scripts delete a cluster, create another, and take `Clusters[0]` for it.
#[tokio::test(flavor = "multi_thread")]
async fn the_first_cluster_that_is_listed_is_not_a_deleted_one() {
    let fixture = Fixture::open().await;
    let mut deleted = Vec::new();
    for _ in 0..3 {
        let id = fixture.new_cluster().await;
        let clusters = fixture.call(Operation::DescribeClusters, json!({})).await["Clusters"].clone();
        let listed: Vec<_> =
            clusters.as_array().unwrap().iter().map(|one| one["ClusterId"].clone()).collect();
        assert_eq!(listed[0], id);
        assert_eq!(listed[1..], deleted);
        fixture.call(Operation::DeleteCluster, json!({"ClusterId": id})).await;
        deleted.push(json!(id));
    }
    // By now, clients that wait for DELETED have seen it.
    fixture.clock.advance(std::time::Duration::from_secs(5 * 60 + 1));
    assert_eq!(fixture.call(Operation::DescribeClusters, json!({})).await["Clusters"], json!([]));
    fixture.account.unwrap().close().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_subnet_is_in_its_configured_zone() {
    let mut fixture = Fixture::open().await;
    fixture.subnets = [("subnet-1e358c44", "us-east-1a"), ("subnet-2e358c45", "us-east-1a")].into();
    fixture.reopen().await;
    let create = |subnets: Value| json!({"HsmType": "hsm1.medium", "SubnetIds": subnets});
    let input = create(json!(["subnet-0e358c43", "subnet-1e358c44"]));
    let created = fixture.call(Operation::CreateCluster, input.clone()).await;
    let zones = json!({"us-east-1a": "subnet-1e358c44", "us-east-1b": "subnet-0e358c43"});
    assert_eq!(created["Cluster"]["SubnetMapping"], zones);
    let both = create(json!(["subnet-1e358c44", "subnet-2e358c45"]));
    let (kind, reason) = fixture.refusal(Operation::CreateCluster, both).await;
    assert_eq!(kind, INVALID);
    assert!(reason.ends_with("are both in us-east-1a: specify one for each zone."), "{reason}");
    let elsewhere = fixture.try_call("us-west-2", Operation::CreateCluster, input).await.unwrap_err();
    assert_eq!(elsewhere.to_string(), "Subnet subnet-1e358c44 is in us-east-1a, not in us-west-2.");
    assert!(fixture.try_call(EAST, Operation::DescribeClusters, json!({})).await.is_ok());
    fixture.account.take().unwrap().close().await;
}
