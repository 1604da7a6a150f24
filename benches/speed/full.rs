//! Times a change on a full HSM, against the same change on an HSM with one key.

use std::time::{Duration, Instant};

use client::cluster::Cluster;
use futures_util::future::join_all;
use protocol::Secret;
use protocol::attribute::{Attribute, SetAttribute, Value};
use protocol::key::MAX_KEYS;
use protocol::key::{GenerateKey, KeyHandle, KeySpec, Template};
use protocol::user::MAX_USERS;
use protocol::user::{CreateUser, UserType};
use tokio::runtime::Runtime;

use super::hsms::{Hsms, add_keys, send};
use super::rounds::{Comparison, Row};

/// The changes in one round.
const CHANGES: u32 = 500;

pub(crate) fn compare() -> Vec<Row> {
    let full = Hsms::start(1, 93);
    let empty = Hsms::start(1, 94);
    let runtime = Runtime::new().unwrap();
    let (mut full_client, full_key) = runtime.block_on(async {
        fill_with_users(&full).await;
        fill_with_keys(&full).await
    });
    let (mut empty_client, empty_key) = runtime.block_on(async {
        let mut client = empty.alice().await;
        let key = generate_key(&mut client).await;
        (client, key)
    });
    let comparison =
        Comparison { what: "a change on a full HSM", peer: "on an empty one", budget: Some(1.3), rounds: 15 };
    vec![comparison.run(
        || runtime.block_on(change(&mut full_client, full_key)),
        || runtime.block_on(change(&mut empty_client, empty_key)),
    )]
}

/// Creates users up to the HSM's limit.
async fn fill_with_users(hsms: &Hsms) {
    let officers = join_all((0..4).map(async |officer| {
        let mut cluster = hsms.officer().await;
        // The CO, the appliance user and alice already exist.
        for number in (officer..MAX_USERS - 3).step_by(4) {
            let name = format!("user{number}");
            let password = Secret::new("a password".to_owned());
            let user_type = UserType::Cu;
            send(&mut cluster, CreateUser { user_type, name, password, second_factor: None }).await;
        }
        cluster
    }));
    drop(officers.await);
}

/// Generates keys up to the HSM's limit. Returns a client of their owner, and the first key.
async fn fill_with_keys(hsms: &Hsms) -> (Cluster, KeyHandle) {
    let mut client = hsms.alice().await;
    let first = generate_key(&mut client).await;
    add_keys(hsms, MAX_KEYS - 1, &Template::default()).await;
    (client, first)
}

async fn generate_key(cluster: &mut Cluster) -> KeyHandle {
    let spec = KeySpec::Aes { bytes: 32 };
    send(cluster, GenerateKey { spec, template: Template::default() }).await[0]
}

/// Returns the mean time of a change.
async fn change(cluster: &mut Cluster, handle: KeyHandle) -> Duration {
    let start = Instant::now();
    for number in 0..CHANGES {
        let value = Value::Text(format!("label {number}"));
        send(cluster, SetAttribute { handle, attribute: Attribute::Label, value }).await;
    }
    start.elapsed() / CHANGES
}
