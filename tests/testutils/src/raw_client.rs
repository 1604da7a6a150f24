//! A low-level client that sends exactly the requests that a test specifies.

use std::net::{Ipv4Addr, SocketAddr};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use client::cluster::{Dial, OpenOutcome};
use files::config::Config;
use protocol::message::{Call, OperationId, Response, Round};
use protocol::session::Login;
use protocol::user::UserType;
use protocol::{Reply, Request, Secret};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use tokio::net::{TcpSocket, TcpStream};
use wire::Limits;
use wire::frame::encode;
use wire::link::Link;

use crate::cluster::{CO_PASSWORD, Cluster};

/// Timeouts that suffice on a loaded machine.
pub const LONG_TIMEOUTS: Limits = Limits {
    connect: Duration::from_secs(30),
    handshake: Duration::from_secs(30),
    hello: Duration::from_secs(30),
    call: Duration::from_secs(120),
};

/// Returns the connection parameters of an HSM.
pub fn dial(cluster: &Cluster, node: usize) -> Dial {
    Dial::new(Config::load(&cluster.config()).unwrap().servers().nth(node).unwrap()).unwrap()
}

/// Connects, or returns `None` if the HSM does not accept the connection.
pub async fn connect(dial: &Dial, limits: &Limits) -> Option<Link> {
    match dial.open(limits).await {
        OpenOutcome::Trusted(link) => Some(link),
        OpenOutcome::Limited(..) | OpenOutcome::Failed(_) => None,
    }
}

/// Sends a request, and returns the link with the response, or `None` if there is none.
pub async fn send(link: Link, request: Request) -> Option<(Link, Response)> {
    static NEXT: AtomicU64 = AtomicU64::new(1);
    let id = OperationId(NEXT.fetch_add(1, Ordering::Relaxed).into());
    let call = encode(&Call { round: Round::Perform(id), request }).unwrap();
    link.call(call, &LONG_TIMEOUTS).await.ok()
}

pub fn login(user_type: UserType, name: &str, password: &str) -> Request {
    let password = Secret::new(password.to_owned());
    Request::Login(Login { user_type, name: name.to_owned(), password, second_factor: None })
}

/// Connects and logs in as the CO `admin`, or returns `None` if either step fails.
pub async fn connect_as_co(dial: &Dial, limits: &Limits) -> Option<Link> {
    let link = connect(dial, limits).await?;
    match send(link, login(UserType::Co, "admin", CO_PASSWORD)).await {
        Some((link, Ok(Some(Reply::Login(()))))) => Some(link),
        _ => None,
    }
}

/// Opens a TCP connection from the given loopback address.
pub async fn tcp(from: Ipv4Addr, to: SocketAddr) -> std::io::Result<TcpStream> {
    let socket = TcpSocket::new_v4()?;
    socket.bind(SocketAddr::from((from, 0)))?;
    socket.connect(to).await
}

pub fn socket_address(cluster: &Cluster, node: u32) -> SocketAddr {
    format!("{}:{}", cluster.address(node), cluster.port).parse().unwrap()
}

/// Raises this process's limit on open files. If the hard limit is too low, reports the test as skipped and returns
/// `false`.
#[must_use]
pub fn raise_file_limit(needed: u64) -> bool {
    let Rlimit { current, maximum } = getrlimit(Resource::Nofile);
    if maximum.is_some_and(|hard| hard < needed) {
        crate::tools::skip_for_privilege(&format!("the hard limit on open files is below {needed}"));
        return false;
    }
    if current.is_some_and(|soft| soft < needed) {
        setrlimit(Resource::Nofile, Rlimit { current: Some(needed), maximum }).unwrap();
    }
    true
}
