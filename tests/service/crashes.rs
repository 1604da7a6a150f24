//! HSMs crash at random times, also during a call.

use std::time::{Duration, Instant};

use protocol::user::UserType;
use serde_json::{Value, json};
use service::account::operation::Operation;
use service::error::ApiError;
use service::model::names::{ClusterId, HsmId};
use testutils::random::{SeededRandom, seed};
use tokio::time::sleep;

use crate::account::{EAST, Fixture, PASSWORD, login, send};

#[tokio::test(flavor = "multi_thread")]
async fn crashed_hsms_restart_with_their_data() {
    let seed = seed();
    let fixture = Fixture::open().await;
    let mut random = SeededRandom::new(seed, "crashes");
    let cluster = fixture.active_cluster().await;
    let end = Instant::now() + Duration::from_secs(8);
    while Instant::now() < end {
        let hsms = hsms(&fixture, &cluster).await;
        let victim = HsmId::parse(&hsms[random.below(hsms.len())].0).unwrap();
        let after = [Duration::ZERO, random.millis(0..60)][random.below(2)];
        let account = fixture.account.clone().unwrap();
        let crash = tokio::spawn(async move {
            sleep(after).await;
            account.abort(&victim);
        });
        let kind = random.below(3);
        let trace = format!("SEED={seed}: call {kind} on {hsms:?}, a death after {after:?}");
        // A crash may fail the call with an internal error, which clients retry.
        let mut done = change(&fixture, &cluster, kind, &hsms).await;
        let mut tries = 0;
        while let (Err(ApiError::InternalFailure(_)), 0..5) = (&done, tries) {
            done = change(&fixture, &cluster, kind, &hsms).await;
            tries += 1;
        }
        assert!(done.is_ok(), "{done:?} after {tries} tries, {trace}");
        crash.await.unwrap();
        for (id, address) in self::hsms(&fixture, &cluster).await {
            wait_for(&fixture, &cluster, (&id, &address), &trace).await;
        }
    }
    fixture.account.unwrap().close().await;
}

/// Adds an HSM, deletes one, or creates a backup.
async fn change(
    fixture: &Fixture,
    cluster: &str,
    kind: usize,
    hsms: &[(String, String)],
) -> Result<(), ApiError> {
    let (operation, input) = match kind {
        0 if hsms.len() < 3 => {
            (Operation::CreateHsm, json!({"ClusterId": cluster, "AvailabilityZone": "us-east-1b"}))
        }
        1 if hsms.len() > 1 => (Operation::DeleteHsm, json!({"ClusterId": cluster, "HsmId": hsms[0].0})),
        _ => {
            let account = fixture.account.as_ref().unwrap();
            return account.back_up(ClusterId::parse(cluster).unwrap()).await.map(drop);
        }
    };
    fixture.try_call(EAST, operation, input).await.map(drop)
}

/// Returns the ID and address of each HSM.
async fn hsms(fixture: &Fixture, cluster: &str) -> Vec<(String, String)> {
    let description = fixture.cluster(cluster).await["Hsms"].clone();
    let text = |value: &Value| value.as_str().unwrap().to_owned();
    description.as_array().unwrap().iter().map(|hsm| (text(&hsm["HsmId"]), text(&hsm["EniIp"]))).collect()
}

/// Waits until the HSM is ACTIVE and accepts the CO's login. A crashed HSM is still shown as ACTIVE for a moment.
async fn wait_for(fixture: &Fixture, cluster: &str, (id, address): (&str, &str), trace: &str) {
    let deadline = Instant::now() + Duration::from_secs(60);
    loop {
        let description = fixture.cluster(cluster).await["Hsms"].clone();
        let hsm = description.as_array().unwrap().iter().find(|hsm| hsm["HsmId"] == id).unwrap();
        let mut console = fixture.console(address).await;
        let login_result = send(&mut console, login(UserType::Co, "admin", PASSWORD)).await;
        match hsm["State"].as_str().unwrap() {
            "ACTIVE" if login_result.is_ok() => return,
            "ACTIVE" | "DEGRADED" => {}
            other => panic!("{other}, {trace}"),
        }
        assert!(Instant::now() < deadline, "{hsm} {login_result:?}, {trace}");
        sleep(Duration::from_millis(20)).await;
    }
}
