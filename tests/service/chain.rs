//! A cluster whose owner signs with an intermediate CA.

use std::fs;

use protocol::user::UserType;
use serde_json::json;
use service::account::operation::Operation;

use crate::account::{Fixture, PASSWORD, login, openssl, send};

#[tokio::test(flavor = "multi_thread")]
async fn a_client_with_only_the_root_trusts_every_hsm() {
    let mut fixture = Fixture::open().await;
    let id = fixture.new_cluster().await;
    let first = fixture.new_hsm(&id, "us-east-1a").await;
    let directory = fixture.dir.path().to_owned();
    let csr = fixture.cluster(&id).await["Certificates"]["ClusterCsr"].as_str().unwrap().to_owned();
    fs::write(directory.join("cluster.csr"), csr).unwrap();
    let new_ca = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-384 -nodes -days 9";
    for command in [
        format!("{new_ca} -subj /CN=root -keyout root.key -out customerCA.crt"),
        format!("{new_ca} -subj /CN=issuing -keyout ca.key -CA customerCA.crt -CAkey root.key -out ca.crt"),
        "x509 -req -in cluster.csr -CA ca.crt -CAkey ca.key -days 9 -sha224 -out cluster.crt".to_owned(),
    ] {
        openssl(&directory, &command);
    }
    let read = |name| fs::read_to_string(directory.join(name)).unwrap();
    let with = |anchor| json!({"ClusterId": id, "SignedCert": read("cluster.crt"), "TrustAnchor": anchor});
    let (_, reason) = fixture.refusal(Operation::InitializeCluster, with(read("customerCA.crt"))).await;
    assert!(reason.contains("unable to get local issuer certificate"), "{reason}");
    fixture.call(Operation::InitializeCluster, with(read("ca.crt") + &read("customerCA.crt"))).await;
    fixture.activate(first["EniIp"].as_str().unwrap()).await;
    let second = fixture.new_hsm(&id, "us-east-1b").await;
    fixture.reopen().await;
    for hsm in [first, second] {
        let mut console = fixture.console(hsm["EniIp"].as_str().unwrap()).await;
        send(&mut console, login(UserType::Co, "admin", PASSWORD)).await.unwrap();
    }
}
