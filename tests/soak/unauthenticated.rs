//! Clients that never log in: they idle, try wrong passwords, request challenges, and send dry runs.

use std::net::Ipv4Addr;
use std::sync::Arc;
use std::time::Duration;

use client::cluster::Dial;
use protocol::message::{Call, Round};
use protocol::second_factor::{GetDigest, Purpose};
use protocol::user::UserType;
use protocol::{Reply, Request};
use testutils::random::SeededRandom;
use testutils::raw_client::{LONG_TIMEOUTS, connect, login, send, socket_address, tcp};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::runtime::{Builder, Runtime};
use tokio::time::sleep;
use wire::frame::encode;
use wire::link::Link;

use crate::context::Context;

/// A CU whom wrong passwords lock out again and again.
pub(crate) const VICTIM: &str = "victim";

/// The number of clients of each HSM that send requests.
const ACTIVE_CLIENTS: usize = 12;

/// Starts the clients, which end when the runtime is shut down.
pub(crate) fn start(context: &Arc<Context>) -> Runtime {
    let clients = Builder::new_multi_thread().worker_threads(2).enable_all().build().unwrap();
    for node in 0..context.nodes.len() {
        for number in 0..context.scale.unauthenticated_clients {
            let random = SeededRandom::new(context.seed, &format!("stranger{number} of {node}"));
            clients.spawn(run_client(Arc::clone(context), node, number, random));
        }
    }
    clients
}

async fn run_client(context: Arc<Context>, node: usize, number: usize, mut random: SeededRandom) {
    let dial = context.direct[node].clone();
    loop {
        match number {
            ..ACTIVE_CLIENTS => send_requests(&context, &dial, number, &mut random).await,
            _ if number.is_multiple_of(4) => half_a_handshake(&context, node, number).await,
            _ => wait(&context, &dial).await,
        }
        sleep(random.millis(50..500)).await;
    }
}

async fn wait(context: &Context, dial: &Dial) {
    let Some(mut link) = connect(dial, &LONG_TIMEOUTS).await else { return };
    context.report.count("unauthenticated clients: connections");
    while link.is_idle() {
        sleep(Duration::from_millis(500)).await;
    }
}

async fn half_a_handshake(context: &Context, node: usize, number: usize) {
    let from = Ipv4Addr::from_bits(0x7f63_0000 | u32::try_from(number).unwrap());
    let to = socket_address(&context.cluster, u32::try_from(node).unwrap());
    let Ok(mut tcp) = tcp(from, to).await else { return };
    // The HSM may hang up at any moment.
    let _ = tcp.write_all(b"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03").await;
    let _ = tcp.read(&mut [0]).await;
    context.report.count("unauthenticated clients: connections");
}

/// Sends requests until the HSM closes the connection.
async fn send_requests(context: &Context, dial: &Dial, number: usize, random: &mut SeededRandom) {
    let Some(mut link) = connect(dial, &LONG_TIMEOUTS).await else { return };
    context.report.count("unauthenticated clients: connections");
    loop {
        let guess = format!("guess{}", random.below(1_000_000));
        let called = match number % 4 {
            0 => send(link, login(UserType::Cu, VICTIM, &guess)).await,
            1 => send(link, login(UserType::Co, "mallory", &guess)).await,
            2 => send(link, challenge()).await,
            _ => dry_run(link, login(UserType::Co, "mallory", &guess)).await,
        };
        let Some((again, result)) = called else { return };
        if matches!(result, Ok(Some(Reply::Login(()) | Reply::CreateUser(_)))) {
            context.report.violation(format!("a wrong password has logged in on {}", dial.name));
        }
        context.report.count("unauthenticated clients: responses");
        link = again;
        sleep(random.millis(20..150)).await;
    }
}

fn challenge() -> Request {
    Request::GetDigest(GetDigest {
        purpose: Purpose::Login,
        user_type: UserType::Co,
        name: "admin".to_owned(),
    })
}

async fn dry_run(link: Link, request: Request) -> Option<(Link, protocol::message::Response)> {
    let call = encode(&Call { round: Round::Rehearse, request }).unwrap();
    link.call(call, &LONG_TIMEOUTS).await.ok()
}
