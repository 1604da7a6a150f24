//! A relay to one HSM that holds back the commit of a change.

use std::fs;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;

use protocol::Effect;
use protocol::message::Round;
use rustls::pki_types::ServerName;
use serde_json::json;
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Runtime;
use tokio::sync::watch;
use tokio_rustls::{TlsAcceptor, TlsConnector};
use wire::frame::{MAX_BATCH_CALL, MAX_RESPONSE, decode_call, frames};
use wire::verifier::{Trust, client_config};

use crate::acceptor::acceptor;
use crate::cluster::Cluster;
use crate::raw_client::socket_address;
use crate::wait::wait_until;

/// A relay to one HSM of a cluster. Dropping it closes its connections.
pub struct CommitRelay {
    /// The console's configuration of the cluster, with the relay in place of that HSM.
    pub config: PathBuf,
    state: watch::Sender<State>,
    _runtime: Runtime,
}

#[derive(Clone, Copy, PartialEq)]
enum State {
    Armed,
    Holding,
    /// An extraction has been passed on.
    Extracting,
    Released,
}

impl CommitRelay {
    /// Starts a relay to the first HSM.
    pub fn start(cluster: &Cluster) -> Self {
        Self::to(cluster, 0)
    }

    pub fn to(cluster: &Cluster, node: u32) -> Self {
        let runtime = Runtime::new().unwrap();
        let listener = runtime.block_on(TcpListener::bind("127.0.0.1:0")).unwrap();

        let mut servers = cluster.servers();
        servers[node as usize]["hostname"] = json!("127.0.0.1");
        servers[node as usize]["port"] = json!(listener.local_addr().unwrap().port());
        let config = cluster.path("relayed.cfg");
        fs::write(&config, json!({ "servers": servers }).to_string()).unwrap();

        let state = watch::Sender::new(State::Armed);
        let shared = state.clone();
        let tls = acceptor(&cluster.path(&format!("hsm{node}")));
        let hsm = socket_address(cluster, node);
        runtime.spawn(async move {
            while let Ok((tcp, _)) = listener.accept().await {
                tokio::spawn(serve(tcp, tls.clone(), hsm, shared.clone()));
            }
        });
        Self { config, state, _runtime: runtime }
    }

    /// Waits until the first commit has arrived, which is held back.
    pub fn wait_for_commit(&self) {
        wait_until(|| *self.state.borrow() == State::Holding);
    }

    /// Waits until another connection has sent an extraction to the HSM, while the commit is held back.
    pub fn wait_for_extraction(&self) {
        wait_until(|| *self.state.borrow() == State::Extracting);
    }

    pub fn release(&self) {
        self.state.send_replace(State::Released);
    }
}

async fn serve(tcp: TcpStream, tls: TlsAcceptor, hsm: SocketAddr, state: watch::Sender<State>) -> Option<()> {
    tcp.set_nodelay(true).ok()?;
    let mut client = frames(tls.accept(tcp).await.ok()?, MAX_BATCH_CALL);
    let tcp = TcpStream::connect(hsm).await.ok()?;
    tcp.set_nodelay(true).ok()?;
    let tls = TlsConnector::from(Arc::new(client_config(Trust::Nobody, None).unwrap()));
    let mut hsm = frames(tls.connect(ServerName::from(hsm.ip()), tcp).await.ok()?, MAX_RESPONSE);

    loop {
        let frame = client.next().await?.ok()?;
        // The hello is no call.
        if let Ok((call, _)) = decode_call(&frame) {
            let now = *state.borrow();
            if now == State::Armed && call.round != Round::Rehearse && call.request.effect() == Effect::Change
            {
                state.send_replace(State::Holding);
                state.subscribe().wait_for(|state| *state == State::Released).await.ok()?;
            } else if now == State::Holding && call.request.name().starts_with("Extract") {
                state.send_replace(State::Extracting);
            }
        }
        hsm.send(frame).await.ok()?;
        client.send(hsm.next().await?.ok()?).await.ok()?;
    }
}
