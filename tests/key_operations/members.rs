//! Members that join the cluster, and programs of another protocol version.

use std::sync::Arc;
use std::thread;
use std::time::Duration;

use client::cluster::Dial;
use client::{Client, Connection, Settings};
use files::config::Config;
use protocol::message::{Hello, MEMBER, VERSION, Welcome};
use protocol::search::SearchKeys;
use protocol::user::ListUsers;
use testutils::acceptor::acceptor;
use testutils::process::{hsmd, run, utf8};
use testutils::raw_client::socket_address;
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Runtime;
use tokio_rustls::TlsConnector;
use wire::frame::{MAX_HELLO, decode, encode, frames};
use wire::link::Address;
use wire::verifier::{Trust, client_config};

use crate::{log_in, start};

#[test]
fn the_next_call_learns_of_a_new_member() {
    let (cluster, _daemons) = start(2);
    let clients = [log_in(&cluster), log_in(&cluster)];
    run(&mut hsmd(&["cluster", "add-member", "--dir", utf8(&cluster.path(""))]), "").with_code(0);
    let _new = cluster.run_hsm(2);
    // The first call goes to one member, the second to all.
    clients[0].random(&mut [0; 16]).unwrap();
    clients[1].find_keys(&SearchKeys::Held(Default::default())).unwrap();
    for client in clients {
        assert_eq!(client.run(async |connection| Ok(connection.members())).unwrap().len(), 3);
    }
}

#[test]
fn fresh_replies_stand_for_a_probe_unless_a_member_is_down_or_counts_requests() {
    let (cluster, _daemons) = start(2);
    let client = log_in(&cluster);
    let directory = cluster.path("");
    // A busy machine may pause this thread after any one reply.
    let is_ever_confirmed = |pause: Duration| {
        let attempt = async |connection: &mut Connection| {
            connection.send_to_all(&[], ListUsers).await?;
            thread::sleep(pause);
            Ok(connection.is_just_confirmed())
        };
        (0..50).any(|_| client.run(attempt).unwrap())
    };
    let inject = |fault: &str| run(&mut hsmd(&["fault", utf8(&directory), fault]), "").with_code(0);

    assert!(is_ever_confirmed(Duration::ZERO));
    assert!(!is_ever_confirmed(Duration::from_millis(2)));

    inject("server 1 dies after 1000");
    assert!(!is_ever_confirmed(Duration::ZERO));
    inject("server 1 is back");
    assert!(is_ever_confirmed(Duration::ZERO));
    inject("server 1 is down");
    assert!(!is_ever_confirmed(Duration::ZERO));
}

#[test]
fn an_hsm_tells_a_client_of_another_version_its_own_and_hangs_up() {
    let (cluster, _daemons) = start(1);
    Runtime::new().unwrap().block_on(async {
        for version in [1, VERSION - 1, VERSION + 1, MEMBER | 1] {
            let tcp = TcpStream::connect(socket_address(&cluster, 0)).await.unwrap();
            let tls = TlsConnector::from(Arc::new(client_config(Trust::Nobody, None).unwrap()));
            let mut raw = frames(tls.connect("localhost".try_into().unwrap(), tcp).await.unwrap(), MAX_HELLO);
            raw.send(encode(&Hello { version }).unwrap()).await.unwrap();
            let welcome: Welcome = decode(&raw.next().await.unwrap().unwrap()).unwrap();
            assert_eq!(welcome.version, VERSION);
            assert!(raw.next().await.is_none_or(|frame| frame.is_err()), "{version}");
        }
    });
}

#[test]
fn a_client_names_both_versions_and_what_to_upgrade() {
    let (cluster, _daemons) = start(1);
    let runtime = Runtime::new().unwrap();
    let server = Config::load(&cluster.config()).unwrap().entries()[0].clone();
    for (version, remedy) in [(VERSION - 1, "hsmd, and restart it"), (VERSION + 1, "this program")] {
        let tls = acceptor(&cluster.path("hsm0"));
        let listener = runtime.block_on(TcpListener::bind("127.0.0.1:0")).unwrap();
        let address = Address::Socket(listener.local_addr().unwrap());
        runtime.spawn(async move {
            while let Ok((tcp, _)) = listener.accept().await {
                let mut client = frames(tls.accept(tcp).await.unwrap(), MAX_HELLO);
                client.next().await.unwrap().unwrap();
                client
                    .send(encode(&Welcome { version, hsm_id: "hsm-other".to_owned() }).unwrap())
                    .await
                    .unwrap();
            }
        });

        let client = Client::new(Settings::of_all(vec![Dial { address, ..Dial::new(&server).unwrap() }]));
        let error = client.log_in("alice", "crypto12").unwrap_err().to_string();
        let expected = format!("speaks protocol version {version}, this program {VERSION}; upgrade {remedy}");
        assert!(error.contains(&expected), "{error}");
    }
}
