//! Changing a cluster's HSM type, and rolling the change back.

use protocol::Secret;
use protocol::user::{CreateUser, ListUsers, UserType};
use serde_json::{Value, json};
use service::account::operation::Operation;

use crate::account::{Desk, PASSWORD, login, send};

async fn create_user(desk: &Desk, address: &str, name: &str) {
    let mut console = desk.console(address).await;
    send(&mut console, login(UserType::Co, "admin", PASSWORD)).await.unwrap();
    let (user_type, name) = (UserType::Cu, name.to_owned());
    let password = Secret::new(PASSWORD.to_owned());
    send(&mut console, CreateUser { user_type, name, password, second_factor: None }).await.unwrap();
}

async fn users(desk: &Desk, address: &str) -> Vec<String> {
    let mut console = desk.console(address).await;
    send(&mut console, login(UserType::Co, "admin", PASSWORD)).await.unwrap();
    send(&mut console, ListUsers).await.unwrap().into_iter().map(|user| user.name).collect()
}

fn addresses(cluster: &Value) -> Vec<String> {
    let hsms = cluster["Hsms"].as_array().unwrap().iter();
    hsms.map(|hsm| hsm["EniIp"].as_str().unwrap().to_owned()).collect()
}

/// As AWS's guide warns, later changes must be copied from a cluster restored from the latest backup.
#[tokio::test(flavor = "multi_thread")]
async fn a_rollback_restores_the_state_before_the_change() {
    let mut desk = Desk::open().await;
    let id = desk.new_cluster().await;
    let hsm = desk.new_hsm(&id, "us-east-1a").await;
    desk.initialize(&id).await;
    let to = |hsm_type: &str| json!({"ClusterId": id, "HsmType": hsm_type});
    let (kind, reason) = desk.refusal(Operation::ModifyCluster, to("hsm2m.medium")).await;
    assert_eq!(kind, "CloudHsmInvalidRequestException");
    assert!(reason.contains("not ACTIVE"), "{reason}");
    desk.activate(hsm["EniIp"].as_str().unwrap()).await;
    desk.new_hsm(&id, "us-east-1b").await;
    let hsm_addresses = addresses(&desk.cluster(&id).await);
    for address in &hsm_addresses {
        create_user(&desk, address, "before").await;
    }

    let changed = desk.call(Operation::ModifyCluster, to("hsm2m.medium")).await["Cluster"].clone();
    assert_eq!(changed["State"], "MODIFY_IN_PROGRESS");
    assert!(changed["HsmTypeRollbackExpiration"].is_number());
    for address in &hsm_addresses {
        assert_eq!(users(&desk, address).await, ["admin", "app_user", "before"]);
        create_user(&desk, address, "between").await;
    }
    desk.reopen().await;

    let back = desk.call(Operation::ModifyCluster, to("hsm1.medium")).await["Cluster"].clone();
    assert_eq!((&back["State"], &back["HsmType"]), (&json!("ROLLBACK_IN_PROGRESS"), &json!("hsm1.medium")));
    assert!(back.get("HsmTypeRollbackExpiration").is_none(), "{back}");
    let cluster = desk.cluster(&id).await;
    assert_eq!(addresses(&cluster), hsm_addresses);
    for address in &hsm_addresses {
        assert_eq!(users(&desk, address).await, ["admin", "app_user", "before"]);
    }

    let backups = desk.call(Operation::DescribeBackups, json!({"Filters": {"clusterIds": [id]}})).await;
    let latest = backups["Backups"][0]["BackupId"].clone();
    let input =
        json!({"HsmType": "hsm2m.medium", "SubnetIds": ["subnet-0e358c43"], "SourceBackupId": latest});
    let copy = desk.call(Operation::CreateCluster, input).await["Cluster"]["ClusterId"].clone();
    let hsm = desk.new_hsm(copy.as_str().unwrap(), "us-east-1a").await;
    let found = users(&desk, hsm["EniIp"].as_str().unwrap()).await;
    assert_eq!(found, ["admin", "app_user", "before", "between"]);

    // Other type changes are refused.
    let again = desk.refusal(Operation::ModifyCluster, to("hsm3.medium")).await.1;
    assert_eq!(again, "HsmType hsm1.medium cannot be changed to hsm3.medium.");
    desk.account.take().unwrap().close().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_rollback_is_refused_after_a_day() {
    let desk = Desk::open().await;
    let id = desk.active_cluster().await;
    let to = |hsm_type: &str| json!({"ClusterId": id, "HsmType": hsm_type});
    desk.call(Operation::ModifyCluster, to("hsm2m.medium")).await;
    desk.clock.advance(std::time::Duration::from_secs(24 * 60 * 60 + 1));
    assert!(desk.cluster(&id).await.get("HsmTypeRollbackExpiration").is_none());
    let refusal = desk.refusal(Operation::ModifyCluster, to("hsm1.medium")).await.1;
    assert_eq!(refusal, "HsmType hsm2m.medium cannot be changed to hsm1.medium.");
    desk.account.unwrap().close().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_full_cluster_cannot_change_its_type() {
    let desk = Desk::open().await;
    let id = desk.active_cluster().await;
    let zone = desk.cluster(&id).await["Hsms"][0]["AvailabilityZone"].as_str().unwrap().to_owned();
    for _ in 1..28 {
        desk.new_hsm(&id, &zone).await;
    }
    let change = json!({"ClusterId": id, "HsmType": "hsm2m.medium"});
    let refusal = desk.refusal(Operation::ModifyCluster, change.clone()).await.1;
    assert!(refusal.ends_with("only with at most 27 HSMs."), "{refusal}");
    let last = desk.cluster(&id).await["Hsms"][27]["HsmId"].clone();
    desk.call(Operation::DeleteHsm, json!({"ClusterId": id, "HsmId": last})).await;
    desk.call(Operation::ModifyCluster, change).await;
    desk.account.unwrap().close().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_hsms_of_a_new_hsm2m_cluster_enforce_its_mode() {
    use protocol::ClusterType::{Hsm2mFips, Hsm2mNonFips, Unrestricted};
    let mut desk = Desk::open().await;
    for (hsm_type, mode, enforced) in [
        ("hsm2m.medium", "FIPS", Hsm2mFips),
        ("hsm2m.medium", "NON_FIPS", Hsm2mNonFips),
        ("hsm1.medium", "FIPS", Unrestricted),
    ] {
        let input = json!({"HsmType": hsm_type, "Mode": mode, "SubnetIds": ["subnet-0123abcd"]});
        let cluster = &desk.call(Operation::CreateCluster, input).await["Cluster"];
        let (id, zones) =
            (cluster["ClusterId"].as_str().unwrap(), cluster["SubnetMapping"].as_object().unwrap());
        let hsm = desk.new_hsm(id, zones.keys().next().unwrap()).await;
        desk.initialize(id).await;
        desk.reopen().await;
        assert_eq!(desk.console(hsm["EniIp"].as_str().unwrap()).await.servers()[0].cluster_type(), enforced);
    }
}
