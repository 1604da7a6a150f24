//! Operations that take time at AWS, tested by advancing the clock.

use std::time::Duration;

use hsmd::engine::clock::Clock;
use serde_json::json;
use service::account::operation::Operation;
use testutils::socket::listen;
use tokio::time::sleep;

use crate::account::Fixture;

const DAY: Duration = Duration::from_secs(24 * 60 * 60);

#[tokio::test(flavor = "multi_thread")]
async fn transitional_states_last_as_long_as_configured() {
    let mut fixture = Fixture::open().await;
    fixture.pace = Duration::from_secs(3600);
    fixture.reopen().await;
    let id = fixture.new_cluster().await;
    assert_eq!(fixture.cluster(&id).await["State"], "CREATE_IN_PROGRESS");
    let hsm = json!({"ClusterId": id, "AvailabilityZone": "us-east-1a"});
    let (kind, reason) = fixture.refusal(Operation::CreateHsm, hsm).await;
    assert_eq!(kind, "CloudHsmInvalidRequestException");
    assert_eq!(reason, format!("Cluster {id} is in state CREATE_IN_PROGRESS."));
    fixture.clock.advance(fixture.pace);
    assert_eq!(fixture.cluster(&id).await["State"], "UNINITIALIZED");

    let hsm = fixture.new_hsm(&id, "us-east-1a").await;
    let cluster = fixture.cluster(&id).await;
    assert_eq!(cluster["Hsms"][0]["State"], "CREATE_IN_PROGRESS");
    assert_eq!(cluster["Certificates"], json!({}));
    fixture.clock.advance(fixture.pace);
    assert_eq!(fixture.cluster(&id).await["Hsms"][0]["State"], "ACTIVE");
    fixture.initialize(&id).await;
    assert_eq!(fixture.cluster(&id).await["State"], "INITIALIZE_IN_PROGRESS");
    fixture.clock.advance(fixture.pace);
    assert_eq!(fixture.cluster(&id).await["State"], "INITIALIZED");

    fixture.call(Operation::DeleteHsm, json!({"ClusterId": id, "HsmId": hsm["HsmId"]})).await;
    assert_eq!(fixture.cluster(&id).await["Hsms"][0]["State"], "DELETE_IN_PROGRESS");
    let backups = fixture.call(Operation::DescribeBackups, json!({})).await;
    assert_eq!(backups["Backups"][0]["BackupState"], "CREATE_IN_PROGRESS");
    fixture.reopen().await;
    assert_eq!(fixture.cluster(&id).await["Hsms"][0]["State"], "DELETE_IN_PROGRESS");
    fixture.clock.advance(2 * fixture.pace);
    assert_eq!(fixture.cluster(&id).await["Hsms"], json!([]));
    fixture.account.take().unwrap().close().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_clock_that_goes_back_reopens_no_step() {
    let mut fixture = Fixture::open().await;
    fixture.clock.advance(DAY / 2);
    let id = fixture.active_cluster().await;
    fixture.new_hsm(&id, "us-east-1b").await;

    fixture.clock = Clock::default();
    fixture.reopen().await;
    let cluster = fixture.cluster(&id).await;
    assert_eq!([&cluster["State"], &cluster["Hsms"][0]["State"]], ["ACTIVE"; 2]);
    assert_eq!(
        fixture.call(Operation::DescribeBackups, json!({})).await["Backups"][0]["BackupState"],
        "READY"
    );
    assert_eq!(fixture.new_hsm(&id, "us-east-1a").await["State"], "CREATE_IN_PROGRESS");
    fixture.account.unwrap().close().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn backups_are_created_daily_and_all_but_the_last_expire() {
    let mut fixture = Fixture::open().await;
    let id = fixture.active_cluster().await;
    let week = json!({"ClusterId": id, "BackupRetentionPolicy": {"Type": "DAYS", "Value": "7"}});
    assert_eq!(fixture.call(Operation::ModifyCluster, week).await["Cluster"]["State"], "ACTIVE");
    let first = wait_for_another(&fixture, &[]).await;
    let second = wait_for_another(&fixture, std::slice::from_ref(&first)).await;
    fixture.call(Operation::ModifyBackupAttributes, json!({"BackupId": first, "NeverExpires": true})).await;
    let third = wait_for_another(&fixture, &[first.clone(), second.clone()]).await;
    fixture.call(Operation::DeleteBackup, json!({"BackupId": third})).await;
    assert_eq!(ids(&fixture).await, [third.clone(), second.clone(), first.clone()]);
    // Deleting the HSM creates a final backup, and ends the daily ones.
    let hsm = fixture.cluster(&id).await["Hsms"][0]["HsmId"].clone();
    fixture.call(Operation::DeleteHsm, json!({"ClusterId": id, "HsmId": hsm})).await;
    let last = ids(&fixture).await[0].clone();
    fixture.clock.advance(8 * DAY);
    fixture.reopen().await;
    assert_eq!(ids(&fixture).await, [last.clone(), second, first.clone()]);
    fixture.clock.advance(7 * DAY);
    assert_eq!(ids(&fixture).await, [last, first]);
    fixture.account.unwrap().close().await;
}

async fn ids(fixture: &Fixture) -> Vec<String> {
    let backups = fixture.call(Operation::DescribeBackups, json!({})).await;
    let all = backups["Backups"].as_array().unwrap().iter();
    all.map(|backup| backup["BackupId"].as_str().unwrap().to_owned()).collect()
}

/// Advances the clock by a day, and returns the new daily backup.
async fn wait_for_another(fixture: &Fixture, before: &[String]) -> String {
    fixture.clock.advance(DAY + Duration::from_secs(60));
    loop {
        let new = ids(fixture).await.into_iter().find(|id| !before.contains(id));
        if let Some(new) = new {
            return new;
        }
        sleep(Duration::from_millis(50)).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_hsm_whose_address_is_in_use_reports_it_and_recovers() {
    let mut fixture = Fixture::open().await;
    let id = fixture.new_cluster().await;
    let hsm = fixture.new_hsm(&id, "us-east-1a").await;
    fixture.account.take().unwrap().close().await;
    let address = format!("{}:{}", hsm["EniIp"].as_str().unwrap(), fixture.port);
    let other = listen(&address);
    fixture.reopen().await;
    let description = fixture.cluster(&id).await["Hsms"][0].clone();
    assert_eq!(description["State"], "DEGRADED");
    assert!(description["StateMessage"].as_str().unwrap().contains(&address), "{description}");
    drop(other);
    while fixture.cluster(&id).await["Hsms"][0]["State"] != "ACTIVE" {
        sleep(Duration::from_millis(50)).await;
    }
    fixture.account.take().unwrap().close().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn concurrent_calls_are_serialized() {
    let fixture = Fixture::open().await;
    let id = fixture.new_cluster().await;
    let one = || {
        fixture.try_call(
            "us-east-1",
            Operation::CreateHsm,
            json!({"ClusterId": id, "AvailabilityZone": "us-east-1a"}),
        )
    };
    let (first, second, third) = tokio::join!(one(), one(), one());
    let done = [&first, &second, &third].iter().filter(|result| result.is_ok()).count();
    assert_eq!(done, 1, "a cluster takes no second HSM before it is active: {first:?} {second:?} {third:?}");
    fixture.account.unwrap().close().await;
}
