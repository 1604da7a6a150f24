//! Changing a cluster's HSM type, and rolling the change back.

use protocol::Secret;
use protocol::user::{CreateUser, ListUsers, UserType};
use serde_json::{Value, json};
use service::account::operation::Operation;

use crate::account::{Fixture, PASSWORD, login, send};

async fn create_user(fixture: &Fixture, address: &str, name: &str) {
    let mut console = fixture.console(address).await;
    send(&mut console, login(UserType::Co, "admin", PASSWORD)).await.unwrap();
    let user_type = UserType::Cu;
    let name = name.to_owned();
    let password = Secret::new(PASSWORD.to_owned());
    send(&mut console, CreateUser { user_type, name, password, second_factor: None }).await.unwrap();
}

async fn users(fixture: &Fixture, address: &str) -> Vec<String> {
    let mut console = fixture.console(address).await;
    send(&mut console, login(UserType::Co, "admin", PASSWORD)).await.unwrap();
    send(&mut console, ListUsers).await.unwrap().into_iter().map(|user| user.name).collect()
}

fn addresses(cluster: &Value) -> Vec<String> {
    let hsms = cluster["Hsms"].as_array().unwrap().iter();
    hsms.map(|hsm| hsm["EniIp"].as_str().unwrap().to_owned()).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_hsm_copies_the_hsm_whose_users_changed_last_and_not_that_of_the_last_login() {
    for changed in [0, 1] {
        let mut fixture = Fixture::open().await;
        let id = fixture.new_cluster().await;
        let hsm = fixture.new_hsm(&id, "us-east-1a").await;
        fixture.initialize(&id).await;
        fixture.activate(hsm["EniIp"].as_str().unwrap()).await;
        fixture.new_hsm(&id, "us-east-1b").await;
        let both = addresses(&fixture.cluster(&id).await);
        create_user(&fixture, &both[changed], "late").await;
        fixture.reopen().await;
        assert_eq!(users(&fixture, &both[1 - changed]).await, ["admin", "app_user"]);

        let third = fixture.new_hsm(&id, "us-east-1a").await;

        assert_eq!(users(&fixture, third["EniIp"].as_str().unwrap()).await, ["admin", "app_user", "late"]);
    }
}

/// As AWS's guide warns, later changes must be copied from a cluster restored from the latest backup.
#[tokio::test(flavor = "multi_thread")]
async fn a_rollback_restores_the_state_before_the_change() {
    let mut fixture = Fixture::open().await;
    let id = fixture.new_cluster().await;
    let hsm = fixture.new_hsm(&id, "us-east-1a").await;
    fixture.initialize(&id).await;
    let to = |hsm_type: &str| json!({"ClusterId": id, "HsmType": hsm_type});
    let (kind, reason) = fixture.refusal(Operation::ModifyCluster, to("hsm2m.medium")).await;
    assert_eq!(kind, "CloudHsmInvalidRequestException");
    assert!(reason.contains("not ACTIVE"), "{reason}");
    fixture.activate(hsm["EniIp"].as_str().unwrap()).await;
    fixture.new_hsm(&id, "us-east-1b").await;
    let hsm_addresses = addresses(&fixture.cluster(&id).await);
    for address in &hsm_addresses {
        create_user(&fixture, address, "before").await;
    }

    let changed = fixture.call(Operation::ModifyCluster, to("hsm2m.medium")).await["Cluster"].clone();
    assert_eq!(changed["State"], "MODIFY_IN_PROGRESS");
    assert!(changed["HsmTypeRollbackExpiration"].is_number());
    for address in &hsm_addresses {
        assert_eq!(users(&fixture, address).await, ["admin", "app_user", "before"]);
        create_user(&fixture, address, "between").await;
    }
    fixture.reopen().await;

    let back = fixture.call(Operation::ModifyCluster, to("hsm1.medium")).await["Cluster"].clone();
    assert_eq!((&back["State"], &back["HsmType"]), (&json!("ROLLBACK_IN_PROGRESS"), &json!("hsm1.medium")));
    assert!(back.get("HsmTypeRollbackExpiration").is_none(), "{back}");
    let cluster = fixture.cluster(&id).await;
    assert_eq!(addresses(&cluster), hsm_addresses);
    for address in &hsm_addresses {
        assert_eq!(users(&fixture, address).await, ["admin", "app_user", "before"]);
    }

    let backups = fixture.call(Operation::DescribeBackups, json!({"Filters": {"clusterIds": [id]}})).await;
    let latest = backups["Backups"][0]["BackupId"].clone();
    let input =
        json!({"HsmType": "hsm2m.medium", "SubnetIds": ["subnet-0e358c43"], "SourceBackupId": latest});
    let copy = fixture.call(Operation::CreateCluster, input).await["Cluster"]["ClusterId"].clone();
    let hsm = fixture.new_hsm(copy.as_str().unwrap(), "us-east-1a").await;
    let found = users(&fixture, hsm["EniIp"].as_str().unwrap()).await;
    assert_eq!(found, ["admin", "app_user", "before", "between"]);

    // Other type changes are refused.
    let again = fixture.refusal(Operation::ModifyCluster, to("hsm3.medium")).await.1;
    assert_eq!(again, "HsmType hsm1.medium cannot be changed to hsm3.medium.");
    fixture.account.take().unwrap().close().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_rollback_is_refused_after_a_day() {
    let fixture = Fixture::open().await;
    let id = fixture.active_cluster().await;
    let to = |hsm_type: &str| json!({"ClusterId": id, "HsmType": hsm_type});
    fixture.call(Operation::ModifyCluster, to("hsm2m.medium")).await;
    fixture.clock.advance(std::time::Duration::from_secs(24 * 60 * 60 + 1));
    assert!(fixture.cluster(&id).await.get("HsmTypeRollbackExpiration").is_none());
    let refusal = fixture.refusal(Operation::ModifyCluster, to("hsm1.medium")).await.1;
    assert_eq!(refusal, "HsmType hsm2m.medium cannot be changed to hsm1.medium.");
    fixture.account.unwrap().close().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_full_cluster_cannot_change_its_type() {
    let fixture = Fixture::open().await;
    let id = fixture.active_cluster().await;
    let zone = fixture.cluster(&id).await["Hsms"][0]["AvailabilityZone"].as_str().unwrap().to_owned();
    for _ in 1..28 {
        fixture.new_hsm(&id, &zone).await;
    }
    let change = json!({"ClusterId": id, "HsmType": "hsm2m.medium"});
    let refusal = fixture.refusal(Operation::ModifyCluster, change.clone()).await.1;
    assert!(refusal.ends_with("only with at most 27 HSMs."), "{refusal}");
    let last = fixture.cluster(&id).await["Hsms"][27]["HsmId"].clone();
    fixture.call(Operation::DeleteHsm, json!({"ClusterId": id, "HsmId": last})).await;
    fixture.call(Operation::ModifyCluster, change).await;
    fixture.account.unwrap().close().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_hsms_of_a_new_hsm2m_cluster_enforce_its_mode() {
    use protocol::ClusterType::{Hsm2mFips, Hsm2mNonFips, Unrestricted};
    let mut fixture = Fixture::open().await;
    for (hsm_type, mode, enforced) in [
        ("hsm2m.medium", "FIPS", Hsm2mFips),
        ("hsm2m.medium", "NON_FIPS", Hsm2mNonFips),
        ("hsm1.medium", "FIPS", Unrestricted),
    ] {
        let input = json!({"HsmType": hsm_type, "Mode": mode, "SubnetIds": ["subnet-0123abcd"]});
        let cluster = &fixture.call(Operation::CreateCluster, input).await["Cluster"];
        let id = cluster["ClusterId"].as_str().unwrap();
        let zones = cluster["SubnetMapping"].as_object().unwrap();
        let hsm = fixture.new_hsm(id, zones.keys().next().unwrap()).await;
        fixture.initialize(id).await;
        fixture.reopen().await;
        assert_eq!(
            fixture.console(hsm["EniIp"].as_str().unwrap()).await.servers()[0].cluster_type(),
            enforced
        );
    }
}
