//! The lifecycle of clusters, from creation to deletion.

use std::fs;
use std::time::{Duration, Instant};

use hsmd::provisioning::backup::Backup;
use protocol::Secret;
use protocol::device::ListMembers;
use protocol::key::{GenerateKey, KeySpec, ListKeys, Template};
use protocol::masked::{ExtractKey, HandleChoice, InsertKey, OnConflict};
use protocol::user::{CreateUser, ListUsers, UserType};
use serde_json::json;
use service::account::operation::Operation;
use service::account::{Account, OpenError, Options};
use service::model::names::HsmId;
use tokio::time::sleep;

use crate::account::{EAST, Fixture, PASSWORD, login, send};

const WEST: &str = "us-west-2";

#[tokio::test(flavor = "multi_thread")]
async fn a_cluster_goes_through_the_guides_states() {
    let mut fixture = Fixture::open().await;
    let input = json!({"HsmType": "hsm1.medium", "SubnetIds": ["subnet-0e358c43", "subnet-0e358c43"]});
    let created = fixture.call(Operation::CreateCluster, input).await;
    assert_eq!(created["Cluster"]["State"], "CREATE_IN_PROGRESS");
    let id = created["Cluster"]["ClusterId"].as_str().unwrap();
    let cluster = fixture.cluster(id).await;
    assert_eq!(cluster["State"], "UNINITIALIZED");
    assert_eq!(cluster["SubnetMapping"], json!({"us-east-1a": "subnet-0e358c43"}));
    assert_eq!(cluster["Certificates"], json!({}));

    let hsm = fixture.new_hsm(id, "us-east-1a").await;
    assert_eq!(hsm["State"], "CREATE_IN_PROGRESS");
    let cluster = fixture.cluster(id).await;
    assert_eq!(cluster["Hsms"][0]["State"], "ACTIVE", "{cluster}");
    assert!(cluster["Certificates"]["ClusterCsr"].as_str().unwrap().contains("CERTIFICATE REQUEST"));
    let second = json!({"ClusterId": id, "AvailabilityZone": "us-east-1a"});
    assert_eq!(fixture.refusal(Operation::CreateHsm, second).await.0, "CloudHsmInvalidRequestException");

    let done = fixture.initialize(id).await;
    assert_eq!(done["State"], "INITIALIZE_IN_PROGRESS");
    let cluster = fixture.cluster(id).await;
    assert_eq!(cluster["State"], "INITIALIZED");
    assert!(cluster["Certificates"]["ClusterCertificate"].is_string());
    assert!(cluster["Certificates"].get("ClusterCsr").is_none());

    fixture.reopen().await;
    assert_eq!(fixture.cluster(id).await["State"], "INITIALIZED");
    assert_eq!(fixture.cluster(id).await["Hsms"][0]["EniIp"], hsm["EniIp"]);
    fixture.account.take().unwrap().close().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn hsms_join_with_users_and_keys_and_a_copied_backup_creates_a_clone() {
    let fixture = Fixture::open().await;
    let id = fixture.active_cluster().await;
    assert_eq!(fixture.cluster(&id).await["State"], "ACTIVE");
    let first = fixture.cluster(&id).await["Hsms"][0]["EniIp"].as_str().unwrap().to_owned();
    let mut console = fixture.console(&first).await;
    send(&mut console, login(UserType::Co, "admin", PASSWORD)).await.unwrap();
    send(&mut console, alice()).await.unwrap();
    let spec = KeySpec::Aes { bytes: 32 };
    let mut alices = fixture.console(&first).await;
    send(&mut alices, login(UserType::Cu, "alice", PASSWORD)).await.unwrap();
    send(&mut alices, GenerateKey { spec, template: Template::default() }).await.unwrap();

    let second = fixture.new_hsm(&id, "us-east-1b").await;
    assert_eq!(fixture.cluster(&id).await["Hsms"].as_array().unwrap().len(), 2);
    let mut second_console = fixture.console(second["EniIp"].as_str().unwrap()).await;
    send(&mut second_console, login(UserType::Co, "admin", PASSWORD)).await.unwrap();
    let hash = ListKeys { user: None, hash: true };
    let keys = send(&mut console, hash.clone()).await.unwrap();
    assert_eq!(send(&mut second_console, hash.clone()).await.unwrap(), keys);
    assert_eq!(send(&mut second_console, ListUsers).await.unwrap().len(), 3);
    for console in [&mut console, &mut second_console] {
        let members = send(console, ListMembers).await.unwrap();
        assert_eq!(members.iter().map(|member| member.node_id).collect::<Vec<_>>(), [0, 1]);
    }

    let backups = fixture.call(Operation::DescribeBackups, json!({})).await;
    let backup = backups["Backups"][0]["BackupId"].as_str().unwrap();
    let copy = json!({"DestinationRegion": WEST, "BackupId": backup});
    let copied = fixture.call(Operation::CopyBackupToRegion, copy).await;
    assert_eq!(copied["DestinationBackup"]["SourceBackup"], backup);
    let filters = json!({"Filters": {"sourceBackupIds": [backup]}});
    let there = fixture.try_call(WEST, Operation::DescribeBackups, filters).await.unwrap();
    let copy = there["Backups"][0]["BackupId"].as_str().unwrap();
    let input = json!({"HsmType": "hsm1.medium", "SubnetIds": ["subnet-12345678"], "SourceBackupId": copy});
    let west = fixture.try_call(WEST, Operation::CreateCluster, input).await.unwrap();
    let west = west["Cluster"]["ClusterId"].as_str().unwrap();
    assert_eq!(fixture.cluster_in(WEST, west).await["State"], "ACTIVE");
    let input = json!({"ClusterId": west, "AvailabilityZone": "us-west-2a"});
    let hsm = fixture.try_call(WEST, Operation::CreateHsm, input).await.unwrap()["Hsm"].clone();

    let late = send(&mut alices, GenerateKey { spec, template: Template::default() }).await.unwrap()[0];
    let mut western = fixture.console(hsm["EniIp"].as_str().unwrap()).await;
    send(&mut western, login(UserType::Co, "admin", PASSWORD)).await.unwrap();
    assert_eq!(send(&mut western, hash.clone()).await.unwrap(), keys);
    let object = send(&mut console, ExtractKey { handle: late }).await.unwrap();
    let insert = InsertKey { object, place: HandleChoice::SameHandle, existing: OnConflict::Compare };
    send(&mut western, insert).await.unwrap();
    assert_eq!(send(&mut western, hash.clone()).await.unwrap(), send(&mut console, hash).await.unwrap());
    fixture.account.unwrap().close().await;
}

/// HSMs that join later replicate keys too.
#[tokio::test(flavor = "multi_thread")]
async fn keys_replicate_in_a_growing_cluster() {
    let fixture = Fixture::open().await;
    let id = fixture.active_cluster().await;
    let first = fixture.cluster(&id).await["Hsms"][0]["EniIp"].as_str().unwrap().to_owned();
    let second = fixture.new_hsm(&id, "us-east-1b").await["EniIp"].as_str().unwrap().to_owned();
    for address in [&first, &second] {
        let mut console = fixture.console(address).await;
        send(&mut console, login(UserType::Co, "admin", PASSWORD)).await.unwrap();
        send(&mut console, alice()).await.unwrap();
    }
    let mut alices = fixture.console(&first).await;
    send(&mut alices, login(UserType::Cu, "alice", PASSWORD)).await.unwrap();
    send(&mut alices, GenerateKey { spec: KeySpec::Aes { bytes: 32 }, template: Template::default() })
        .await
        .unwrap();
    let mut console = fixture.console(&first).await;
    send(&mut console, login(UserType::Co, "admin", PASSWORD)).await.unwrap();
    let keys = send(&mut console, ListKeys { user: None, hash: true }).await.unwrap();
    fixture.new_hsm(&id, "us-east-1a").await;
    let mut second_console = fixture.console(&second).await;
    send(&mut second_console, login(UserType::Co, "admin", PASSWORD)).await.unwrap();
    let start = Instant::now();
    while send(&mut second_console, ListKeys { user: None, hash: true }).await.unwrap() != keys {
        assert!(start.elapsed() < Duration::from_secs(60), "no key has followed");
        sleep(Duration::from_millis(100)).await;
    }
    fixture.account.unwrap().close().await;
}

fn alice() -> CreateUser {
    CreateUser {
        user_type: UserType::Cu,
        name: "alice".to_owned(),
        password: Secret::new(PASSWORD.to_owned()),
        second_factor: None,
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_hsm_has_the_data_of_the_last_deleted_one() {
    let fixture = Fixture::open().await;
    let id = fixture.active_cluster().await;
    let hsm = fixture.cluster(&id).await["Hsms"][0].clone();
    let both = json!({"ClusterId": id, "EniIp": hsm["EniIp"], "HsmId": hsm["HsmId"]});
    assert_eq!(fixture.refusal(Operation::DeleteHsm, both).await.0, "CloudHsmInvalidRequestException");
    let delete = json!({"ClusterId": id, "EniIp": hsm["EniIp"]});
    assert_eq!(fixture.call(Operation::DeleteHsm, delete.clone()).await["HsmId"], hsm["HsmId"]);
    assert_eq!(fixture.refusal(Operation::DeleteHsm, delete).await.0, "CloudHsmResourceNotFoundException");
    let backup = fixture.call(Operation::DescribeBackups, json!({})).await["Backups"][0].clone();
    assert_eq!((&backup["BackupState"], &backup["ClusterId"]), (&json!("READY"), &json!(id)));
    let path = fixture.dir.path().join("account/backups");
    let path = path.join(format!("{}.backup", backup["BackupId"].as_str().unwrap()));
    let read = Backup::read(&path, &path.with_extension("backup.key")).unwrap();
    assert_eq!(read.hsm.counts(), (2, 0));

    let next = fixture.new_hsm(&id, "us-east-1b").await;
    assert_ne!(next["HsmId"], hsm["HsmId"]);
    let mut console = fixture.console(next["EniIp"].as_str().unwrap()).await;
    send(&mut console, login(UserType::Co, "admin", PASSWORD)).await.unwrap();
    fixture.account.unwrap().close().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_hsm_that_exits_is_degraded_and_then_restarted() {
    let fixture = Fixture::open().await;
    let id = fixture.active_cluster().await;
    let hsm = fixture.cluster(&id).await["Hsms"][0].clone();
    let hsm_id = HsmId::parse(hsm["HsmId"].as_str().unwrap()).unwrap();
    let mut seen = vec![];
    for poll in 0..600 {
        // An HSM that exits just before the restart check is never shown as DEGRADED.
        if poll % 20 == 0 && !seen.contains(&"DEGRADED".to_owned()) {
            fixture.account.as_ref().unwrap().abort(&hsm_id);
        }
        let state = fixture.cluster(&id).await["Hsms"][0]["State"].as_str().unwrap().to_owned();
        let is_back = state == "ACTIVE" && seen.contains(&"DEGRADED".to_owned());
        seen.push(state);
        if is_back {
            let mut console = fixture.console(hsm["EniIp"].as_str().unwrap()).await;
            send(&mut console, login(UserType::Co, "admin", PASSWORD)).await.unwrap();
            return fixture.account.unwrap().close().await;
        }
        sleep(Duration::from_millis(100)).await;
    }
    panic!("{seen:?} in {EAST}");
}

#[tokio::test(flavor = "multi_thread")]
async fn untagging_between_pages_skips_no_tag() {
    let fixture = Fixture::open().await;
    let id = fixture.new_cluster().await;
    // The last two keys are too long for a token, and differ only at their end.
    let long = "鍵".repeat(127);
    let keys = ["a".to_owned(), "b".to_owned(), "c".to_owned(), format!("{long}1"), format!("{long}2")];
    let tags: Vec<_> = keys.iter().map(|key| json!({"Key": key, "Value": ""})).collect();
    fixture.call(Operation::TagResource, json!({"ResourceId": id, "TagList": tags})).await;

    let mut input = json!({"ResourceId": id, "MaxResults": 1});
    let mut listed = Vec::new();
    for _ in &keys {
        let page = fixture.call(Operation::ListTags, input.clone()).await;
        let key = page["TagList"][0]["Key"].as_str().unwrap().to_owned();
        fixture.call(Operation::UntagResource, json!({"ResourceId": id, "TagKeyList": [key]})).await;
        listed.push(key);
        input["NextToken"] = page["NextToken"].clone();
    }
    assert!(input["NextToken"].is_null(), "{input}");
    listed[3..].sort();
    assert_eq!(listed, keys);
    fixture.account.unwrap().close().await;
}

/// Every later release must open this file too.
#[tokio::test(flavor = "multi_thread")]
async fn an_account_of_the_first_version_opens() {
    let mut fixture = Fixture::open().await;
    fixture.account.take().unwrap().close().await;
    let file = fixture.dir.path().join("account/account.json");
    fs::write(&file, include_str!("account_1.json")).unwrap();
    fixture.reopen().await;
    let mut description = fixture.cluster("cluster-xv3y33yqvm5").await;
    description.as_object_mut().unwrap().retain(|name, _| {
        !["VpcId", "CreateTimestamp", "HsmTypeRollbackExpiration"].contains(&name.as_str())
    });
    let expected = json!({
        "BackupPolicy": "DEFAULT",
        "BackupRetentionPolicy": {"Type": "DAYS", "Value": "7"},
        "Certificates": {"ClusterCertificate": "PEM"},
        "ClusterId": "cluster-xv3y33yqvm5",
        "HsmType": "hsm2m.medium",
        "Hsms": [],
        "Mode": "FIPS",
        "NetworkType": "DUALSTACK",
        "SecurityGroup": "sg-82e848999b01d6fa2",
        "SourceBackupId": "backup-j3sx6iknc6l",
        "State": "ACTIVE",
        "SubnetMapping": {"us-east-1a": "subnet-0e358c43"},
        "TagList": [{"Key": "Name", "Value": "east"}],
    });
    assert_eq!(description, expected);
    fixture.account.take().unwrap().close().await;

    fs::write(&file, r#"{"version": 2}"#).unwrap();
    let later = Account::open(&fixture.dir.path().join("account"), Options::default()).await;
    assert!(matches!(later, Err(OpenError::Version(_, 2))));
    assert_eq!(fs::read_to_string(&file).unwrap(), r#"{"version": 2}"#);
}
