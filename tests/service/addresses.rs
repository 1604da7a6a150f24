//! The addresses and ports of HSMs, and on-demand backups.

use std::net::Ipv4Addr;

use protocol::user::UserType;
use serde_json::json;
use service::account::Ports;
use service::account::operation::Operation;
use service::model::names::ClusterId;
use testutils::slot::unused_ports;
use testutils::socket::listen;

use crate::account::{Fixture, PASSWORD, login, send};

/// Returns a port range for the HSMs, and its first port.
fn ports() -> (u16, Option<Ports>) {
    let first = unused_ports(3);
    (first, Some(Ports::parse(&format!("{first}-{}", first + 2)).unwrap()))
}

/// Returns the offset in the port range of the HSM with this address.
fn port_offset(address: &str) -> u16 {
    let [_, net, zone, host] = address.parse::<Ipv4Addr>().unwrap().octets().map(u16::from);
    (net - 10) * 100 + (zone - 1) * 10 + (host - 4)
}

#[tokio::test(flavor = "multi_thread")]
async fn an_hsm_is_reached_through_a_port_of_all_interfaces() {
    let mut fixture = Fixture::open().await;
    let (first, ports) = ports();
    fixture.ports = ports;
    fixture.reopen().await;
    let id = fixture.active_cluster().await;
    let hsm = fixture.cluster(&id).await["Hsms"][0].clone();
    let port = first + port_offset(hsm["EniIp"].as_str().unwrap());
    for restart in [false, true] {
        if restart {
            fixture.reopen().await;
        }
        let mut console = fixture.console_at("127.0.0.1", port).await;
        send(&mut console, login(UserType::Co, "admin", PASSWORD)).await.unwrap();
    }
    // Deleting the HSM frees the port.
    fixture.call(Operation::DeleteHsm, json!({"ClusterId": id, "HsmId": hsm["HsmId"]})).await;
    let other = listen((Ipv4Addr::UNSPECIFIED, port));
    let zone = json!({"ClusterId": id, "AvailabilityZone": "us-east-1a", "IpAddress": hsm["EniIp"]});
    let (kind, reason) = fixture.refusal(Operation::CreateHsm, zone.clone()).await;
    assert_eq!(kind, "CloudHsmServiceException");
    assert!(reason.contains(&format!("0.0.0.0:{port}")), "{reason}");
    drop(other);
    fixture.call(Operation::CreateHsm, zone).await;
    fixture.account.unwrap().close().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_hsm_of_a_dualstack_cluster_is_reached_by_its_ipv6_address() {
    let fixture = Fixture::open().await;
    let input =
        |kind: &str| json!({"HsmType": "hsm1.medium", "SubnetIds": ["subnet-0e358c43"], "NetworkType": kind});
    for (kind, has_ipv6) in [("IPV4", false), ("DUALSTACK", true)] {
        let created = fixture.call(Operation::CreateCluster, input(kind)).await;
        let id = created["Cluster"]["ClusterId"].as_str().unwrap();
        let hsm = fixture.new_hsm(id, "us-east-1a").await;
        let address = hsm.get("EniIpV6").map(|address| address.as_str().unwrap());
        assert_eq!(address.is_some(), has_ipv6, "{hsm}");
        let Some(address) = address else { continue };
        fixture.initialize(id).await;
        let mut console = fixture.console(address).await;
        send(&mut console, login(UserType::PreCo, "admin", "password")).await.unwrap();
    }
    fixture.account.unwrap().close().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_on_demand_backup_has_the_hsms_current_state() {
    let fixture = Fixture::open().await;
    let account = fixture.account.clone().unwrap();
    let back_up = async |id: &str| account.back_up(ClusterId::parse(id).unwrap()).await;
    let uninitialized = fixture.new_cluster().await;
    let refused = back_up(&uninitialized).await.unwrap_err();
    assert_eq!(refused.to_string(), format!("Cluster {uninitialized} is not initialized."));
    let refused = back_up("cluster-22222222222").await.unwrap_err();
    assert_eq!(refused.kind(), "CloudHsmResourceNotFoundException");

    let id = fixture.active_cluster().await;
    let first = back_up(&id).await.unwrap();
    let backup = fixture.call(Operation::DescribeBackups, json!({})).await["Backups"][0].clone();
    assert_eq!(
        (backup["BackupId"].as_str().unwrap(), &backup["BackupState"]),
        (first.as_str(), &json!("READY"))
    );
    let source = json!({"HsmType": "hsm1.medium", "SubnetIds": ["subnet-0e358c43"], "SourceBackupId": first});
    let clone = fixture.call(Operation::CreateCluster, source).await["Cluster"]["ClusterId"].clone();
    let hsm = fixture.new_hsm(clone.as_str().unwrap(), "us-east-1a").await;
    let mut console = fixture.console(hsm["EniIp"].as_str().unwrap()).await;
    send(&mut console, login(UserType::Co, "admin", PASSWORD)).await.unwrap();

    let hsm = fixture.cluster(&id).await["Hsms"][0]["HsmId"].clone();
    fixture.call(Operation::DeleteHsm, json!({"ClusterId": id, "HsmId": hsm})).await;
    assert!(back_up(&id).await.unwrap_err().to_string().contains("has no HSM"));
    account.close().await;
}

/// This must hold even if the cluster was not described after its activation.
#[tokio::test(flavor = "multi_thread")]
async fn a_cluster_is_active_even_if_its_activated_hsm_is_gone() {
    let fixture = Fixture::open().await;
    let id = fixture.new_cluster().await;
    let hsm = fixture.new_hsm(&id, "us-east-1a").await;
    fixture.initialize(&id).await;
    fixture.activate(hsm["EniIp"].as_str().unwrap()).await;
    fixture.call(Operation::DeleteHsm, json!({"ClusterId": id, "HsmId": hsm["HsmId"]})).await;
    assert_eq!(fixture.cluster(&id).await["State"], "ACTIVE");
    fixture.account.unwrap().close().await;
}
