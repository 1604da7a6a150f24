//! A server that is unreachable or fails authentication does not affect the others.

use std::io::ErrorKind;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use client::cluster::authenticated_users;
use client::interrupt::Interrupt;
use hsmd::faults::{ConnectionFault, Relay};
use hsmd::serving::run::RunningHsm;
use testutils::cluster::Cluster;
use testutils::environment::clean_command;
use testutils::process::wait_limit;
use testutils::servers::{SHORT_TIMEOUTS, Servers};
use tokio::net::TcpStream;

use crate::{ALL_SERVERS, describe};

#[tokio::test(flavor = "multi_thread")]
async fn a_connection_fault_affects_only_its_server_and_is_reported() {
    let mut cluster = Servers::start(3);
    let long = cluster.limits;
    for (fault, expected) in [
        ("refuses", "Connection refused"),
        ("stalls", "Connection timed out (TLS handshake not done within 2s)"),
        ("is no HSM", "the TLS handshake failed (the answer was not TLS)"),
        ("has another key", "limited"),
    ] {
        cluster.limits.handshake = if fault == "stalls" { SHORT_TIMEOUTS.handshake } else { long.handshake };
        for faulty in ALL_SERVERS {
            cluster.inject(faulty, fault);
            let mut console = cluster.console(&Interrupt::default());
            let mut outcomes = Vec::new();
            console.open(&ALL_SERVERS, |_| (), |_, opened| outcomes.push(describe(opened))).await;
            let mut wanted = ["trusted"; 3];
            wanted[faulty] = expected;
            assert_eq!(outcomes, wanted, "{fault:?} on server {faulty}");
            cluster.inject(faulty, "is back");
        }
    }
}

/// Between `fork` and `exec`, a child holds a copy of every descriptor, including the relay's listener.
#[tokio::test(flavor = "multi_thread")]
async fn a_relay_stops_and_resumes_listening_while_processes_are_spawned() {
    let cluster = Cluster::new(1);
    let any_port = "127.0.0.1:0".parse().unwrap();
    let hsm = RunningHsm::start(&cluster.path("hsm0"), Some(any_port)).await.unwrap();
    let relay = Relay::start(&hsm, any_port).unwrap();
    let is_finished = Arc::new(AtomicBool::new(false));
    let starting = std::thread::spawn({
        let is_finished = Arc::clone(&is_finished);
        move || {
            while !is_finished.load(Ordering::Relaxed) {
                clean_command("true").status().unwrap();
            }
        }
    });
    for _ in 0..500 {
        relay.set_connection_fault(ConnectionFault::Refuses).await.unwrap();
        let refused = TcpStream::connect(relay.address).await.unwrap_err();
        assert_eq!(refused.kind(), ErrorKind::ConnectionRefused);
        relay.set_connection_fault(ConnectionFault::Open).await.unwrap();
    }
    is_finished.store(true, Ordering::Relaxed);
    starting.join().unwrap();
}

/// Tab completion uses this query. It must not wait for a faulty server, or trust an unauthenticated one.
#[tokio::test(flavor = "multi_thread")]
async fn users_are_listed_only_from_authenticated_servers_that_respond() {
    /// A delay that exceeds the given timeout, but not the default timeout of a request.
    const SLOW: &str = "is slow by 20000 ms";

    let cluster = Servers::start(3);
    let dials = cluster.dials();
    let counts = async |fault: &str| {
        let must_expire = ["stalls", SLOW].contains(&fault);
        let limit = if must_expire { SHORT_TIMEOUTS.connect } else { wait_limit() };
        let lists = authenticated_users(&dials, limit).await;
        lists.into_iter().map(|list| list.map(|users| users.len())).collect::<Vec<_>>()
    };
    assert_eq!(counts("none").await, [Some(2); 3]);
    let all_but = |faulty: usize| ALL_SERVERS.map(|number| (number != faulty).then_some(2));
    let connection_faults = ["refuses", "stalls", "is no HSM", "has another key", SLOW];
    for (fault, faulty) in connection_faults.into_iter().zip(ALL_SERVERS.into_iter().cycle()) {
        cluster.inject(faulty, fault);
        assert_eq!(counts(fault).await, all_but(faulty), "{fault:?} on server {faulty}");
        cluster.inject(faulty, "is back");
    }
    let faults = ["hangs up on a call", "sends garbage", "sends another answer", "stalls"];
    for (fault, faulty) in faults.into_iter().zip(ALL_SERVERS.into_iter().cycle()) {
        cluster.inject(faulty, &format!("{fault} after 0"));
        assert_eq!(counts(fault).await, all_but(faulty), "{fault:?} on server {faulty}");
    }
}
