//! An application outlives all HSMs that its cluster had when it started.

use std::time::Duration;

use client::cluster::Dial;
use client::interrupt::Interrupt;
use client::{Client, Coverage, Settings};
use files::config::ServerConfig;
use protocol::Secret;
use protocol::user::{CreateUser, UserType};
use serde_json::json;
use service::account::operation::Operation;
use testutils::signer::{create, sign};

use crate::account::{Fixture, PASSWORD, login};

#[tokio::test(flavor = "multi_thread")]
async fn a_client_keeps_signing_while_all_its_hsms_are_replaced() {
    let fixture = Fixture::open().await;
    let id = fixture.active_cluster().await;
    let address = fixture.new_hsm(&id, "us-east-1a").await["EniIp"].as_str().unwrap().to_owned();
    let server = ServerConfig::new(&address, fixture.port, &fixture.dir.path().join("customerCA.crt"));
    let mut cluster =
        Client::new(Settings::new(vec![Dial::new(&server).unwrap()])).connection(Interrupt::default());
    cluster.log_in(login(UserType::Co, "admin", PASSWORD)).await.unwrap();
    let user_type = UserType::Cu;
    let password = Secret::new(PASSWORD.to_owned());
    cluster
        .change(
            &[],
            CreateUser { user_type, name: "app".to_owned(), password, second_factor: None },
            Coverage::All,
        )
        .await
        .unwrap();
    cluster.log_in(login(user_type, "app", PASSWORD)).await.unwrap();
    let key = create(&mut cluster, "key", Vec::new()).await.unwrap();
    for _ in 0..2 {
        for old in fixture.cluster(&id).await["Hsms"].as_array().unwrap() {
            fixture.new_hsm(&id, "us-east-1a").await;
            fixture.call(Operation::DeleteHsm, json!({ "ClusterId": id, "HsmId": old["HsmId"] })).await;
            // The list of members may be a quarter of a second old.
            for _ in 0..4 {
                sign(&mut cluster, &key, "key").await.unwrap();
                tokio::time::sleep(Duration::from_millis(100)).await;
            }
        }
    }
    cluster.delete(&key).await.unwrap();
    assert_eq!(cluster.members().len(), 2);
}
