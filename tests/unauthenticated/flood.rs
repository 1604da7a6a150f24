//! A CO logs in while 2,000 unauthenticated clients keep connecting.

use std::net::{Ipv4Addr, SocketAddr};
use std::time::{Duration, Instant};

use client::cluster::Dial;
use hsmd::storage::settings::HashCost;
use protocol::Request;
use protocol::device::DescribeHsm;
use testutils::cluster::Cluster;
use testutils::raw_client::{
    LONG_TIMEOUTS, connect, connect_as_co, dial, raise_file_limit, send, socket_address, tcp,
};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::runtime::{Builder, Runtime};
use tokio::time::sleep;

const CLIENTS: u32 = 2000;

/// What is promised to a CO who connects and logs in.
const PROMISE: Duration = Duration::from_secs(2);

#[test]
fn a_co_logs_in_during_a_flood_from_the_same_address() {
    if !raise_file_limit(8192) {
        return;
    }
    must_be_kept(knock(|_| Ipv4Addr::LOCALHOST));
}

#[test]
fn a_co_logs_in_during_a_flood_from_hundreds_of_addresses() {
    if !raise_file_limit(8192) {
        return;
    }
    must_be_kept(knock(|number| Ipv4Addr::from_bits(0x7f63_0000 | (number % 500))));
}

/// On a machine that does something else as well, a single login may take longer.
fn must_be_kept(mut figures: Vec<Duration>) {
    figures.sort_unstable();
    let median = figures[figures.len() / 2];
    let last = figures[figures.len() - 1];
    assert!(median <= PROMISE && last <= 5 * PROMISE, "{figures:?}");
}

/// How long a CO takes to connect and log in, twenty times, while all strangers knock.
fn knock(from: impl Fn(u32) -> Ipv4Addr) -> Vec<Duration> {
    let cluster = Cluster::activated_with(1, HashCost::default());
    let _daemon = cluster.run();
    let to = socket_address(&cluster, 0);
    let dial = dial(&cluster, 0);
    let crowd = Builder::new_multi_thread().worker_threads(2).enable_all().build().unwrap();
    for number in 0..CLIENTS {
        crowd.spawn(flood(number, from(number), to, dial.clone()));
    }
    std::thread::sleep(Duration::from_secs(3));
    let figures = logins(&dial);
    crowd.shutdown_background();
    figures
}

/// Those of a CO, who has threads of its own.
fn logins(dial: &Dial) -> Vec<Duration> {
    let runtime = Runtime::new().unwrap();
    let one = || {
        let start = Instant::now();
        // Whoever has to make room for another one comes again.
        while runtime.block_on(connect_as_co(dial, &LONG_TIMEOUTS)).is_none() {
            assert!(start.elapsed() < 5 * PROMISE, "not logged in after {:?}", start.elapsed());
        }
        start.elapsed()
    };
    let times: Vec<Duration> = (0..20).map(|_| one()).collect();
    println!("a CO among {CLIENTS} strangers connects and logs in in {times:?}");
    times
}

/// Connects in a loop, and then sends nothing, half a handshake, requests, or only the hello.
async fn flood(number: u32, from: Ipv4Addr, to: SocketAddr, dial: Dial) {
    loop {
        match number % 4 {
            0 => send_bytes(from, to, b"").await,
            1 => send_bytes(from, to, b"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03").await,
            2 => send_requests(&dial).await,
            _ => stay_idle(&dial).await,
        }
        sleep(Duration::from_millis(10)).await;
    }
}

async fn send_bytes(from: Ipv4Addr, to: SocketAddr, bytes: &[u8]) {
    let Ok(mut tcp) = tcp(from, to).await else { return };
    let _ = tcp.write_all(bytes).await;
    let _ = tcp.read(&mut [0]).await;
}

async fn send_requests(dial: &Dial) {
    let Some(mut link) = connect(dial, &LONG_TIMEOUTS).await else { return };
    while let Some((again, _)) = send(link, Request::DescribeHsm(DescribeHsm)).await {
        link = again;
        sleep(Duration::from_millis(100)).await;
    }
}

async fn stay_idle(dial: &Dial) {
    let Some(mut link) = connect(dial, &LONG_TIMEOUTS).await else { return };
    while link.is_idle() {
        sleep(Duration::from_millis(50)).await;
    }
}
