//! The limits on unauthenticated connections.

use std::sync::Arc;
use std::time::{Duration, Instant};

use protocol::Request;
use protocol::device::DescribeHsm;
use protocol::message::{Call, Hello, OperationId, Round, VERSION};
use protocol::session::Logout;
use protocol::user::UserType;
use rustls::pki_types::ServerName;
use serde::Serialize;
use serde_json::{Value, json};
use testutils::cluster::{CO_PASSWORD, Cluster};
use testutils::raw_client::{LONG_TIMEOUTS, connect, connect_as_co, dial, login, send, socket_address};
use tokio::io::AsyncWriteExt;
use tokio::net::TcpStream;
use tokio::time::{sleep, timeout};
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use wire::Limits;
use wire::frame::{Frames, MAX_RESPONSE, encode, frames};
use wire::link::Link;
use wire::verifier::{Trust, client_config};

type RawConnection = Frames<TlsStream<TcpStream>>;

#[tokio::test(flavor = "multi_thread")]
async fn the_oldest_unauthenticated_connection_is_evicted_and_a_logged_in_one_stays() {
    let (cluster, _daemon) =
        with_limits(json!({ "max_connections": 4, "max_connections_per_address": 3 }), 5);
    let dial = dial(&cluster, 0);
    let session = connect_as_co(&dial, &LONG_TIMEOUTS).await.unwrap();
    let mut anonymous = Vec::new();
    for _ in 0..6 {
        anonymous.push(connect(&dial, &LONG_TIMEOUTS).await.unwrap());
    }
    wait_until_closed(&mut anonymous[..3]).await;
    let open: Vec<bool> = anonymous.iter_mut().map(Link::is_idle).collect();
    assert_eq!(open, [false, false, false, true, true, true]);
    assert!(send(session, Request::DescribeHsm(DescribeHsm)).await.is_some());
}

#[tokio::test(flavor = "multi_thread")]
async fn logged_in_sessions_may_use_all_connections() {
    let (cluster, _daemon) =
        with_limits(json!({ "max_connections": 2, "max_connections_per_address": 1 }), 3);
    let dial = dial(&cluster, 0);
    let mut sessions = Vec::new();
    for _ in 0..3 {
        sessions.push(connect_as_co(&dial, &LONG_TIMEOUTS).await.unwrap());
    }
    let waiting = tokio::spawn(async move { connect_as_co(&dial, &LONG_TIMEOUTS).await });
    sleep(Duration::from_millis(300)).await;
    assert!(!waiting.is_finished() && sessions.iter_mut().all(Link::is_idle));
    // A session that has logged out can be evicted.
    let (_anonymous, _) = send(sessions.pop().unwrap(), Request::Logout(Logout)).await.unwrap();
    assert!(waiting.await.unwrap().is_some());
    assert!(sessions.iter_mut().all(Link::is_idle));
}

#[tokio::test(flavor = "multi_thread")]
async fn requests_do_not_extend_the_login_deadline() {
    let (cluster, _daemon) = with_limits(json!({ "seconds": 2 }), 900);
    let dial = dial(&cluster, 0);
    let session = connect_as_co(&dial, &LONG_TIMEOUTS).await.unwrap();
    let start = Instant::now();
    let mut anonymous = connect(&dial, &LONG_TIMEOUTS).await.unwrap();
    while let Some((again, _)) = send(anonymous, Request::DescribeHsm(DescribeHsm)).await {
        anonymous = again;
        assert!(start.elapsed() < LONG_TIMEOUTS.call, "it is still served");
        sleep(Duration::from_millis(100)).await;
    }
    assert!(start.elapsed() >= Duration::from_millis(1900), "{:?}", start.elapsed());
    // After a logout, the time limit applies again.
    let (session, _) = send(session, Request::DescribeHsm(DescribeHsm)).await.unwrap();
    let (session, _) = send(session, Request::Logout(Logout)).await.unwrap();
    wait_until_closed(&mut [session]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_idle_session_is_closed_after_the_configured_time() {
    let (cluster, _daemon) = with_settings(|settings| settings["max_idle_seconds"] = 2.into());
    let dial = dial(&cluster, 0);
    let start = Instant::now();
    let mut idle = connect_as_co(&dial, &LONG_TIMEOUTS).await.unwrap();
    let mut busy = connect_as_co(&dial, &LONG_TIMEOUTS).await.unwrap();
    while idle.is_idle() {
        assert!(start.elapsed() < LONG_TIMEOUTS.call, "still open");
        busy = send(busy, Request::DescribeHsm(DescribeHsm)).await.unwrap().0;
        sleep(Duration::from_millis(100)).await;
    }
    assert!(start.elapsed() >= Duration::from_millis(1800), "{:?}", start.elapsed());
    assert!(send(busy, Request::DescribeHsm(DescribeHsm)).await.is_some());
}

/// A session may be idle indefinitely between requests, but not in the middle of one.
#[tokio::test(flavor = "multi_thread")]
async fn a_session_with_an_incomplete_request_is_closed() {
    let cluster = Cluster::activated(1);
    let _daemon = cluster.run();
    let mut idle = connect_as_co(&dial(&cluster, 0), &LONG_TIMEOUTS).await.unwrap();
    let mut session = raw(&cluster).await;
    exchange(&mut session, &co_login()).await;
    write_bytes(&mut session, &[0]).await;
    let output = timeout(4 * Limits::default().call, session.next()).await;
    assert!(output.is_ok_and(|frame| frame.is_none_or(|frame| frame.is_err())), "it is still open");
    assert!(idle.is_idle());
}

/// Disconnecting without a TLS `close_notify` is not an error.
#[tokio::test(flavor = "multi_thread")]
async fn protocol_violations_are_logged() {
    let cluster = Cluster::new(1);
    let daemon = cluster.run();
    let mut abrupt = raw(&cluster).await;
    let (tcp, _) = abrupt.get_mut().get_mut();
    tcp.shutdown().await.unwrap();
    assert!(abrupt.next().await.is_none(), "the HSM closes its side too");

    let mut anonymous = raw(&cluster).await;
    write_bytes(&mut anonymous, &u32::MAX.to_be_bytes()).await;
    daemon.wait_for_log("frame size too big");
    daemon.signal("-TERM");
    let log = daemon.end().with_code(0).stderr;
    assert_eq!(log.matches("connection ended").count(), 1, "{log}");
}

fn with_limits(without_login: Value, max_connections: u32) -> (Cluster, testutils::process::Process) {
    with_settings(|settings| {
        settings["max_connections"] = max_connections.into();
        settings["without_login"] = without_login;
    })
}

/// Opens a connection and exchanges the hello, so that the test can send arbitrary bytes.
async fn raw(cluster: &Cluster) -> RawConnection {
    let tcp = TcpStream::connect(socket_address(cluster, 0)).await.unwrap();
    let tls = TlsConnector::from(Arc::new(client_config(Trust::Nobody, None).unwrap()));
    let name = ServerName::try_from("localhost").unwrap();
    let mut raw = frames(tls.connect(name, tcp).await.unwrap(), MAX_RESPONSE);
    exchange(&mut raw, &Hello { version: VERSION }).await;
    raw
}

async fn exchange(raw: &mut RawConnection, message: &impl Serialize) {
    raw.send(encode(message).unwrap()).await.unwrap();
    raw.next().await.unwrap().unwrap();
}

async fn write_bytes(raw: &mut RawConnection, bytes: &[u8]) {
    raw.get_mut().write_all(bytes).await.unwrap();
    raw.get_mut().flush().await.unwrap();
}

fn co_login() -> Call {
    Call { round: Round::Perform(OperationId(1)), request: login(UserType::Co, "admin", CO_PASSWORD) }
}

/// Starts a cluster of one HSM with these settings.
fn with_settings(change: impl FnOnce(&mut Value)) -> (Cluster, testutils::process::Process) {
    let cluster = Cluster::activated(1);
    cluster.set(0, change);
    let daemon = cluster.run();
    (cluster, daemon)
}

async fn wait_until_closed(links: &mut [Link]) {
    let start = Instant::now();
    while links.iter_mut().any(Link::is_idle) {
        assert!(start.elapsed() < LONG_TIMEOUTS.call, "still open");
        sleep(Duration::from_millis(20)).await;
    }
}
