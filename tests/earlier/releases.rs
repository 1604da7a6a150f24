//! Programs of different releases, side by side.

use std::sync::Arc;

use client::cluster::{Cluster, Dial, PreparedRequest, ServerError};
use client::interrupt::Interrupt;
use client::{Client, Error, Settings};
use files::config::Config;
use protocol::creation::Property;
use protocol::device::DescribePartition;
use protocol::key::FindKeys;
use protocol::message::{Call, OperationId, Round, VERSION};
use protocol::quorum::{GetMValue, Service};
use protocol::release::FIRST;
use protocol::search::SearchKeys;
use protocol::session::Login;
use protocol::user::{CreateUser, DeleteUser, UserType};
use protocol::{Operation, Refusal, Secret};
use testutils::older_hsm::older_hsm;
use testutils::process::{cli, run};
use testutils::signer::{create, sign};
use wire::Limits;
use wire::anchor::Anchor;
use wire::frame::encode;
use wire::link::{Address, Link};
use wire::verifier::{Trust, client_config};

use crate::{Fixture, RELEASES, stop};

#[tokio::test(flavor = "multi_thread")]
async fn an_older_hsm_refuses_what_it_cannot_do_and_the_login_stays() {
    let fixture = Fixture::of(RELEASES[0]);
    let daemon = fixture.run("cluster");
    let config = Config::load(&fixture.path("cluster/cloudhsm_mgmt_util.cfg")).unwrap();
    let older = older_hsm(1, &fixture.path("cluster/hsm0"), fixture.address()).await;
    let dial = Dial { address: Address::Socket(older), ..Dial::new(&config.entries()[0]).unwrap() };
    let mut cluster = Cluster::new(vec![dial], Limits::default(), Interrupt::default());
    cluster.open(&[0], |_| (), |_, _| ()).await;
    assert!(cluster.servers()[0].is_trusted(), "{}", cluster.servers()[0].down_reason());
    assert!(cluster.execute(&[0], &PreparedRequest::new(login()).unwrap()).await[0].is_ok());
    let refused = cluster.read(&[0], DescribePartition).await.unwrap().pop().unwrap();
    assert_eq!(refused.err(), Some(ServerError::Refused(Refusal::OlderRelease)));
    let m_value = GetMValue { service: Service::MiscCo };
    assert_eq!(cluster.read(&[0], m_value).await.unwrap(), [Ok(2)], "only who is logged in may ask");
    cluster.close().await;
    stop(daemon);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_older_client_gets_refusals_that_it_knows() {
    let fixture = Fixture::of(RELEASES[0]);
    let daemon = fixture.run("cluster");
    let anchor = Anchor::load(&fixture.path("cluster/customerCA.crt")).unwrap();
    for (version, created, deleted) in [
        (FIRST, Refusal::UserExists, Refusal::NoSuchUser),
        (VERSION, Refusal::CreatedAlready, Refusal::DeletedAlready),
    ] {
        let tls = Arc::new(client_config(Trust::Owner(anchor.clone()), None).unwrap());
        let address = Address::Socket(fixture.address());
        let mut link = Link::open_as(version, &address, tls, &Limits::default()).await.unwrap();
        let user_type = UserType::Cu;
        let name = format!("eve{version}");
        let password = Secret::new("crypto999".to_owned());
        let create = CreateUser { user_type, name: name.clone(), password, second_factor: None };
        let delete = DeleteUser { user_type, name };
        let create = create.into_request();
        let delete = delete.into_request();
        let requests = [login().into_request(), create.clone(), create, delete.clone(), delete];
        let mut refusals = Vec::new();
        for (id, request) in requests.into_iter().enumerate() {
            let round = Round::Perform(OperationId(id as u128 + 100 * u128::from(version)));
            let response;
            (link, response) =
                link.call(encode(&Call { round, request }).unwrap(), &Limits::default()).await.unwrap();
            refusals.push(response.err());
        }
        assert_eq!(refusals, [None, None, Some(created), None, Some(deleted)], "version {version}");
    }
    stop(daemon);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_client_creates_finds_and_deletes_keys_on_an_hsm_without_identities() {
    let fixture = Fixture::of("91ca691");
    let _daemon = fixture.run("cluster");
    let config = Config::load(&fixture.path("cluster/cloudhsm_mgmt_util.cfg")).unwrap();
    let older = older_hsm(7, &fixture.path("cluster/hsm0"), fixture.address()).await;
    let dial = Dial { address: Address::Socket(older), ..Dial::new(&config.entries()[0]).unwrap() };
    let mut cluster = Client::new(Settings::of_all(vec![dial])).connection(Interrupt::default());
    let name = "alice".to_owned();
    let password = Secret::new("crypto123".to_owned());
    cluster.log_in(Login { user_type: UserType::Cu, name, password, second_factor: None }).await.unwrap();
    let quorum = |m| vec![Property::SharedWith(vec!["bob".to_owned()]), Property::Quorum(m)];
    create(&mut cluster, "new", quorum(3)).await.unwrap_err();
    let frozen = create(&mut cluster, "new", vec![Property::Unmodifiable]).await;
    assert!(matches!(frozen, Err(Error::Refused(Refusal::OlderRelease))));
    let separate = create(&mut cluster, "new", [quorum(2), vec![Property::UseQuorum(2)]].concat()).await;
    assert!(matches!(separate, Err(Error::Refused(Refusal::OlderRelease))));
    let key = create(&mut cluster, "new", quorum(2)).await.unwrap();
    let (_, (description, attributes)) = cluster.inspect(&key).await.unwrap().remove(0);
    assert_eq!((description.m_value, attributes), (2, cluster.attributes(&key).await.unwrap()));
    assert!(matches!(sign(&mut cluster, &key, "new").await, Err(Error::Refused(Refusal::MxnAuthFailed))));
    cluster.delete(&key).await.unwrap();
    let search = SearchKeys::Held(FindKeys { label: Some("new".to_owned()), ..FindKeys::default() });
    assert_eq!(cluster.find(&search).await.unwrap().len(), 1, "one public half");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_member_of_an_older_release_is_offered_only_keys_that_it_can_hold() {
    let cluster = testutils::cluster::Cluster::activated(2);
    let both = cluster.run();
    cluster.play("loginHSM CO admin officer123\ncreateUser CU alice crypto12\ny\n").with_code(0);
    drop(both);
    let first = cluster.run_hsm(0);
    cluster
        .configure_applications(|cluster| cluster["options"]["disable_key_availability_check"] = true.into());
    let lines = "login --username alice --role crypto-user --password crypto12\n\
        key generate-asymmetric-pair ec --curve ed25519 --public-label new --private-label new\n\
        key generate-symmetric aes --key-length-bytes 16 --label plain\n";
    run(cli(&["interactive", "--config"]).arg(cluster.path("cloudhsm-pkcs11.cfg")), lines).with_code(0);
    drop(first);
    // To the first HSM, the second seems to have version 4.
    let older = older_hsm(
        4,
        &cluster.path("hsm1"),
        format!("{}:{}", cluster.address(1), cluster.port).parse().unwrap(),
    )
    .await;
    cluster.set(0, |settings| {
        settings["members"][1] =
            serde_json::json!({ "node_id": 1, "hostname": "127.0.0.1", "port": older.port() });
    });
    cluster.set_replication_interval(Some(1));
    let _first = cluster.run_hsm(0);
    let second = cluster.run_hsm(1);
    second.wait_for_log("keys brought up to date");
    for (handle, code) in [(7, 1), (8, 0)] {
        cluster.play(&format!("loginHSM CU alice crypto12\nserver 1\ngetKeyInfo {handle}\n")).with_code(code);
    }
}

pub(crate) fn login() -> Login {
    let name = "admin".to_owned();
    let password = Secret::new("officer123".to_owned());
    Login { user_type: UserType::Co, name, password, second_factor: None }
}
