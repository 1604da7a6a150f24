//! A CO logs in while 2,000 unauthenticated clients keep connecting.

use std::net::{Ipv4Addr, SocketAddr};
use std::time::{Duration, Instant};

use client::cluster::Dial;
use hsmd::storage::settings::HashCost;
use protocol::Request;
use protocol::device::DescribeHsm;
use testutils::cluster::Cluster;
use testutils::process::wait_until;
use testutils::raw_client::{
    LONG_TIMEOUTS, connect, connect_as_co, dial, raise_file_limit, send, socket_address, tcp,
};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::runtime::{Builder, Runtime};
use tokio::time::sleep;

const CLIENTS: u32 = 2000;

#[test]
fn a_co_logs_in_during_a_flood_from_the_same_address() {
    if raise_file_limit(8192) {
        log_in_during_flood(same_address);
    }
}

#[test]
fn a_co_logs_in_during_a_flood_from_hundreds_of_addresses() {
    if raise_file_limit(8192) {
        log_in_during_flood(many_addresses);
    }
}

#[test]
#[ignore = "measures time, so .ci/run runs it alone"]
fn a_login_during_a_flood_takes_at_most_two_seconds() {
    assert!(raise_file_limit(8192));
    for source in [same_address, many_addresses] {
        let mut times = log_in_during_flood(source);
        times.sort_unstable();
        assert!(times[times.len() / 2] <= Duration::from_secs(2), "{times:?}");
    }
}

fn same_address(_client: u32) -> Ipv4Addr {
    Ipv4Addr::LOCALHOST
}

fn many_addresses(client: u32) -> Ipv4Addr {
    Ipv4Addr::from_bits(0x7f63_0000 | (client % 500))
}

/// Asserts that a CO can log in twenty times during a flood, and returns the time that each login took.
fn log_in_during_flood(source: fn(u32) -> Ipv4Addr) -> Vec<Duration> {
    let cluster = Cluster::activated_with(1, HashCost::default());
    let _daemon = cluster.run();
    let address = socket_address(&cluster, 0);
    let dial = dial(&cluster, 0);
    let clients = Builder::new_multi_thread().worker_threads(2).enable_all().build().unwrap();
    for number in 0..CLIENTS {
        clients.spawn(flood(number, source(number), address, dial.clone()));
    }
    std::thread::sleep(Duration::from_secs(3));

    // The CO has its own runtime, so that its tasks do not queue behind those of the flood.
    let runtime = Runtime::new().unwrap();
    let log_in = |_| {
        let start = Instant::now();
        // An attempt may be evicted before its login completes.
        wait_until(|| runtime.block_on(connect_as_co(&dial, &LONG_TIMEOUTS)).is_some());
        start.elapsed()
    };
    let times = (0..20).map(log_in).collect();
    clients.shutdown_background();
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
